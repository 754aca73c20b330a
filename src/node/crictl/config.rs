//! `/etc/crictl.yaml`, and `crictl config`.

use std::{env, fs, path::PathBuf};

use go::fmt::verb_v;
use go::os::path_error;
use serde_json::Value;

use crate::args::Args;
use crate::output::{CLEAR_SCREEN, Context as _, Error, Result, log, print};
use crate::table::table;

/// We try only the first.
const DEFAULT_ENDPOINTS: [&str; 3] = [
    "unix:///run/containerd/containerd.sock",
    "unix:///run/crio/crio.sock",
    "unix:///var/run/cri-dockerd.sock",
];

struct Config {
    path: PathBuf,
    options: [(&'static str, Value); 7],
}

impl Config {
    fn new(global: &Args) -> Self {
        let path =
            setting(global, "config", "CRI_CONFIG_FILE").unwrap_or("/etc/crictl.yaml".into());
        let options = [
            ("runtime-endpoint", "".into()),
            ("image-endpoint", "".into()),
            ("timeout", 0.into()),
            ("debug", false.into()),
            ("pull-image-on-create", false.into()),
            ("disable-pull-on-run", false.into()),
            ("max-retries", 0.into()),
        ];
        Self {
            path: path.into(),
            options,
        }
    }

    fn load(&mut self) -> Result {
        let text = fs::read_to_string(&self.path)
            .map_err(|error| path_error("open", &self.path, &error))?;
        let documents = go::yaml::parse_documents(&text).map_err(|error| error.to_string())?;
        for (key, value) in documents.iter().filter_map(Value::as_object).flatten() {
            if !value.is_null() {
                self.set(key, &verb_v(value))?;
            }
        }
        Ok(())
    }

    fn option(&mut self, key: &str) -> Result<&mut Value> {
        let option = self.options.iter_mut().find(|option| option.0 == key);
        Ok(&mut option
            .ok_or_else(|| format!("no configuration option named {key}"))?
            .1)
    }

    fn set(&mut self, key: &str, text: &str) -> Result {
        let value = self.option(key)?;
        let parsed = match value {
            Value::Number(_) => go::strconv::atoi(text).map(Value::from),
            Value::Bool(_) => go::strconv::parse_bool(text.as_bytes()).map(Value::from),
            _ => Ok(text.into()),
        };
        *value = parsed.map_err(|error| format!("parse {key} value '{text}': {error}"))?;
        Ok(())
    }

    fn save(&self) -> Result {
        let text: String = self
            .options
            .iter()
            .map(|(key, value)| format!("{key}: {value}\n"))
            .collect();
        Ok(fs::write(&self.path, text).map_err(|error| path_error("open", &self.path, &error))?)
    }
}

fn setting(global: &Args, flag: &str, variable: &str) -> Option<String> {
    global
        .value(flag)
        .map(str::to_owned)
        .or_else(|| env::var(variable).ok())
}

/// The runtime's endpoint: from the flag, the environment, the file, or the default.
pub(crate) fn endpoint(global: &Args) -> Result<String> {
    let mut config = Config::new(global);
    let loaded = config.load();
    if global.has("config") {
        loaded.context("get server config: load config file")?;
    }
    let configured = verb_v(config.option("runtime-endpoint")?);
    match setting(global, "runtime-endpoint", "CONTAINER_RUNTIME_ENDPOINT") {
        Some(endpoint) if endpoint.is_empty() => Err("--runtime-endpoint is not set".into()),
        Some(endpoint) => Ok(endpoint),
        None if configured.is_empty() => {
            let warning = format!(
                "runtime connect using default endpoints: [{}]. As the default settings are now \
                 deprecated, you should set the endpoint instead.",
                DEFAULT_ENDPOINTS.join(" ")
            );
            log("warning", &warning);
            Ok(DEFAULT_ENDPOINTS[0].to_owned())
        }
        None => Ok(configured),
    }
}

pub(crate) fn run(global: &Args, args: &Args) -> Result {
    let mut config = Config::new(global);
    if config.path.exists() {
        config.load().context("load config file")?;
    }
    if let Some(key) = args.value("get") {
        return print(&(verb_v(config.option(key)?) + "\n"));
    }
    if args.has("set") {
        for (key, value) in args.pairs("set", "option")? {
            config.set(&key, &value)?;
        }
        return config.save();
    }
    if args.has("list") {
        let mut rows = vec!["KEY\tVALUE".to_owned()];
        rows.extend(
            config
                .options
                .iter()
                .map(|(key, value)| format!("{key}\t{}", verb_v(value))),
        );
        return print(&format!("{CLEAR_SCREEN}{}", table(&rows)));
    }
    let key = args.rest.first().ok_or(Error::Help)?;
    let value = args.rest.get(1).map_or("", String::as_str);
    log(
        "info",
        &format!("No --get, --set or --list provided, setting key {key:?} to value {value:?}"),
    );
    config
        .set(key, value)
        .context(&format!("set {key:?} to {value:?}"))?;
    config.save()
}
