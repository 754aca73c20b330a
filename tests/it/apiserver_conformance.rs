//! Our API server must answer as kube-apiserver 1.37 does. [`server`] starts either one, and
//! [`rows`] describes the tables of requests in `apiserver_conformance/*.rows`.

pub mod rows;
pub mod server;

use server::{Server, Setup, Side};
use testkit::Transcript;

/// Runs a scenario on a new server and compares it with `fixtures/apiserver/NAME.txt`.
#[track_caller]
pub fn compare(name: &str, setup: &Setup<'_>, scenario: &dyn Fn(&Server) -> Transcript) {
    let sides = [Side::Theirs, Side::Ours];
    testkit::built::compare(&format!("apiserver/{name}"), sides, |side| {
        scenario(&Server::start(side, setup))
    });
}

/// Like [`compare`], with the rows of these tables, in order, as the scenario.
#[track_caller]
pub fn compare_tables(name: &str, setup: &Setup<'_>, tables: &[&str]) {
    let text: String = tables.iter().map(|table| rows::read(table)).collect();
    compare(name, setup, &|server| rows::run(server, &text));
}

#[test]
fn requests_get_the_reference_answers() {
    compare_tables("requests", &Setup::default(), &["writes"]);
}
