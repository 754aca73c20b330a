//! The multi-call binary. If its name or first argument is that of a node's tool (`etcd`,
//! `kubectl`, …), it runs that program; otherwise it runs a `kubedrill` command.
#![forbid(unsafe_code)]

use std::{
    ffi::{OsStr, OsString},
    path::Path,
    process::ExitCode,
};

use node_tools::kernel;

/// A program's entry point. The first argument is the program's name.
type EntryPoint = fn(Vec<OsString>) -> ExitCode;

/// The files in `labs`, as `build.rs` packs them. Nodes get a copy of this program without them.
static LABS: &str = include_str!(concat!(env!("OUT_DIR"), "/labs.txt"));

/// The programs that would change the host's kernel settings or sudoers, or report a node's state
/// as if it were the host's.
const NODE_ONLY: [&str; 9] = [
    "lsmod",
    "modprobe",
    "rmmod",
    "swapoff",
    "swapon",
    "sysctl",
    "systemd-modules-load",
    "systemd-sysctl",
    "visudo",
];

/// Looks up a program by name.
fn entry_point(name: &OsStr) -> Option<EntryPoint> {
    Some(match name.to_str()? {
        "apt" | "apt-cache" | "apt-get" | "apt-mark" | "dpkg" | "dpkg-query" | "gpg"
        | "cri-dockerd" => |args| finish(named(packages::run, &args)),
        mirror::RUN_PROGRAM_FILE => run_program_file,
        "cert-manager" => cert_manager::run,
        "containerd" => |args| finish(runtime::run(&words(&args[1..]))),
        "coredns" | "dig" | "host" | "nslookup" => |args| finish(named(coredns::run, &args)),
        "crictl" => |args| crictl::run(&words(&args[1..])),
        "etcd" => |args| with_etcd_version(etcd_daemon::run, args),
        "etcdctl" => |args| with_etcd_version(etcdctl, args),
        "etcdutl" => |args| with_etcd_version(etcdutl, args),
        "kube-apiserver" => apiserver::run_apiserver,
        "kube-controller-manager" => controllers::run,
        "kube-proxy" => kube_proxy::run,
        "kube-scheduler" => scheduler::run,
        "kubeadm" => run_kubeadm,
        "kubectl" => |args| kubectl::run(&words(&args[1..])),
        "kubelet" => kubelet::run_kubelet,
        "local-path-provisioner" => local_path::run,
        "kernel-features" => network::run_kernel_features,
        "load-balancer" => load_balancer::run,
        "metrics-server" => metrics_server::run,
        "mirror-server" => |args| finish(mirror_server::run(&words(&args[1..]))),
        "iptables" => |args| finish(kube_proxy::run_iptables(&words(&args[1..]))),
        "iptables-save" => |args| finish(kube_proxy::run_iptables_save(&words(&args[1..]))),
        "ip" => network::run_ip,
        "ss" => network::run_ss,
        "nft" => |args| finish(network::run_nft(&words(&args[1..]))),
        "calico" | "flannel" | "host-local" | "portmap" | "ptp" => cni::run_plugin,
        "calico-node" => cni::run_calico_node,
        "tigera-operator" => cni::run_tigera_operator,
        "flanneld" => cni::run_flanneld,
        "service" => |args| finish(systemd::run_service(&words(&args[1..]))),
        "systemctl" => |args| finish(systemd::run_systemctl(&words(&args[1..]))),
        "unit-report" => |args| finish(systemd::run_unit_report(&words(&args[1..]))),
        "journalctl" => |args| finish(systemd::run_journalctl(&words(&args[1..]))),
        "df" => |args| finish(node_tools::run_df(&words(&args[1..]))),
        "hostnamectl" => |args| finish(node_tools::run_hostnamectl(&words(&args[1..]))),
        "timedatectl" => |args| finish(node_tools::run_timedatectl(&words(&args[1..]))),
        "free" => |args| finish(kernel::free::run(&words(&args[1..]))),
        "lsmod" => |args| finish(kernel::modules::run_lsmod(&words(&args[1..]))),
        "modprobe" => |args| finish(kernel::modules::run_modprobe(&words(&args[1..]))),
        "rmmod" => |args| finish(kernel::modules::run_rmmod(&words(&args[1..]))),
        "swapoff" => |args| finish(kernel::swap::run_swapoff(&words(&args[1..]))),
        "kernel-report" => |args| finish(kernel::report::run(&words(&args[1..]))),
        "swapon" => |args| finish(kernel::swap::run_swapon(&words(&args[1..]))),
        "sysctl" => |args| finish(kernel::sysctl::run(&words(&args[1..]))),
        "systemd-modules-load" | "systemd-sysctl" => {
            |args| finish(named(kernel::run_service, &args))
        }
        "sudo" => |args| finish(node_tools::run_sudo(&words(&args[1..]))),
        "nginx-gateway" => ingress::run_gateway,
        "nginx-ingress-controller" => ingress::run_ingress,
        "peer-link" => |args| node_tools::run_relay(&args),
        "pgrep" | "pkill" => |args| named(node_tools::run_pgrep, &args),
        "ps" => |args| finish(node_tools::run_ps(&words(&args[1..]))),
        "scp" => |args| finish(node_tools::run_scp(&words(&args[1..]))),
        "ssh" => |args| node_tools::run_ssh(&words(&args[1..])),
        "ssh-keyscan" => |args| finish(node_tools::run_keyscan(&words(&args[1..]))),
        "visudo" => |args| finish(node_tools::run_visudo(&words(&args[1..]))),
        "su" => |args| finish(node_tools::run_su(&words(&args[1..]))),
        "reboot" | "poweroff" | "halt" | "shutdown" => {
            |args| finish(named(systemd::run_power, &args))
        }
        "sandbox-init" => |_| finish(systemd::run_init()),
        "sandbox-enter" => |args| node_tools::run_server(&args).unwrap_or_else(|| sandbox(args)),
        "sandbox-supervisor" | "sandbox-container" => sandbox,
        "busybox" => image_program,
        "forward-inside" => cli::run_forwarder,
        "grade-inside" => cli::run_grader,
        "import-manifest" => |args| finish(cli::import_manifest(&words(&args[1..]))),
        "render-templates" => cli::run_template_worker,
        _ => return None,
    })
}

