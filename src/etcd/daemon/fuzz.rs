//! A fuzz target, under the same rules as those in `etcd/server/fuzz`.

/// Parses the body of a request to the JSON gateway. Returns whether any route accepts it.
pub fn gateway(input: &[u8]) -> bool {
    !crate::http::gateway::parse_for_all_routes(&String::from_utf8_lossy(input)).is_empty()
}

#[cfg(test)]
mod tests {
    #[test]
    fn gateway() {
        testkit::fuzz::run("gateway", super::gateway, 2000);
    }
}
