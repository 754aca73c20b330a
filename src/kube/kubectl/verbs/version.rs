//! `kubectl version`.

use crate::command::{Action, Command};
use crate::cx::{Cx, write_line};
use crate::error::{Outcome, fail};
use crate::flags;
use go::pflag::{Flag, Kind};
use kube_api::object::text;
use kube_api::version::Info;

#[rustfmt::skip]
pub(crate) static VERSION: Command = Command {
    path: "version",
    about: "Print the client and server version information",
    usage: "[flags]",
    flags: &[&[
        flags::OUTPUT,
        Flag::new("client", Kind::Bool, "false", "Show only the client version, without contacting the server."),
    ]],
    action: Action::Run(|cx| Box::pin(run(cx))),
    ..Command::EMPTY
};

/// Runs `kubectl version`.
///
/// # Errors
/// The server does not answer (after the client's own version was printed).
async fn run(cx: &Cx) -> Outcome {
    if !cx.args().is_empty() {
        return fail(format!("extra arguments: [{}]", cx.args().join(" ")));
    }
    let output = cx.text("output");
    if !matches!(output, "" | "yaml" | "json") {
        return fail("--output must be 'yaml' or 'json'");
    }
    let server = if cx.bool("client") {
        Ok(None)
    } else {
        match cx.client() {
            Ok(client) => client.get("/version").await.map(Some),
            Err(e) => Err(e),
        }
    };
    let version = component::version();
    let kustomize = version.release.kustomize;
    let known = server.as_ref().ok().and_then(Option::as_ref);
    let mut all = format!(
        "{{\n  \"clientVersion\": {},\n  \"kustomizeVersion\": \"{kustomize}\"",
        version.info().json("  ")
    );
    if let Some(server) = known {
        let info = Info::new(|field| text(server, field).to_owned());
        all += &format!(",\n  \"serverVersion\": {}", info.json("  "));
    }
    all += "\n}";
    match output {
        "yaml" => write_line(go::yaml::to_string(
            &serde_json::from_str(&all).unwrap_or_default(),
        ))?,
        "json" => write_line(all)?,
        _ => {
            write_line(format!(
                "Client Version: {version}\nKustomize Version: {kustomize}"
            ))?;
            if let Some(server) = known {
                write_line(format!("Server Version: {}", text(server, "gitVersion")))?;
            }
        }
    }
    if let Some(Ok(minor)) =
        known.map(|server| text(server, "minor").trim_end_matches('+').parse::<u32>())
        && minor.abs_diff(version.release.minor) > 1
    {
        eprintln!(
            "Warning: version difference between client ({}) and server (1.{minor}) exceeds the supported minor version skew of +/-1",
            version.release
        );
    }
    server.map(drop)
}
