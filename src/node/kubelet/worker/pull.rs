//! Gets a container's image according to its pull policy.
//!
//! Source: `pkg/kubelet/images/image_manager.go` of Kubernetes 1.37.

use std::time::Duration;

use cri::{method, v1};
use kube_api::{
    object::{self, text},
    resources::SECRETS,
};
use serde_json::Value;
use tokio::time::Instant;

use super::Worker;
use crate::{
    backoff,
    context::entries,
    state::{Problem, Reason},
};

/// The pulls for a container's next run.
#[derive(Default)]
pub(crate) struct State {
    /// Whether the image has been obtained, so that retries of later steps don't pull again.
    is_done: bool,
    delay: Duration,
    /// When the last pull failed, and why.
    failure: Option<(Instant, String)>,
}

fn image_spec(name: &str) -> Option<v1::ImageSpec> {
    Some(v1::ImageSpec {
        image: name.into(),
        ..Default::default()
    })
}

impl Worker {
    pub(super) async fn ensure_image(&mut self, index: usize) -> Result<v1::Image, Problem> {
        let spec = self.state.containers[index].spec.clone();
        let name = text(&spec, "image");
        if let Some(why) = kube_api::image::reference_error(name) {
            let message = format!(
                "Failed to apply default image tag {name:?}: couldn't parse image name {name:?}: {why}"
            );
            return Err(self.image_problem(
                index,
                "InspectFailed",
                Reason::InvalidImageName,
                message,
            ));
        }
        let mut found = self.image_status(index, name).await?;
        match (&found.image, text(&spec, "imagePullPolicy")) {
            (Some(image), _) if self.slots[index].pull.is_done => return Ok(image.clone()),
            (None, "Never") => {
                let message =
                    format!("Container image {name:?} is not present with pull policy of Never");
                let reason = Reason::ErrImageNeverPull;
                return Err(self.image_problem(index, "ErrImageNeverPull", reason, message));
            }
            (None, _) | (_, "Always") => found = self.pull(index, name).await?,
            _ => {
                let message = format!(
                    "Container image {name:?} already present on machine and can be accessed by the pod"
                );
                self.record(Some(index), "Normal", "Pulled", &message);
            }
        }
        let info: Value = found
            .info
            .get("info")
            .and_then(|json| serde_json::from_str(json).ok())
            .unwrap_or_default();
        if let Some(limitation) = info["limitation"].as_str() {
            self.record(Some(index), "Normal", "BuiltInImage", limitation);
        }
        self.slots[index].pull.is_done = true;
        let removed = || format!("image {name:?} was removed after the pull");
        found.image.ok_or_else(|| (Reason::ErrImagePull, removed()))
    }

    fn image_problem(&self, index: usize, event: &str, reason: Reason, message: String) -> Problem {
        if self.should_report(index, reason) {
            self.record(Some(index), "Warning", event, &message);
        }
        (reason, message)
    }

    async fn image_status(
        &self,
        index: usize,
        name: &str,
    ) -> Result<v1::ImageStatusResponse, Problem> {
        let request = v1::ImageStatusRequest {
            image: image_spec(name),
            verbose: true,
        };
        self.runtime()
            .call(method::IMAGE_STATUS, &request)
            .await
            .map_err(|error| {
                let message = format!("Failed to inspect image {name:?}: {}", cri::describe(error));
                self.image_problem(index, "InspectFailed", Reason::ImageInspectError, message)
            })
    }

    async fn pull(&mut self, index: usize, name: &str) -> Result<v1::ImageStatusResponse, Problem> {
        let state = &self.slots[index].pull;
        if let Some((time, error)) = &state.failure
            && time.elapsed() < state.delay
        {
            let message = format!("Back-off pulling image {name:?}");
            if self.should_report(index, Reason::ImagePullBackOff) {
                self.record(Some(index), "Normal", "BackOff", &message);
            }
            return Err((
                Reason::ImagePullBackOff,
                format!("{message}: ErrImagePull: {error}"),
            ));
        }
        let message = format!("Pulling image {name:?}");
        self.record(Some(index), "Normal", "Pulling", &message);
        let began = Instant::now();
        let pull = async {
            let request = v1::PullImageRequest {
                image: image_spec(name),
                auth: self.credentials(name).await,
            };
            self.runtime()
                .call(method::PULL_IMAGE, &request)
                .await
                .map_err(|error| match error.code() {
                    cri::Code::Unknown => error.message().to_owned(),
                    _ => cri::describe(error),
                })
        };
        if let Err(error) = self.unless_stopped(pull).await {
            let message = format!("Failed to pull image {name:?}: {error}");
            self.image_problem(index, "Failed", Reason::ErrImagePull, message);
            let state = &mut self.slots[index].pull;
            state.delay = backoff::next(state.delay);
            state.failure = Some((Instant::now(), error.clone()));
            return Err((Reason::ErrImagePull, error));
        }
        let took = go::duration(Duration::from_millis(began.elapsed().as_millis() as u64));
        let found = self.image_status(index, name).await?;
        let size = found.image.as_ref().map_or(0, |image| image.size);
        let message = format!(
            "Successfully pulled image {name:?} in {took} ({took} including waiting). Image size: {size} bytes."
        );
        self.record(Some(index), "Normal", "Pulled", &message);
        Ok(found)
    }

    /// The first credentials for an image's registry in the Pod's `imagePullSecrets`.
    async fn credentials(&self, image: &str) -> Option<v1::AuthConfig> {
        let (mut found, mut missing) = (None, Vec::new());
        for reference in object::list(&self.pod, "spec.imagePullSecrets") {
            let secret = self.context.referenced(&SECRETS, &self.pod, reference);
            match secret.await {
                Ok(secret) => {
                    found = found.or_else(|| {
                        registry_auth(entries(&secret, "data").get(".dockerconfigjson")?, image)
                    })
                }
                Err(_) => missing.push(text(reference, "name")),
            }
        }
        if !missing.is_empty() {
            let message = format!(
                "Unable to retrieve some image pull secrets ({}); attempting to pull the image may not succeed.",
                missing.join(", ")
            );
            self.record(None, "Warning", "FailedToRetrieveImagePullSecret", &message);
        }
        found
    }
}

/// The entry for an image's registry in a Docker `config.json`.
fn registry_auth(config: &[u8], image: &str) -> Option<v1::AuthConfig> {
    let registry = match image.split_once('/') {
        Some((host, _)) if host.contains(['.', ':']) || host == "localhost" => host,
        _ => "docker.io",
    };
    let config: Value = serde_json::from_slice(config).ok()?;
    let (_, entry) = object::map(&config, "auths")?.iter().find(|(url, _)| {
        let url = go::url::strip_scheme(url);
        url.replace("index.docker.io", "docker.io")
            .split('/')
            .next()
            == Some(registry)
    })?;
    let [username, password, auth] =
        ["username", "password", "auth"].map(|field| text(entry, field).to_owned());
    Some(v1::AuthConfig {
        username,
        password,
        auth,
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn credentials_go_only_to_their_registry() {
        let config = br#"{"auths": {"https://index.docker.io/v1/": {"auth": "hub"}, "r.test:5000": {"auth": "own"}}}"#;
        for (image, expected) in [
            ("nginx", "hub"),
            ("me/app", "hub"),
            ("r.test:5000/app", "own"),
            ("r.test/app", ""),
        ] {
            assert_eq!(
                super::registry_auth(config, image).unwrap_or_default().auth,
                expected,
                "{image}"
            );
        }
    }
}
