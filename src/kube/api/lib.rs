//! Kubernetes objects without IO: the table of kinds, selectors, patches,
//! defaults, table columns, schemas, JSONPath, request building.
//!
//! An object is a [`serde_json::Value`] whose maps are sorted by key.

#![forbid(unsafe_code)]

pub mod addresses;
pub mod apply;
pub mod autoscaling;
pub mod cron;
pub mod csr;
pub mod defaults;
mod events;
pub mod flags;
pub mod ignored;
pub mod image;
pub mod jsonpath;
pub mod kubeconfig;
pub mod names;
pub mod object;
pub mod openapi;
pub mod patch;
pub mod pattern;
pub mod placement;
pub mod pod_resources;
pub mod protobuf;
pub mod quantity;
pub mod quota;
pub mod rbac;
pub mod request;
pub mod resources;
pub mod schema;
pub mod security_profile;
pub mod selector;
pub mod storage;
mod strategy;
pub mod struct_order;
pub mod table;
pub mod tags;
pub mod time;
pub mod version;
pub mod volumes;
