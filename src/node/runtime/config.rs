//! `/etc/containerd/config.toml`, versions 2 and 3. Other keys than those read here are ignored.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use toml::{Table, Value};

use crate::log;

pub(crate) const DEFAULT: &str = include_str!("default.toml");
const DEFAULT_PATH: &str = "/etc/containerd/config.toml";

pub(crate) const CRI: &str = "io.containerd.grpc.v1.cri";
const IMAGES: &str = "io.containerd.cri.v1.images";
const RUNTIME: &str = "io.containerd.cri.v1.runtime";
/// The only runtime type that is installed.
pub(crate) const RUNC: &str = "io.containerd.runc.v2";

pub(crate) struct Config {
    pub root: PathBuf,
    pub state: PathBuf,
    pub address: PathBuf,
    pub cri_disabled: bool,
    pub sandbox_image: String,
    /// The URL that stands in for all registries.
    pub mirror: Option<String>,
    pub default_runtime: String,
    /// The type of each runtime handler.
    pub runtimes: BTreeMap<String, String>,
    /// Only reported to clients.
    pub systemd_cgroup: bool,
    pub unprivileged_ports: bool,
    pub unprivileged_icmp: bool,
    pub cni_bin_dirs: Vec<String>,
    pub cni_conf_dir: String,
    /// `host:port`.
    pub stream_address: String,
}

impl Config {
    /// `None` means the default file, which may be missing.
    pub(crate) fn load(path: Option<&str>) -> Result<Config, String> {
        let file = Path::new(path.unwrap_or(DEFAULT_PATH));
        let text = match std::fs::read_to_string(file) {
            Err(error) if path.is_none() && error.kind() == std::io::ErrorKind::NotFound => {
                String::new()
            }
            text => text.map_err(|error| go::os::path_error("open", file, &error))?,
        };
        let mut given = parse(&text)?;
        match given
            .get("version")
            .and_then(Value::as_integer)
            .unwrap_or(1)
        {
            ..3 => migrate(&mut given),
            3 => {}
            version => {
                return Err(format!(
                    "expected containerd config version equal to or less than `3`, got `{version}`"
                ));
            }
        }
        if !texts(&given, &["imports"]).is_empty() {
            log::error("kubedrill doesn't support imports in the configuration");
        }
        let mut all = parse(DEFAULT)?;
        merge(&mut all, given, "")?;
        let mut config = Config::from_toml(&all);
        // containerd keeps running without a plugin that fails to load.
        if let Some(reason) = config.plugin_error(&all) {
            log::error(&format!(
                "failed to load plugin {CRI}: invalid plugin config: {reason}"
            ));
            config.cri_disabled = true;
        }
        Ok(config)
    }

    /// Follows containerd's `ValidateImageConfig` and `ValidateRuntimeConfig`.
    fn plugin_error(&self, all: &Value) -> Option<String> {
        let images = &all["plugins"][IMAGES];
        let mirrors = get(images, &["registry", "mirrors"]).and_then(Value::as_table);
        if mirrors.is_some_and(|all| !all.is_empty())
            && !text(images, &["registry", "config_path"]).is_empty()
        {
            return Some("`mirrors` cannot be set when `config_path` is provided".into());
        }
        (!self.runtimes.contains_key(&self.default_runtime)).then(|| {
            format!(
                "no corresponding runtime configured in \
                 `containerd.runtimes` for `containerd` `default_runtime_name = {:?}",
                self.default_runtime
            )
        })
    }

