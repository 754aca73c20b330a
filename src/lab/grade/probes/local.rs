//! HTTP requests from a node's own network, which reach its loopback addresses.

use bytes::Bytes;
use http::Method;
use kube_client::Config;
use net::Address;
use serde_json::Value;

use super::connect::resolve;
use crate::{live::api, node::Node, probe::Result, verdict::Outcome};

/// Gets `path`, or posts a `review` to it. The inner error is why the server didn't serve the request.
///
/// # Errors
/// The node is down, or can't be entered.
pub(crate) fn request(
    node: &Node<'_>,
    mut config: Config,
    path: &str,
    review: Option<&Value>,
) -> Result<std::result::Result<Bytes, String>> {
    let unusable = |error| Outcome::sandbox_error(node.name, &error);
    let network = node.sandbox.node_network(node.name).map_err(unusable)?;
    if let Address::Tcp(address) = &mut config.dialer.address
        && let Some((host, port)) = address.rsplit_once(':')
        && let Some(known) = resolve::look_up_in_hosts(&network.hosts, host)
    {
        *address = format!("{known}:{port}");
    }
    let send = || {
        let (method, body) = match review {
            Some(review) => (Method::POST, review.to_string().into()),
            None => (Method::GET, Bytes::new()),
        };
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        Ok(runtime.block_on(api::send("the server", &config, method, path, body)))
    };
    let answer = network.run(&send).map_err(unusable)?;
    Ok(
        match answer.map_err(|error| Outcome::io_error(node.name, &error))? {
            Ok((status, body)) if status.is_success() => Ok(body),
            Ok((status, _)) => Err(format!("the server answered {status}")),
            Err(reason) => Err(reason),
        },
    )
}
