//! Our API server must answer as kube-apiserver 1.37 does. [`server`] starts either one, and
//! [`rows`] describes the tables of requests in `apiserver/*.rows`.

mod access;
mod custom;
mod hostile;
pub mod rows;
mod running;
pub mod server;
mod validation;
mod watchers;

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
    compare_tables(
        "requests",
        &Setup::default(),
        &["writes", "lists", "patches", "apply", "tables", "discovery"],
    );
}

#[test]
fn future_versions_and_timeouts_get_the_reference_answers() {
    let table = rows::read("waits");
    compare("waits", &Setup::default(), &|server| {
        std::thread::scope(|scope| {
            let rows = table.lines().filter(|line| !line.starts_with('#'));
            let running = Vec::from_iter(rows.map(|row| {
                scope.spawn(move || (row, rows::run(server, row).answer(row).to_owned()))
            }));
            running
                .into_iter()
                .map(|row| row.join().expect("an answer"))
                .collect()
        })
    });
}
