//! One test for each table of ordinary requests.

use super::{compare_tables, rows};
use crate::support::apiserver::Setup;

fn compare(table: &str) {
    compare_tables(
        &format!("requests/{table}"),
        &Setup::default(),
        &["common", table],
    );
}

#[test]
fn writes() {
    compare("writes");
}

#[test]
fn lists() {
    // Objects for the field selectors to find.
    let objects = "
POST ${NS} {metadata: {name: other}}
POST /apis/batch/v1/namespaces/other/jobs {metadata: {name: j}, spec: ${JOB}}
POST ${NS}/other/replicationcontrollers {metadata: {name: r}, spec: {template: {metadata: {labels: {a: b}}, spec: ${POD}}}}";
    super::compare("requests/lists", &Setup::default(), &|server| {
        rows::run(server, &(rows::read("common") + objects));
        rows::run(server, &(rows::read("common") + &rows::read("lists")))
    });
}

#[test]
fn patches() {
    compare("patches");
}

#[test]
fn apply() {
    compare("apply");
}

#[test]
fn tables() {
    compare("tables");
}

#[test]
fn discovery() {
    compare("discovery");
}