    fn from_toml(all: &Value) -> Config {
        // These tables are in the defaults, and merging keeps their types.
        let [cri, images, runtime] = [CRI, IMAGES, RUNTIME].map(|name| &all["plugins"][name]);
        let runtimes = &runtime["containerd"]["runtimes"];
        let handlers = runtimes.as_table().into_iter().flatten();
        let default_runtime = text(runtime, &["containerd", "default_runtime_name"]);
        let is_cri = |name: &String| ["cri", CRI, IMAGES, RUNTIME].contains(&name.as_str());
        Config {
            root: text(all, &["root"]).into(),
            state: text(all, &["state"]).into(),
            address: text(all, &["grpc", "address"]).into(),
            cri_disabled: texts(all, &["disabled_plugins"]).iter().any(is_cri),
            sandbox_image: text(images, &["pinned_images", "sandbox"]),
            mirror: texts(images, &["registry", "mirrors", "*", "endpoint"])
                .into_iter()
                .next(),
            runtimes: handlers
                .map(|(name, handler)| (name.clone(), text(handler, &["runtime_type"])))
                .collect(),
            systemd_cgroup: flag(runtimes, &[&default_runtime, "options", "SystemdCgroup"]),
            default_runtime,
            unprivileged_ports: flag(runtime, &["enable_unprivileged_ports"]),
            unprivileged_icmp: flag(runtime, &["enable_unprivileged_icmp"]),
            cni_bin_dirs: match text(runtime, &["cni", "bin_dir"]) {
                dir if dir.is_empty() => texts(runtime, &["cni", "bin_dirs"]),
                dir => vec![dir],
            },
            cni_conf_dir: text(runtime, &["cni", "conf_dir"]),
            stream_address: ["stream_server_address", "stream_server_port"]
                .map(|key| text(cri, &[key]))
                .join(":"),
        }
    }
}

fn parse(text: &str) -> Result<Value, String> {
    text.parse()
        .map(Value::Table)
        .map_err(|error: toml::de::Error| {
            let before = error
                .span()
                .and_then(|span| text.get(..span.start))
                .unwrap_or_default();
            let row = before.split('\n').count();
            let column = before.rsplit('\n').next().unwrap_or_default().len() + 1;
            format!(
                "failed to unmarshal TOML at row {row} column {column}: toml: {}",
                error.message()
            )
        })
}

/// Before version 3, all settings belonged to one plugin.
fn migrate(config: &mut Value) {
    if let Some(Value::Table(plugins)) = config.get_mut("plugins")
        && let Some(Value::Table(mut cri)) = plugins.get(CRI).or(plugins.get("cri")).cloned()
    {
        if let Some(image) = cri.remove("sandbox_image") {
            cri.insert(
                "pinned_images".into(),
                Value::Table(Table::from_iter([("sandbox".into(), image)])),
            );
        }
        for name in [CRI, IMAGES, RUNTIME] {
            plugins.entry(name).or_insert(Value::Table(cri.clone()));
        }
    }
}

fn merge(base: &mut Value, given: Value, name: &str) -> Result<(), String> {
    match (base, given) {
        (Value::Table(base), Value::Table(given)) => {
            for (name, value) in given {
                match base.get_mut(&name) {
                    Some(base) => merge(base, value, &name)?,
                    None => drop(base.insert(name, value)),
                }
            }
        }
        (Value::String(_), Value::String(given)) if given.is_empty() => {}
        (base, given) if base.same_type(&given) => *base = given,
        (base, given) => {
            let (found, expected) = (given.type_str(), base.type_str());
            return Err(format!(
                "failed to unmarshal TOML: toml: cannot decode TOML {found} into {name} of type {expected}"
            ));
        }
    }
    Ok(())
}

fn get<'a>(value: &'a Value, path: &[&str]) -> Option<&'a Value> {
    path.iter().try_fold(value, |value, key| value.get(key))
}

fn flag(value: &Value, path: &[&str]) -> bool {
    get(value, path).and_then(Value::as_bool) == Some(true)
}

fn text(value: &Value, path: &[&str]) -> String {
    get(value, path)
        .and_then(Value::as_str)
        .unwrap_or_default()
        .to_owned()
}

fn texts(value: &Value, path: &[&str]) -> Vec<String> {
    let items = get(value, path)
        .and_then(Value::as_array)
        .into_iter()
        .flatten();
    items.map(|item| text(item, &[])).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_settings_turn_the_cri_off() {
        for (settings, is_off) in [
            ("registry = { config_path = '/a', mirrors = {} }", false),
            (
                "registry = { config_path = '', mirrors = { a = {} } }",
                false,
            ),
            (
                "registry = { config_path = '/a', mirrors = { a = {} } }",
                true,
            ),
            ("containerd.default_runtime_name = 'missing'", true),
        ] {
            let file = tempfile::NamedTempFile::new().unwrap();
            std::fs::write(&file, format!("version = 2\n[plugins.'{CRI}']\n{settings}")).unwrap();
            let config = Config::load(file.path().to_str()).unwrap();
            assert_eq!(config.cri_disabled, is_off, "{settings}");
        }
    }
}
