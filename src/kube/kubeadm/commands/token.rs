//! `kubeadm token`: bootstrap tokens.

use go::pflag::{Flag, Kind};
use kube_api::object::{self, set_nonempty, strings, text};
use kube_api::resources::SECRETS;
use serde_json::{Value, json};

use crate::api::Api;
use crate::cli::output::{self, Format};
use crate::cli::{Command, Invocation, flags};
use crate::config::{Duration, JOINING_GROUP};
use crate::error::{Context as _, Result};
use crate::load::{self, Socket};
use crate::phases::token::{self, PATTERN};
use crate::{cluster, host, paths};

const ID_PATTERN: &str = r#""\\A([a-z0-9]{6})\\z""#;

const CREATE_FLAGS: [Flag; 7] = [
    flags::CONFIG,
    flags::text(
        "certificate-key",
        "With --print-join-command, print the command for a control plane, with this key",
    ),
    flags::text("description", "What the token is for"),
    flags::list("groups", "The groups that its user is in").default(JOINING_GROUP),
    flags::switch(
        "print-join-command",
        "Print a whole 'kubeadm join' command instead of the token",
    ),
    Flag::new(
        "ttl",
        Kind::Duration,
        "24h0m0s",
        "How long it is valid; 0 means for ever",
    ),
    flags::list("usages", "What it may be used for").default("signing,authentication"),
];

pub(crate) fn command() -> Command {
    let generate = |_: &Invocation| {
        say!("{}", token::generate(component::random()));
        Ok(())
    };
    Command::new("token", "Manage the tokens with which nodes join")
        .details("A token has the form abcdef.0123456789abcdef: a public ID, and a secret.\nIt is stored as the Secret bootstrap-token-ID in kube-system.")
        .shared_flags(&[flags::DRY_RUN, flags::KUBECONFIG])
        .children([
            Command::new("create [token]", "Create a token in the cluster").flags(&CREATE_FLAGS).max_args(usize::MAX).run(create),
            Command::new("delete [token-value] ...", "Delete tokens, given whole or by their IDs").max_args(usize::MAX).run(delete),
            Command::new("generate", "Print a random token without creating it").run(generate),
            Command::new("list", "List the cluster's tokens").flags(&[output::FLAG]).run(list),
        ])
}

/// The kubeconfig of the flag, or else the first of the usual ones that exists.
fn kubeconfig(invocation: &Invocation) -> String {
    let variable = |name| std::env::var(name).ok().filter(|value| !value.is_empty());
    let own = variable("KUBECONFIG")
        .unwrap_or_else(|| format!("{}/.kube/config", variable("HOME").unwrap_or_default()));
    let usual = own
        .split(':')
        .chain([paths::ADMIN_CONF])
        .find(|path| host::exists(path));
    invocation
        .given(flags::KUBECONFIG.name)
        .or(usual)
        .or(own.split(':').next())
        .unwrap_or_default()
        .into()
}

fn api(invocation: &Invocation) -> Result<Api> {
    Api::load(
        &kubeconfig(invocation),
        invocation.flags.boolean(flags::DRY_RUN.name),
    )
}

fn create(invocation: &Invocation) -> Result {
    let (given, mut config) = (&invocation.flags, load::defaults());
    invocation.check_mixed_arguments()?;
    config.cluster.kubernetes_version = config.kubeadm.to_string();
    for new in &mut config.init.bootstrap_tokens {
        if let Some(text) = invocation.args.first() {
            token::split(text)?;
            new.token = text.clone();
        }
        new.ttl = Duration(given.duration("ttl"));
        invocation.set("description", &mut new.description);
        for (flag, field) in [("usages", &mut new.usages), ("groups", &mut new.groups)] {
            if !given.list(flag).is_empty() {
                *field = given.list(flag).into();
            }
        }
    }
    let api = api(invocation)?;
    let (key, prints_command) = (
        invocation.given("certificate-key"),
        given.boolean("print-join-command"),
    );
    if key.is_some() && !prints_command {
        return Err("cannot use --certificate-key without --print-join-command".into());
    }
    let tokens = load::init(invocation.given("config"), config, Socket::Assume)?
        .init
        .bootstrap_tokens;
    tokens
        .iter()
        .try_for_each(|new| cluster::create_token(&api, new).map(drop))?;
    let mut line = tokens[0].token.clone();
    if prints_command {
        line = cluster::join_command(&kubeconfig(invocation), &line)
            .context("failed to get join command")?
            .replace("\\\n\t", "");
        line.extend(key.map(|key| format!("--control-plane --certificate-key {key}")));
    }
    say!("{line}");
    Ok(())
}

