//! `kubeadm config`: default configurations, checks of files, and images.

use serde_json::json;

use super::init::options;
use crate::cli::flags::{
    self, CONFIG, CRI_SOCKET, FEATURE_GATES, IMAGE_REPOSITORY, KUBECONFIG, KUBERNETES_VERSION,
};
use crate::cli::output::{self, Format};
use crate::cli::{Command, Invocation};
use crate::config::*;
use crate::error::{Context as _, Result};
use crate::host;
use crate::load::{self, Documents, Socket, Unknown};
use crate::phases::images;
use crate::runtime::Runtime;

const EXAMPLE_TOKEN: &str = "abcdef.0123456789abcdef";

pub(crate) fn command() -> Command {
    let for_images = [CONFIG, FEATURE_GATES, IMAGE_REPOSITORY, KUBERNETES_VERSION];
    let files = [
        flags::text("old-config", "The file to read"),
        flags::text(
            "new-config",
            "The file to write; otherwise the result is printed",
        ),
    ];
    let deprecated = flags::switch(
        "allow-deprecated-api",
        "Accept deprecated versions of the API; this release has none",
    );
    Command::new(
        "config",
        "Print and check configurations, and list their images",
    )
    .shared_flags(&[KUBECONFIG])
    .children([
        Command::new("images", "List or pull a control plane's images").children([
            Command::new("list", "List the images")
                .flags(&for_images)
                .flags(&[output::FLAG])
                .run(list_images),
            Command::new("pull", "Pull the images")
                .flags(&for_images)
                .flags(&[CRI_SOCKET])
                .run(pull_images),
        ]),
        Command::new(
            "migrate",
            "Write a configuration in the current version, with its defaults",
        )
        .flags(&files)
        .run(migrate),
        print_command(),
        Command::new("validate", "Check a configuration file")
            .flags(&[CONFIG, deprecated])
            .run(check),
    ])
}

fn print_command() -> Command {
    let printing = |name, summary, text: fn(&Invocation) -> Result<String>| {
        Command::new(name, summary)
            .run(move |invocation| text(invocation).map(|text| host::print(&text)))
    };
    let components = flags::list(
        "component-configs",
        "Also print KubeletConfiguration, KubeProxyConfiguration or both",
    );
    Command::new("print", "Print a default configuration").children([
        printing(
            "init-defaults",
            "Print that of 'kubeadm init'",
            init_defaults,
        )
        .flags(&[components]),
        printing(
            "join-defaults",
            "Print that of 'kubeadm join'",
            join_defaults,
        ),
        printing("reset-defaults", "Print that of 'kubeadm reset'", |_| {
            Ok(to_yaml(&load::complete_reset(
                ResetConfiguration::default(),
                Socket::Assume,
            )?))
        }),
        printing(
            "upgrade-defaults",
            "Print that of 'kubeadm upgrade'",
            |_| Ok(to_yaml(&UpgradeConfiguration::default())),
        ),
    ])
}

fn init_defaults(invocation: &Invocation) -> Result<String> {
    let mut config = Config::new(component::version(), "node", "1.2.3.4");
    config.cluster.kubernetes_version = format!("{}.0", config.kubeadm.release);
    config.init.bootstrap_tokens[0].token = EXAMPLE_TOKEN.into();
    let mut documents = vec![to_yaml(&config.init), to_yaml(&config.cluster)];
    for kind in invocation.flags.list("component-configs") {
        documents.push(go::yaml::to_string(&match kind.as_str() {
            "KubeletConfiguration" => components::kubelet(&config),
            "KubeProxyConfiguration" => components::kube_proxy(&config),
            _ => return Err("--component-configs needs to contain some of [KubeProxyConfiguration KubeletConfiguration]".into()),
        }));
    }
    Ok(documents.join("---\n"))
}

fn join_defaults(_: &Invocation) -> Result<String> {
    let mut config = JoinConfiguration::default();
    config.discovery.bootstrap_token = Some(BootstrapTokenDiscovery {
        token: EXAMPLE_TOKEN.into(),
        api_server_endpoint: "kube-apiserver:6443".into(),
        ca_cert_hashes: Vec::new(),
        unsafe_skip_ca_verification: true,
    });
    Ok(to_yaml(&load::complete_join(config, Socket::Assume)?))
}

/// Checks a file, and returns kubeadm's own documents with their defaults.
fn completed(path: &str, socket: Socket) -> Result<Vec<String>> {
    let (documents, mut all) = (Documents::parse(&host::read(path)?)?, Vec::new());
    documents.check_known()?;
    if documents.has::<InitConfiguration>() || documents.has::<ClusterConfiguration>() {
        let config = load::complete(documents.init(Unknown::Error)?, socket)?;
        all.extend([to_yaml(&config.init), to_yaml(&config.cluster)]);
    }
    if documents.has::<JoinConfiguration>() {
        all.push(to_yaml(&load::complete_join(
            documents.single(Unknown::Error)?,
            socket,
        )?));
    }
    if documents.has::<ResetConfiguration>() {
        all.push(to_yaml(&load::complete_reset(
            documents.single(Unknown::Error)?,
            socket,
        )?));
    }
    if documents.has::<UpgradeConfiguration>() {
        let config = documents.single(Unknown::Error)?;
        validate::upgrade(&config)?;
        all.push(to_yaml(&config));
    }
    Ok(all)
}

fn check(invocation: &Invocation) -> Result {
    completed(
        invocation
            .given(CONFIG.name)
            .ok_or("the --config flag is mandatory")?,
        Socket::Assume,
    )?;
    say!("ok");
    Ok(())
}

fn migrate(invocation: &Invocation) -> Result {
    let text = completed(
        invocation
            .given("old-config")
            .ok_or("the --old-config flag is mandatory")?,
        Socket::Detect,
    )?
    .join("---\n");
    let Some(path) = invocation.given("new-config") else {
        host::print(&text);
        return Ok(());
    };
    let written = std::fs::write(path, text)
        .map_err(|error| go::os::path_error("open", path.as_ref(), &error));
    written.context(format!(
        "failed to write the new configuration to the file {path:?}"
    ))
}

fn list_images(invocation: &Invocation) -> Result {
    let (from_flags, format) = (options::config(invocation)?, Format::of(invocation)?);
    let config = load::init(invocation.given(CONFIG.name), from_flags, Socket::Assume)
        .context("could not convert cfg to an internal cfg")?;
    match format {
        Some(format) => format.print(
            "Images",
            json!({ "images": images::all(&config) }),
            &["images"],
        )?,
        None => say!("{}", images::all(&config).join("\n")),
    }
    Ok(())
}

fn pull_images(invocation: &Invocation) -> Result {
    let config = load::init(
        invocation.given(CONFIG.name),
        options::config(invocation)?,
        Socket::Detect,
    )?;
    let runtime = Runtime::connect(&config.init.node.cri_socket)?;
    for image in images::all(&config) {
        runtime
            .pull(&image)
            .context(format!("failed to pull image {image:?}"))?;
        say!("[config/images] Pulled {image}");
    }
    Ok(())
}
