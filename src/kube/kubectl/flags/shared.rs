//! Flags that several commands have in common.

use go::pflag::{Flag, Kind};

/// The help of a flag that this kubectl ignores.
pub(crate) const NO_EFFECT: &str = "Accepted for compatibility; has no effect.";

/// The flags of every command.
pub(crate) const GLOBAL: &[Flag] = &[
    Flag::new(
        "as",
        Kind::Text,
        "",
        "The user to impersonate: a user name or system:serviceaccount:NAMESPACE:NAME.",
    ),
    Flag::new(
        "as-group",
        Kind::Array,
        "",
        "A group to impersonate. Requires --as. Can be repeated.",
    ),
    Flag::new(
        "as-uid",
        Kind::Text,
        "",
        "The UID to impersonate. Requires --as.",
    ),
    Flag::new(
        "as-user-extra",
        Kind::Array,
        "",
        "An extra attribute of the impersonated user, as key=value. Can be repeated.",
    ),
    Flag::new(
        "cache-dir",
        Kind::Text,
        "",
        "The directory of the discovery cache, instead of ~/.kube/cache.",
    ),
    Flag::new(
        "certificate-authority",
        Kind::Text,
        "",
        "Path to the CA certificate used to verify the server.",
    ),
    Flag::new(
        "client-certificate",
        Kind::Text,
        "",
        "Path to the client certificate.",
    ),
    Flag::new(
        "client-key",
        Kind::Text,
        "",
        "Path to the client certificate's private key.",
    ),
    Flag::new("cluster", Kind::Text, "", "The kubeconfig cluster to use."),
    Flag::new("context", Kind::Text, "", "The kubeconfig context to use."),
    Flag::new("disable-compression", Kind::Bool, "false", NO_EFFECT),
    Flag::new("help", Kind::Bool, "false", "Show help for the command.").short('h'),
    Flag::new(
        "insecure-skip-tls-verify",
        Kind::Bool,
        "false",
        "Don't verify the server's certificate.",
    ),
    Flag::new(
        "kubeconfig",
        Kind::Text,
        "",
        "The kubeconfig file to use, instead of $KUBECONFIG and ~/.kube/config.",
    ),
    Flag::new(
        "kuberc",
        Kind::Text,
        "",
        "The file with aliases and default flags, instead of $KUBERC and ~/.kube/kuberc.",
    ),
    Flag::new("log-flush-frequency", Kind::Duration, "5s", NO_EFFECT),
    Flag::new("match-server-version", Kind::Bool, "false", NO_EFFECT),
    Flag::new(
        "namespace",
        Kind::Text,
        "",
        "The namespace to use instead of the context's.",
    )
    .short('n'),
    Flag::new(
        "password",
        Kind::Text,
        "",
        "The password for basic authentication, which the API server no longer supports.",
    ),
    Flag::new("profile", Kind::Text, "none", NO_EFFECT),
    Flag::new("profile-output", Kind::Text, "", NO_EFFECT),
    Flag::new(
        "proxy-url",
        Kind::Text,
        "",
        "Not supported: this kubectl only connects directly.",
    ),
    Flag::new(
        "request-timeout",
        Kind::Text,
        "0",
        "How long to wait for a response from the server, e.g. 1s or 2m. 0 means no timeout.",
    ),
    Flag::new(
        "server",
        Kind::Text,
        "",
        "The address of the API server, as https://HOST:PORT.",
    )
    .short('s'),
    Flag::new(
        "tls-server-name",
        Kind::Text,
        "",
        "The name to expect in the server's certificate. Defaults to the server's host name.",
    ),
    Flag::new(
        "token",
        Kind::Text,
        "",
        "The bearer token to authenticate with.",
    ),
    Flag::new("user", Kind::Text, "", "The kubeconfig user to use."),
    Flag::new(
        "username",
        Kind::Text,
        "",
        "The user name for basic authentication, which the API server no longer supports.",
    ),
    Flag::new("v", Kind::Level, "0", NO_EFFECT).short('v'),
    Flag::new("vmodule", Kind::Text, "", NO_EFFECT),
    Flag::new(
        "warnings-as-errors",
        Kind::Bool,
        "false",
        "Fail if the server sends a warning.",
    ),
];