fn delete(invocation: &Invocation) -> Result {
    if invocation.args.is_empty() {
        return Err(format!(
            "missing argument; 'token delete' is missing token of form {PATTERN} or {ID_PATTERN}"
        ));
    }
    let api = api(invocation)?;
    for given in &invocation.args {
        let id = match token::split(given) {
            Ok((id, _)) => id,
            Err(_) if token::is_part(given, 6) => given,
            Err(_) => {
                return Err(format!(
                    "given token didn't match pattern {PATTERN} or {ID_PATTERN}"
                ));
            }
        };
        api.delete(&SECRETS, "kube-system", &format!("bootstrap-token-{id}"))
            .context(format!("failed to delete bootstrap token {id:?}"))?;
        say!("bootstrap token {id:?} deleted");
    }
    Ok(())
}

/// A token's Secret as `list` prints it in JSON.
fn describe(secret: &Value) -> Result<Value> {
    let decode = |value: &Value| {
        String::from_utf8_lossy(
            &go::base64::decode(value.as_str().unwrap_or_default()).unwrap_or_default(),
        )
        .into_owned()
    };
    let field = |key: &str| decode(&secret["data"][key]);
    let (id, name) = (field("token-id"), object::name(secret));
    if let Some(missing) = ["token-id", "token-secret"]
        .into_iter()
        .find(|key| field(key).is_empty())
    {
        return Err(format!(
            "bootstrap Token Secret has no {missing} data: {name}"
        ));
    }
    if name != format!("bootstrap-token-{id}") {
        return Err(format!(
            "bootstrap token name is not of the form 'bootstrap-token-(token-id)'. Actual: {name:?}. Expected: \"bootstrap-token-{id}\""
        ));
    }
    let whole = format!("{id}.{}", field("token-secret"));
    token::split(&whole).context("bootstrap Token Secret is invalid and couldn't be parsed")?;
    let mut described = json!({ "token": whole });
    let enabled = object::entries(secret, "data").filter(|(_, value)| decode(value) == "true");
    set_nonempty(
        &mut described,
        "usages",
        Vec::from_iter(enabled.filter_map(|(key, _)| key.strip_prefix("usage-bootstrap-"))),
    );
    set_nonempty(
        &mut described,
        "groups",
        Vec::from_iter(field("auth-extra-groups").split_terminator(',')),
    );
    set_nonempty(&mut described, "description", field("description"));
    set_nonempty(&mut described, "expires", field("expiration"));
    Ok(described)
}

/// In one unit, as apimachinery's `ShortHumanDuration`.
fn remaining(seconds: i64) -> String {
    match seconds {
        ..-1 => "<invalid>".into(),
        -1..60 => format!("{}s", seconds.max(0)),
        60..3600 => format!("{}m", seconds / 60),
        3600..86400 => format!("{}h", seconds / 3600),
        86400..31_536_000 => format!("{}d", seconds / 86400),
        _ => format!("{}y", seconds / 31_536_000),
    }
}

fn row(token: &Value, now: i64) -> String {
    let or_none = |text: String| {
        if text.is_empty() {
            "<none>".into()
        } else {
            text
        }
    };
    let [usages, groups] =
        ["usages", "groups"].map(|field| or_none(Vec::from_iter(strings(token, field)).join(",")));
    let (ttl, expires) = match kube_api::time::parse(text(token, "expires")) {
        Some(end) => (remaining(end - now), text(token, "expires")),
        None => ("<forever>".into(), "<never>"),
    };
    let description = or_none(text(token, "description").into());
    format!(
        "{}\t{ttl:9}\t{expires}\t{usages:22}\t{description:56}\t{groups}\n",
        text(token, "token")
    )
}

fn list(invocation: &Invocation) -> Result {
    let (api, format) = (api(invocation)?, Format::of(invocation)?);
    let secrets = api
        .list(
            &SECRETS,
            "kube-system",
            "fieldSelector=type%3Dbootstrap.kubernetes.io%2Ftoken",
        )
        .context("failed to list bootstrap tokens")?;
    let mut header = "TOKEN\tTTL\tEXPIRES\tUSAGES\tDESCRIPTION\tEXTRA GROUPS\n";
    for secret in &secrets {
        match (describe(secret), &format) {
            (Err(error), _) => host::print_error(&error),
            (Ok(token), Some(format)) => format.print(
                "BootstrapToken",
                token,
                &["token", "description", "expires", "usages", "groups"],
            )?,
            (Ok(token), None) => {
                // Each row is aligned by itself. Only whole remaining seconds count.
                let lines =
                    std::mem::take(&mut header).to_owned() + &row(&token, component::now() + 1);
                host::print(&go::tabwriter::Layout::spaces(10, 3).format(&lines));
            }
        }
    }
    Ok(())
}
