//! The command line of `kubeadm`, as pflag reads it.

use go::pflag::{Flag, FlagSet, Kind};

/// Where kubeadm keeps certificates.
const PKI: &str = "/etc/kubernetes/pki";

const FLAGS: &[Flag] = &[
    Flag::new("config", Kind::Text, "", ""),
    Flag::new("kubeconfig", Kind::Text, "", ""),
    Flag::new("kubernetes-version", Kind::Text, "", ""),
    Flag::new("pod-network-cidr", Kind::Text, "", ""),
    Flag::new("print-manifest", Kind::Bool, "false", ""),
    Flag::new("cert-dir", Kind::Text, PKI, ""),
    Flag::new("output", Kind::Text, "", "").short('o'),
    Flag::new("v", Kind::Level, "", "").short('v'),
];

/// Flags of the real `init phase addon`.
const UNSUPPORTED: &[Flag] = &[
    Flag::new("apiserver-advertise-address", Kind::Text, "", ""),
    Flag::new("apiserver-bind-port", Kind::Text, "", ""),
    Flag::new("control-plane-endpoint", Kind::Text, "", ""),
    Flag::new("dry-run", Kind::Bool, "false", ""),
    Flag::new("feature-gates", Kind::Text, "", ""),
    Flag::new("image-repository", Kind::Text, "", ""),
    Flag::new("service-cidr", Kind::Text, "", ""),
    Flag::new("service-dns-domain", Kind::Text, "", ""),
];

/// The parsed command line.
#[derive(Debug, Default)]
pub struct CommandLine {
    /// The positional arguments.
    pub plain: Vec<String>,
    pub wants_help: bool,
    /// `-o`; empty if not given.
    pub output: String,
    pub kubernetes_version: Option<String>,
    pub pod_network_cidr: Option<String>,
    /// `--kubeconfig`.
    pub kubeconfig: Option<String>,
    /// `--config`. Only `init phase addon` reads the file.
    pub config: Option<String>,
    pub print_manifest: bool,
    /// The first flag error. It is deferred, so that an unsupported command is reported first.
    pub error: Option<String>,
}

impl CommandLine {
    pub fn parse(words: &[String]) -> Self {
        let mut flags = FlagSet::new(FLAGS, UNSUPPORTED).allow_underscores();
        let mut error = flags.parse(words).err();
        let mut plain = flags.text_args();
        if error.is_some() {
            // Parsing stopped at the error, but the command's name may come after it.
            plain.clear();
            let mut rest = words.to_vec();
            while let Some(at) = go::cobra::first_argument(&flags, &rest) {
                plain.push(rest.remove(at));
            }
        }
        if flags.text("cert-dir").trim_end_matches('/') != PKI {
            error = Some(format!("--cert-dir: kubedrill only supports {PKI}"));
        }
        if let Some(flag) = UNSUPPORTED.iter().find(|flag| flags.changed(flag.name)) {
            error = Some(format!(
                "kubedrill's kubeadm does not support --{}",
                flag.name
            ));
        }
        let given = |name| flags.changed(name).then(|| flags.text(name).to_owned());
        Self {
            plain,
            wants_help: flags.boolean("help"),
            output: flags.text("output").to_owned(),
            kubernetes_version: given("kubernetes-version"),
            pod_network_cidr: given("pod-network-cidr"),
            kubeconfig: given("kubeconfig"),
            config: given("config"),
            print_manifest: flags.boolean("print-manifest"),
            error,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> CommandLine {
        let words: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        CommandLine::parse(&words)
    }

    #[test]
    fn flag_values_are_parsed_in_every_form() {
        for line in [
            "certs -o json list",
            "certs list -ojson",
            "-o=json certs list",
            "certs --output json list",
            "certs list --output=json -v5",
        ] {
            let parsed = parse(line);
            assert_eq!(parsed.plain, ["certs", "list"], "{line}");
            assert_eq!(parsed.output, "json", "{line}");
            assert_eq!(parsed.error, None, "{line}");
        }
        let parsed =
            parse("version --config=/x --kubeconfig /y -h --v 10 --cert-dir /etc/kubernetes/pki/");
        assert!(parsed.config.is_some() && parsed.wants_help);
        assert_eq!(parsed.kubeconfig.as_deref(), Some("/y"));
        assert_eq!(parsed.error, None);
    }

    #[test]
    fn invalid_flags_get_pflags_messages() {
        for (line, error) in [
            ("version --nope=1", "unknown flag: --nope"),
            (
                "init phase addon all --dry-run",
                "kubedrill's kubeadm does not support --dry-run",
            ),
            ("version -x", "unknown shorthand flag: 'x' in -x"),
            ("version -o", "flag needs an argument: 'o' in -o"),
            ("version --output", "flag needs an argument: --output"),
            (
                "version -v much",
                "invalid argument \"much\" for \"-v, --v\" flag: strconv.ParseInt: parsing \"much\": invalid syntax",
            ),
            (
                "certs renew all --cert-dir /x",
                "--cert-dir: kubedrill only supports /etc/kubernetes/pki",
            ),
        ] {
            assert_eq!(parse(line).error.as_deref(), Some(error), "{line}");
        }
    }
}
