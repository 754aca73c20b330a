//! Rules that depend on a Pod's operating system.

use super::container::all;
use super::field::Field;
use super::{dns_label, dns_subdomain};

/// Checks `os`, and that the Pod uses nothing that its system lacks.
pub(super) fn pod_os(spec: &Field<'_>) {
    let name = spec.at("os.name");
    match name.text() {
        _ if !spec.at("os").is_set() => {}
        "" => name.missing(""),
        "linux" => {
            for owner in [spec].into_iter().chain(&all(spec)) {
                owner.forbid_fields(
                    &["securityContext.windowsOptions"],
                    "windows options cannot be set for a linux pod",
                );
            }
        }
        "windows" => windows(spec),
        _ => spec
            .at("os")
            .with_value(name.value)
            .unsupported(&["linux", "windows"]),
    }
}

fn windows(spec: &Field<'_>) {
    const MESSAGE: &str = "cannot be set for a windows pod";
    const PROFILES: &[&str] = &["appArmorProfile", "seLinuxOptions", "seccompProfile"];
    const POD: &[&str] = &[
        "fsGroup",
        "fsGroupChangePolicy",
        "sysctls",
        "runAsUser",
        "runAsGroup",
        "supplementalGroups",
        "supplementalGroupsPolicy",
        "seLinuxChangePolicy",
    ];
    const CONTAINER: &[&str] = &[
        "capabilities",
        "readOnlyRootFilesystem",
        "privileged",
        "allowPrivilegeEscalation",
        "procMount",
        "runAsUser",
        "runAsGroup",
    ];
    spec.at("securityContext")
        .forbid_fields(&[PROFILES, POD].concat(), MESSAGE);
    spec.forbid_fields(
        &["hostUsers", "hostPID", "hostIPC", "shareProcessNamespace"],
        MESSAGE,
    );
    for container in all(spec) {
        container
            .at("securityContext")
            .forbid_fields(&[PROFILES, CONTAINER].concat(), MESSAGE);
    }
}

/// Checks the `windowsOptions` of a security context.
pub(super) fn windows_options(options: &Field<'_>) {
    options.at("gmsaCredentialSpecName").optional(dns_subdomain);
    let credentials = options.at("gmsaCredentialSpec");
    if credentials.value == "" {
        credentials.invalid("gmsaCredentialSpec cannot be an empty string");
    } else if credentials.text().len() > 64 * 1024 {
        credentials.invalid("gmsaCredentialSpec size must be under 64 KiB");
    }
    options.at("runAsUserName").optional(user_name);
}

/// `USER` or `DOMAIN\USER`.
fn user_name(name: &str) -> Vec<String> {
    const RESERVED: &str = r#""/\:;|=,+*?<>@[]"#;
    let fatal = [
        (name.is_empty(), "be an empty string"),
        (
            name.contains(|c: char| c.is_ascii_control()),
            "contain control characters",
        ),
        (
            name.matches('\\').count() > 1,
            "contain more than one backslash",
        ),
    ];
    if let Some((_, why)) = fatal.iter().find(|(broken, _)| *broken) {
        return vec![format!("runAsUserName cannot {why}")];
    }
    let (domain, user) = name.split_once('\\').unwrap_or(("local", name));
    let net_bios = (1..=15).contains(&domain.len())
        && !domain.starts_with('.')
        && !domain.contains(|c| r#"/:*?"<>|"#.contains(c));
    let dns = domain
        .to_lowercase()
        .split('.')
        .all(|label| dns_label(label).is_empty());
    let reserved = format!("User cannot contain the following characters: {RESERVED}");
    let rules = [
        (
            domain.len() >= 256,
            "Domain length must be under 256 characters",
        ),
        (
            !net_bios && !dns,
            "Domain doesn't match the NetBios nor the DNS format",
        ),
        (user.is_empty(), "User cannot be empty"),
        (
            user.len() > 104,
            "User length must not be longer than 104 characters",
        ),
        (
            !user.is_empty() && user.trim_matches(['.', ' ']).is_empty(),
            "User cannot contain only periods or spaces",
        ),
        (user.contains(|c| RESERVED.contains(c)), &reserved),
    ];
    rules
        .iter()
        .filter(|(broken, _)| *broken)
        .map(|(_, why)| format!("runAsUserName's {why}"))
        .collect()
}

/// Either all containers are Windows host processes, or none.
pub(super) fn host_process(spec: &Field<'_>) {
    const PATH: &str = "securityContext.windowsOptions.hostProcess";
    let (shared, containers) = (spec.at(PATH).value.as_bool(), all(spec));
    let mut count = 0;
    for own in containers.iter().map(|container| container.at(PATH)) {
        if let Some(shared) = shared.filter(|shared| own.is_set() && own.value != *shared) {
            own.invalid(&format!(
                "pod hostProcess value must be identical if both are specified, was {shared}"
            ));
        }
        count += usize::from(own.value.as_bool().or(shared) == Some(true));
    }
    if count == 0 {
        return;
    }
    if count < containers.len() {
        const MESSAGE: &str = "If pod contains any hostProcess containers then all containers must be HostProcess containers";
        spec.invalid_as(&"".into(), MESSAGE);
    }
    if !spec.at("hostNetwork").is_set() {
        spec.at("hostNetwork").invalid_text(
            "false",
            "hostNetwork must be true if pod contains any hostProcess containers",
        );
    }
    if !super::security::privileged_allowed() {
        spec.forbidden("hostProcess containers are disallowed by cluster policy");
    }
}
