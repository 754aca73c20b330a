//! The credentials of a controller: short-lived tokens of a service account in `kube-system`.

use std::time::Duration;

use kube_api::object::text;
use kube_api::resources::SERVICE_ACCOUNTS;
use serde_json::json;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::Client;
use crate::Result;

/// Tokens last an hour.
const RENEW_AFTER: Duration = Duration::from_secs(48 * 60);

pub(super) struct Account {
    /// May create the account and its tokens.
    issuer: Client,
    name: &'static str,
    token: Mutex<Option<(Instant, String)>>,
}

impl Account {
    pub(super) fn new(issuer: Client, name: &'static str) -> Self {
        Self {
            issuer,
            name,
            token: Mutex::default(),
        }
    }

    /// The value of the `Authorization` header.
    pub(super) async fn authorization(&self) -> Result<String> {
        let mut token = self.token.lock().await;
        if let Some((issued, header)) = &*token
            && issued.elapsed() < RENEW_AFTER
        {
            return Ok(header.clone());
        }
        let request = json!({"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest"});
        let path = SERVICE_ACCOUNTS.path("kube-system", self.name) + "/token";
        let answer = match self.issuer.post_path(&path, &request).await {
            Err(error) if error.is_not_found() => {
                self.issuer.ensure_service_account(self.name).await?;
                self.issuer.post_path(&path, &request).await?
            }
            answer => answer?,
        };
        let header = format!("Bearer {}", text(&answer, "status.token"));
        *token = Some((Instant::now(), header.clone()));
        Ok(header)
    }

    /// Drops a token that the server has refused.
    pub(super) async fn forget(&self) {
        *self.token.lock().await = None;
    }
}

impl Client {
    /// Creates a service account in `kube-system`, unless it exists.
    pub async fn ensure_service_account(&self, name: &str) -> Result<()> {
        match self
            .create(
                &SERVICE_ACCOUNTS,
                "kube-system",
                json!({"metadata": {"name": name}}),
            )
            .await
        {
            Err(error) if !error.is_conflict() => Err(error),
            _ => Ok(()),
        }
    }
}
