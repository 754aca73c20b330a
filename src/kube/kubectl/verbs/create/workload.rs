//! `create deployment`, `create job`, `create cronjob`.

use super::{after_dash, create_and_print, single_name, skeleton};
use crate::command::{Action, Command};
use crate::cx::Cx;
use crate::error::{Outcome, fail};
use crate::flags;
use go::pflag::{Flag, Kind};
use kube_api::object::set_nonempty;
use serde_json::{Value, json};

#[rustfmt::skip]
pub(crate) static CRONJOB: Command = Command {
    path: "create cronjob",
    aliases: &["cj"],
    about: "Create a cron job with the specified name",
    usage: "NAME --image=image --schedule='0/5 * * * ?' -- [COMMAND] [args...]",
    flags: &[flags::PRINTING, flags::CREATING, &[
        flags::IMAGE.required(), flags::RESTART,
        Flag::new("schedule", Kind::Text, "", "The schedule in cron format: minute, hour, day of month, month, day of week.").required(),
    ]],
    action: Action::Run(|cx| Box::pin(cronjob(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static DEPLOYMENT: Command = Command {
    path: "create deployment",
    aliases: &["deploy"],
    about: "Create a deployment with the specified name",
    usage: "NAME --image=image -- [COMMAND] [args...]",
    flags: &[flags::PRINTING, flags::CREATING, &[
        Flag::new("image", Kind::List, "", "The container's image. Repeat the flag for more containers.").required(),
        Flag::new("port", Kind::Int, "-1", "The port that the container listens on."),
        Flag::new("replicas", Kind::Int, "1", "The desired number of replicas.").short('r'),
    ]],
    action: Action::Run(|cx| Box::pin(deployment(cx))),
    ..Command::EMPTY
};

#[rustfmt::skip]
pub(crate) static JOB: Command = Command {
    path: "create job",
    about: "Create a job with the specified name",
    usage: "NAME --image=image [--from=cronjob/name] -- [COMMAND] [args...]",
    flags: &[flags::PRINTING, flags::CREATING, &[
        Flag::new("from", Kind::Text, "", "Create the Job from a CronJob's template, as cronjob/NAME."),
        Flag::new("image", Kind::Text, "", "The image of the Job's container."),
    ]],
    action: Action::Run(|cx| Box::pin(job(cx))),
    ..Command::EMPTY
};

/// The container's name from its image: the last path segment, without tag and
/// digest, made a DNS label.
fn container_name(image: &str) -> String {
    let last = image.rsplit('/').next().unwrap_or(image);
    let last = last.split(':').next().unwrap_or(last);
    let last = last.split('@').next().unwrap_or(last);
    let lower = last.to_lowercase();
    let clean: String = lower
        .chars()
        .map(|c| {
            if c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-' {
                c
            } else {
                '-'
            }
        })
        .collect();
    clean.trim_matches('-').to_owned()
}

async fn deployment(cx: &Cx) -> Outcome {
    let name = single_name(cx)?;
    let images = cx.flags.list("image");
    let command = after_dash(cx);
    if images.len() > 1 && !command.is_empty() {
        return fail("cannot specify multiple --image options and command");
    }
    let mut containers: Vec<Value> = images
        .iter()
        .map(|image| json!({"image": image, "name": container_name(image), "resources": {}}))
        .collect();
    if let Some(first) = containers.first_mut() {
        set_nonempty(first, "command", command);
        if cx.flags.int("port") >= 0 {
            first["ports"] = json!([{"containerPort": cx.flags.int("port")}]);
        }
    }

    let mut object = skeleton("apps/v1", "Deployment", name);
    let labels = json!({"app": name});
    object["metadata"]["labels"] = labels.clone();
    object["spec"] = json!({
        "replicas": cx.flags.int("replicas"),
        "selector": {"matchLabels": labels},
        "strategy": {},
        "template": {
            "metadata": {"labels": labels},
            "spec": {"containers": containers},
        },
    });
    object["status"] = json!({});
    create_and_print(cx, object, "failed to create deployment:").await
}

fn job_container(cx: &Cx, name: &str) -> Value {
    let mut container = json!({"image": cx.text("image"), "name": name, "resources": {}});
    set_nonempty(&mut container, "command", after_dash(cx));
    container
}

async fn job(cx: &Cx) -> Outcome {
    let name = single_name(cx)?;
    let from = cx.text("from");
    if cx.text("image").is_empty() == from.is_empty() {
        return fail("either --image or --from must be specified");
    }
    if !from.is_empty() && !after_dash(cx).is_empty() {
        return fail("cannot specify --from and command");
    }
    let mut object = skeleton("batch/v1", "Job", name);
    if from.is_empty() {
        object["spec"] = json!({
            "template": {
                "metadata": {},
                "spec": {"containers": [job_container(cx, name)], "restartPolicy": "Never"},
            },
        });
    } else {
        from_cronjob(cx, from, &mut object).await?;
    }
    object["status"] = json!({});
    create_and_print(cx, object, "failed to create job:").await
}

async fn from_cronjob(cx: &Cx, from: &str, object: &mut Value) -> Outcome {
    if !from.contains('/') {
        return fail("resource(s) were provided, but no name was specified");
    }
    crate::discovery::ensure_cached(cx, 4).await?;
    let item = crate::source::fetch(cx, &kube_api::resources::CRON_JOBS, from).await?;
    if item.res.kind != "CronJob" {
        return fail(format!(
            "unknown object type *{}.{}",
            item.res.version, item.res.kind
        ));
    }
    let cronjob = item.object;
    let template = &cronjob["spec"]["jobTemplate"];
    object["metadata"]["annotations"] = json!({"cronjob.kubernetes.io/instantiate": "manual"});
    if let Some(own) = template["metadata"]["annotations"].as_object() {
        for (key, value) in own {
            object["metadata"]["annotations"][key] = value.clone();
        }
    }
    if template["metadata"]["labels"].is_object() {
        object["metadata"]["labels"] = template["metadata"]["labels"].clone();
    }
    object["metadata"]["ownerReferences"] = json!([{
        "apiVersion": "batch/v1", "controller": true, "kind": "CronJob",
        "name": kube_api::object::name(&cronjob), "uid": kube_api::object::uid(&cronjob),
    }]);
    object["spec"] = template["spec"].clone();
    Ok(())
}

async fn cronjob(cx: &Cx) -> Outcome {
    let name = single_name(cx)?;
    let restart = match cx.text("restart") {
        "" => "OnFailure",
        other => other,
    };
    let mut object = skeleton("batch/v1", "CronJob", name);
    object["spec"] = json!({
        "jobTemplate": {
            "metadata": {"name": name},
            "spec": {"template": {
                "metadata": {},
                "spec": {"containers": [job_container(cx, name)], "restartPolicy": restart},
            }},
        },
        "schedule": cx.text("schedule"),
    });
    object["status"] = json!({});
    create_and_print(cx, object, "failed to create cronjob:").await
}

#[cfg(test)]
mod tests {
    use super::container_name;

    #[test]
    fn containers_are_named_after_images() {
        for (image, name) in [
            ("nginx", "nginx"),
            ("registry:5000/team/web_app:1.2", "web-app"),
            ("nginx@sha256:00", "nginx"),
            ("nginx:1.25-alpine", "nginx"),
        ] {
            assert_eq!(container_name(image), name);
        }
    }
}