/// The arguments as text, for programs that don't need their exact bytes.
fn words(args: &[OsString]) -> Vec<String> {
    args.iter()
        .map(|arg| arg.to_string_lossy().into())
        .collect()
}

/// Runs an entry point that serves several programs, with the program's name and its arguments.
fn named<T>(run: fn(&str, &[String]) -> T, args: &[OsString]) -> T {
    run(&args[0].to_string_lossy(), &words(&args[1..]))
}

/// Turns an exit status, or a message for standard error, into the end of the program.
fn finish(outcome: Result<u8, String>) -> ExitCode {
    let outcome = outcome.inspect_err(|message| eprintln!("{message}"));
    outcome.unwrap_or(1).into()
}

/// Runs a program that a package or a download has installed.
fn run_program_file(args: Vec<OsString>) -> ExitCode {
    let prepared = packages::prepare_program(&args[1..]).inspect_err(|error| eprintln!("{error}"));
    let found = prepared.map(|args| Some(entry_point(&args[0])?(args)));
    found.ok().flatten().unwrap_or(ExitCode::from(126))
}

/// Outside a node, only the commands that print something: `reset` would empty the host's
/// `/etc/kubernetes` and `/var/lib/etcd`.
fn run_kubeadm(args: Vec<OsString>) -> ExitCode {
    const HARMLESS: [&str; 6] = ["--help", "-h", "completion", "config", "help", "version"];
    let given = words(&args[1..]);
    let is_harmless = given
        .first()
        .is_none_or(|word| HARMLESS.contains(&word.as_str()));
    if !is_harmless && !mirror::is_node() {
        eprintln!(
            "kubedrill: this command of kubeadm works only on a node; start a lab and run it there"
        );
        return ExitCode::from(2);
    }
    kubeadm::run(&given, render_addon)
}

fn image_program(args: Vec<OsString>) -> ExitCode {
    finish(named(image_programs::run, &args))
}