/// The flags of commands that print objects.
pub(crate) const PRINTING: &[Flag] = &[
    Flag::new(
        "output",
        Kind::Text,
        "",
        "Output format: json, yaml, kyaml, name, jsonpath='{PATH}' or jsonpath-file=FILE.",
    )
    .short('o'),
    TEMPLATE,
    ALLOW_MISSING_TEMPLATE_KEYS,
    SHOW_MANAGED_FIELDS,
];

/// The flags of commands that read manifests.
pub(crate) const FILES: &[Flag] = &[
    FILENAME,
    Flag::new(
        "kustomize",
        Kind::Text,
        "",
        "A directory with a kustomization to build, instead of -f.",
    )
    .short('k'),
    RECURSIVE,
];

/// The flags of `create` and its subcommands.
pub(crate) const CREATING: &[Flag] = &[
    DRY_RUN,
    SAVE_CONFIG,
    VALIDATE,
    FIELD_MANAGER.default("kubectl-create"),
];

pub(crate) const ALL: Flag = Flag::new(
    "all",
    Kind::Bool,
    "false",
    "Select all objects of the given type in the namespace.",
);
pub(crate) const ALL_NAMESPACES: Flag = Flag::new(
    "all-namespaces",
    Kind::Bool,
    "false",
    "Look in all namespaces, ignoring --namespace and the context's namespace.",
)
.short('A');
pub(crate) const ALLOW_MISSING_TEMPLATE_KEYS: Flag = Flag::new(
    "allow-missing-template-keys",
    Kind::Bool,
    "true",
    "With -o jsonpath, print nothing for a missing field. If false, a missing field is an error.",
);
pub(crate) const CASCADE: Flag = Flag::new("cascade", Kind::Text, "background", "What happens to dependent objects: 'background' deletes them afterwards, 'foreground' deletes them first, 'orphan' keeps them.").implied("background");
pub(crate) const CHUNK_SIZE: Flag = Flag::new(
    "chunk-size",
    Kind::Int,
    "500",
    "Fetch long lists in chunks of this many objects. 0 disables chunking.",
);
pub(crate) const CONTAINER: Flag = Flag::new(
    "container",
    Kind::Text,
    "",
    "The container's name. Defaults to the Pod's first container.",
)
.short('c');
pub(crate) const CONTAINERS: Flag = Flag::new(
    "containers",
    Kind::Text,
    "*",
    "The names of the containers to change; * is a wildcard.",
)
.short('c');
pub(crate) const DRY_RUN: Flag = Flag::new("dry-run", Kind::Text, "none", "'client' prints the object without sending it, 'server' has the server validate it without storing it, 'none' makes the change.").implied("unchanged");
pub(crate) const FIELD_MANAGER: Flag = Flag::new(
    "field-manager",
    Kind::Text,
    "",
    "The name recorded as the owner of the changed fields in metadata.managedFields.",
);
pub(crate) const FIELD_SELECTOR: Flag = Flag::new(
    "field-selector",
    Kind::Text,
    "",
    "Filter by field, e.g. status.phase=Running,spec.nodeName!=node01. Each type supports only a few fields.",
);
pub(crate) const FILENAME: Flag = Flag::new(
    "filename",
    Kind::List,
    "",
    "A manifest file or directory, or - for standard input. Can be repeated.",
)
.short('f');
pub(crate) const FORCE: Flag = Flag::new(
    "force",
    Kind::Bool,
    "false",
    "With --grace-period=0, remove the object immediately, without waiting for the node.",
);
pub(crate) const FORCE_CONFLICTS: Flag = Flag::new(
    "force-conflicts",
    Kind::Bool,
    "false",
    "With --server-side, take over fields that another manager owns.",
);
pub(crate) const GRACE_PERIOD: Flag = Flag::new(
    "grace-period",
    Kind::Int,
    "-1",
    "Seconds that Pods are given to terminate. 0 requires --force; a negative value uses the Pod's setting.",
);
pub(crate) const GROUP: Flag = Flag::new(
    "group",
    Kind::Array,
    "",
    "A group to grant the role to. Can be repeated.",
);
pub(crate) const IGNORE_NOT_FOUND: Flag = Flag::new(
    "ignore-not-found",
    Kind::Bool,
    "false",
    "Succeed silently if the object doesn't exist.",
);
pub(crate) const IMAGE: Flag = Flag::new("image", Kind::Text, "", "The container's image.");
pub(crate) const LOCAL: Flag = Flag::new(
    "local",
    Kind::Bool,
    "false",
    "Apply the change to the given manifests and print the result, without contacting the server.",
);
pub(crate) const NO_HEADERS: Flag = Flag::new(
    "no-headers",
    Kind::Bool,
    "false",
    "Don't print column headers.",
);
pub(crate) const OUTPUT: Flag =
    Flag::new("output", Kind::Text, "", "Output format: json or yaml.").short('o');
