//! Fetches a member's `/metrics` over HTTP/1.1, on the same port as gRPC.

use net::http::{Body, Pool};

use super::Config;
use super::balancer::Balancer;

/// Fetches the page. The error message doesn't include the endpoint.
pub async fn fetch(config: &Config, endpoint: &str) -> Result<String, String> {
    let dialer = Balancer::dialer(config, endpoint).map_err(|exit| exit.to_string())?;
    let mut request = http::Request::new(Body::empty());
    *request.uri_mut() = http::Uri::from_static("/metrics");
    let response = Pool::new(dialer)
        .send(request)
        .await
        .map_err(|e| e.grpc())?;
    let status = response.status();
    let body = net::http::read(response.into_body(), usize::MAX).await;
    let body = body.map_err(|error| error.to_string())?;
    if !status.is_success() {
        return Err(format!("unexpected status {status}"));
    }
    Ok(String::from_utf8_lossy(&body).into_owned())
}

/// The value of the first line that begins with the metric's name.
pub fn value(page: &str, name: &str) -> Option<f64> {
    page.lines()
        .filter_map(|line| line.strip_prefix(name))
        .find_map(|rest| rest.trim().parse().ok())
}

#[cfg(test)]
mod tests {
    use super::value;

    #[test]
    fn finds_a_metric_by_name() {
        let page =
            "# TYPE process_resident_memory_bytes gauge\nprocess_resident_memory_bytes 5.3e+07\n";
        assert_eq!(value(page, "process_resident_memory_bytes"), Some(5.3e7));
        assert_eq!(value(page, "other"), None);
    }
}
