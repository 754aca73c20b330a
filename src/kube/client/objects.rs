//! Requests by kind, namespace and name. An empty namespace means all namespaces, or a
//! cluster-scoped kind. An empty subresource (`sub`) means the object itself.

use kube_api::object;
use kube_api::resources::{Registry, Resource, discovery};
use serde_json::{Value, json};

use crate::{Client, Result};

fn path(resource: &Resource, namespace: &str, name: &str, sub: &str) -> String {
    let path = resource.path(namespace, name);
    if sub.is_empty() {
        path
    } else {
        format!("{path}/{sub}")
    }
}

impl Client {
    /// The kinds of the APIs that answer, and the `GROUP/VERSION` and error of each other one.
    pub async fn discover_available(&self) -> Result<(Registry, Vec<(String, crate::Error)>)> {
        let (mut registry, mut failures) = (Registry::default(), Vec::new());
        discovery::read_resource_list(&mut registry, "v1", &self.get_path("/api/v1").await?);
        for group in object::list(&self.get_path("/apis").await?, "groups") {
            for version in object::list(group, "versions") {
                let version = object::text(version, "groupVersion");
                match self.get_path(&format!("/apis/{version}")).await {
                    Ok(list) => discovery::read_resource_list(&mut registry, version, &list),
                    Err(error) => failures.push((version.to_owned(), error)),
                }
            }
        }
        Ok((registry, failures))
    }

    /// Reads an object.
    pub async fn get(&self, resource: &Resource, namespace: &str, name: &str) -> Result<Value> {
        self.get_path(&resource.path(namespace, name)).await
    }

    /// Lists objects. `query` is a query string without the `?`, and may be empty.
    pub async fn list(&self, resource: &Resource, namespace: &str, query: &str) -> Result<Value> {
        let path = format!("{}?{query}", resource.path(namespace, ""));
        self.get_path(path.trim_end_matches('?')).await
    }

    /// Creates an object, filling in `apiVersion` and `kind`.
    pub async fn create(
        &self,
        resource: &Resource,
        namespace: &str,
        object: Value,
    ) -> Result<Value> {
        let object = resource.with_type_meta(&object);
        self.post_path(&resource.path(namespace, ""), &object).await
    }

    /// Posts to a subresource.
    pub async fn post(
        &self,
        resource: &Resource,
        namespace: &str,
        name: &str,
        sub: &str,
        body: &Value,
    ) -> Result<Value> {
        self.post_path(&path(resource, namespace, name, sub), body)
            .await
    }

    /// Replaces an object or one of its subresources.
    pub async fn update(&self, resource: &Resource, object: &Value, sub: &str) -> Result<Value> {
        let (namespace, name) = (object::namespace(object), object::name(object));
        self.put_path(&path(resource, namespace, name, sub), object)
            .await
    }

    /// Applies a JSON merge patch to an object or one of its subresources.
    pub async fn patch(
        &self,
        resource: &Resource,
        namespace: &str,
        name: &str,
        sub: &str,
        patch: &Value,
    ) -> Result<Value> {
        let path = path(resource, namespace, name, sub);
        self.patch_path(&path, patch).await
    }

    /// Deletes an object. `uid` is a precondition and `policy` the propagation policy; either
    /// is left out if empty.
    pub async fn delete(
        &self,
        resource: &Resource,
        namespace: &str,
        name: &str,
        uid: &str,
        policy: &str,
    ) -> Result<()> {
        let mut options = json!({"kind": "DeleteOptions", "apiVersion": "v1"});
        if !uid.is_empty() {
            options["preconditions"] = json!({ "uid": uid });
        }
        if !policy.is_empty() {
            options["propagationPolicy"] = json!(policy);
        }
        let path = resource.path(namespace, name);
        self.delete_path(&path, &options).await.map(drop)
    }

    /// Deletes all objects of a kind in a namespace.
    pub async fn delete_all(&self, resource: &Resource, namespace: &str) -> Result<()> {
        self.delete(resource, namespace, "", "", "Background").await
    }
}