pub(crate) const OVERWRITE: Flag = Flag::new(
    "overwrite",
    Kind::Bool,
    "false",
    "Allow existing values to be replaced.",
);
pub(crate) const POD_RUNNING_TIMEOUT: Flag = Flag::new(
    "pod-running-timeout",
    Kind::Duration,
    "1m0s",
    "How long to wait for a running Pod, e.g. 30s or 1m.",
);
pub(crate) const QUIET: Flag = Flag::new(
    "quiet",
    Kind::Bool,
    "false",
    "Print only the container's output.",
)
.short('q');
pub(crate) const RAW: Flag = Flag::new(
    "raw",
    Kind::Text,
    "",
    "Send the request to this API path and print the raw response.",
);
pub(crate) const RECORD: Flag = Flag::new(
    "record",
    Kind::Bool,
    "false",
    "Record the command in an annotation.",
)
.deprecated("--record will be removed in the future");
pub(crate) const RECURSIVE: Flag = Flag::new(
    "recursive",
    Kind::Bool,
    "false",
    "With -f, also read manifests in subdirectories.",
)
.short('R');
pub(crate) const RESOURCE_VERSION: Flag = Flag::new(
    "resource-version",
    Kind::Text,
    "",
    "Only update the object if it has this resource version. Requires a single object.",
);
pub(crate) const RESTART: Flag = Flag::new(
    "restart",
    Kind::Text,
    "",
    "The restart policy: Always, OnFailure or Never.",
);
pub(crate) const SAVE_CONFIG: Flag = Flag::new(
    "save-config",
    Kind::Bool,
    "false",
    "Save the configuration in an annotation, for later use by 'kubectl apply'.",
);
pub(crate) const SELECTOR: Flag = Flag::new(
    "selector",
    Kind::Text,
    "",
    "Filter by label: key=value, key!=value, key, !key or 'key in (a,b)', separated by commas.",
)
.short('l');
pub(crate) const SERVER_SIDE: Flag = Flag::new(
    "server-side",
    Kind::Bool,
    "false",
    "Use server-side apply, which tracks the owner of each field.",
);
pub(crate) const SERVICEACCOUNT: Flag = Flag::new(
    "serviceaccount",
    Kind::Array,
    "",
    "A service account to grant the role to, as NAMESPACE:NAME. Can be repeated.",
);
pub(crate) const SHOW_MANAGED_FIELDS: Flag = Flag::new(
    "show-managed-fields",
    Kind::Bool,
    "false",
    "Include metadata.managedFields in JSON and YAML output.",
);
pub(crate) const SUBRESOURCE: Flag = Flag::new(
    "subresource",
    Kind::Text,
    "",
    "The subresource to operate on, e.g. status or scale.",
);
pub(crate) const TEMPLATE: Flag = Flag::new(
    "template",
    Kind::Text,
    "",
    "The template for jsonpath output, or its path for the -file formats.",
);
pub(crate) const TIMEOUT: Flag = Flag::new(
    "timeout",
    Kind::Duration,
    "0s",
    "How long to wait before giving up, e.g. 30s or 5m. 0s means no timeout.",
);
pub(crate) const TTY: Flag = Flag::new(
    "tty",
    Kind::Bool,
    "false",
    "Allocate a terminal. Requires -i.",
)
.short('t');
pub(crate) const VALIDATE: Flag = Flag::new("validate", Kind::Text, "strict", "How the server treats unknown fields: 'strict' rejects them, 'warn' warns about them, 'ignore' drops them silently.").implied("strict");
pub(crate) const WAIT: Flag = Flag::new(
    "wait",
    Kind::Bool,
    "false",
    "Wait until the objects are gone.",
);
pub(crate) const WATCH: Flag = Flag::new(
    "watch",
    Kind::Bool,
    "false",
    "After listing the objects, watch for changes.",
)
.short('w');
pub(crate) const WINDOWS_LINE_ENDINGS: Flag =
    Flag::new("windows-line-endings", Kind::Bool, "false", NO_EFFECT);