/// Gives kubeadm the manifests that labs install.
fn render_addon(name: &str, settings: &kubeadm::AddonSettings<'_>) -> Vec<String> {
    let settings = mirror::addons::Settings {
        version: settings.version,
        coredns_version: settings.coredns_version,
        api_server: settings.api_server,
        pod_subnet: settings.pod_subnet,
    };
    let manifests = mirror::addons::MANIFESTS.iter();
    let manifests = manifests.filter(|manifest| manifest.addon == name);
    manifests
        .map(|manifest| manifest.render(&settings))
        .collect()
}

fn sandbox(args: Vec<OsString>) -> ExitCode {
    sandbox::run_internal(args, systemd::enable_at_first_boot)
}

fn etcdctl(args: Vec<OsString>) -> ExitCode {
    etcd_ctl::run_etcdctl(args, etcd_legacy::ctl::HANDLERS, etcd_legacy::v2_ctl::run)
}

fn etcdutl(args: Vec<OsString>) -> ExitCode {
    etcd_ctl::run_etcdutl(args, etcd_legacy::ctl::HANDLERS)
}

/// Runs one of etcd's programs as the selected minor version.
fn with_etcd_version(run: EntryPoint, args: Vec<OsString>) -> ExitCode {
    if let Err(error) = etcd_version::select() {
        eprintln!("kubedrill: {error}");
        return ExitCode::from(2);
    }
    if std::env::var_os(etcd_version::VARIABLE).is_some() {
        // A release's launcher starts us under the file's name, which `pgrep etcd` would miss.
        let _ = std::fs::write("/proc/self/comm", args[0].as_encoded_bytes());
    }
    run(args)
}

/// The exit status of a process killed by SIGPIPE, as in `systemctl status etcd | head -4`. Rust's
/// `println!` would panic instead.
const EXIT_BROKEN_PIPE: i32 = 128 + 13;

fn exit_quietly_on_broken_pipe() {
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        let text = panic.payload().downcast_ref::<String>();
        if text.is_some_and(|text| {
            text.starts_with("failed printing to std") && text.contains("Broken pipe")
        }) {
            std::process::exit(EXIT_BROKEN_PIPE);
        }
        report(panic);
    }));
}

/// The exit status after a panic, as Rust sets it for one in the main thread.
const EXIT_PANIC: i32 = 101;

/// Runs a program so that a panic in any thread or task ends the process, once it is reported.
/// Otherwise a daemon would lose one worker for good, and still look healthy.
fn run_program(run: EntryPoint, args: Vec<OsString>) -> ExitCode {
    // The grader is no daemon: it waits for its threads, and survives a probe that panics.
    if args[0] != "grade-inside" {
        let report = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            report(panic);
            std::process::exit(EXIT_PANIC);
        }));
    }
    run(args)
}

fn main() -> ExitCode {
    #[cfg(all(target_env = "gnu", target_feature = "crt-static"))]
    sandbox::use_built_in_name_services();
    exit_quietly_on_broken_pipe();
    let mut args: Vec<OsString> = std::env::args_os().collect();
    let called = args
        .first()
        .map(Path::new)
        .and_then(Path::file_name)
        .map(OsStr::to_owned);
    if let Some(called) = called {
        // On a node, lab commands such as `check` are links to this binary.
        if called.to_str().is_some_and(cli::is_lab_command) {
            args[0] = called;
            return cli::run_lab_command(args);
        }
        // The images' programs run only through links: `kubedrill pause` must not hang.
        if called.to_str().is_some_and(image_programs::exists) {
            args[0] = called;
            return run_program(image_program, args);
        }
        if let Some(run) = entry_point(&called) {
            // If a program's file has started us, `pgrep kubelet` would otherwise find nothing.
            if called
                .to_str()
                .is_some_and(|name| packages::PROGRAMS.contains(&name))
            {
                let _ = std::fs::write("/proc/self/comm", called.as_encoded_bytes());
            }
            args[0] = called;
            return run_program(run, args);
        }
    }
    if let Some(run) = args.get(1).and_then(|word| entry_point(word)) {
        args.remove(0);
        let name = args[0].to_string_lossy().into_owned();
        if NODE_ONLY.contains(&name.as_str()) && !mirror::is_node() {
            eprintln!("kubedrill: {name} works only on a node; start a lab and run it there");
            return ExitCode::from(2);
        }
        return run_program(run, args);
    }
    if cli::is_on_a_node() {
        return cli::run_on_node(args);
    }
    cli::run(args, LABS)
}
