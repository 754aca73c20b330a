//! Our API server must answer as kube-apiserver 1.37 does. [`rows`] describes the
//! tables of requests in `apiserver/*.rows`.

mod access;
mod cel;
mod custom;
mod hostile;
mod protobuf;
mod requests;
mod rows;
mod running;
mod validation;
mod watchers;

use testkit::Transcript;

use crate::support::apiserver::{Server, Setup};
use crate::support::side::Side;

/// Runs a scenario on a new server and compares it with `fixtures/apiserver/NAME.txt`.
#[track_caller]
pub(crate) fn compare(name: &str, setup: &Setup<'_>, scenario: &dyn Fn(&Server) -> Transcript) {
    let sides = [Side::Theirs, Side::Ours];
    testkit::built::compare(&format!("apiserver/{name}"), sides, |side| {
        scenario(&Server::start(side, setup))
    });
}

/// Like [`compare`], with the rows of these tables, in order, as the scenario.
#[track_caller]
pub(crate) fn compare_tables(name: &str, setup: &Setup<'_>, tables: &[&str]) {
    let text: String = tables.iter().map(|table| rows::read(table)).collect();
    compare(name, setup, &|server| rows::run(server, &text));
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
            // The reference sends a bookmark only if its cache has advanced since the watch began.
            while !running.iter().all(|row| row.is_finished()) {
                let row = "POST /api/v1/namespaces/default/secrets {metadata: {generateName: s}}";
                rows::run(server, row);
                std::thread::sleep(std::time::Duration::from_millis(500));
            }
            running
                .into_iter()
                .map(|row| row.join().expect("an answer"))
                .collect()
        })
    });
}
