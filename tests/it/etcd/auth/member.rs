//! Members with users, and requests in their name.

use std::path::Path;

use serde_json::{Value, json};

use super::{post, token};
use crate::support::member::{FAST_BCRYPT, Member};
use crate::support::side::Side;

/// Starts a single member on `data`.
pub(crate) fn open(side: Side, data: &Path, ports: (u16, u16), flags: &[&str]) -> Member {
    Member::open_at(side, data, ports, &[&[FAST_BCRYPT], flags].concat())
}

/// Gateway requests as a user whose password is the same as the name; `""` is anonymous.
pub(crate) trait AsUser {
    fn settle(&self);
    /// Returns the status and the body.
    fn ask(&self, user: &str, path: &str, body: &Value) -> (u16, String);
    /// The request must succeed.
    fn done(&self, user: &str, path: &str, body: &Value);
}

impl AsUser for Member {
    /// Clears the buffer from which 3.5.16 may read an outdated user (see `NO_PERIODIC_COMMITS`). A
    /// hash forces a commit, and the second commit without a change to users drops the buffer.
    fn settle(&self) {
        for _ in 0..2 {
            self.done("root", "/v3/maintenance/hash", &json!({}));
        }
    }

    fn ask(&self, user: &str, path: &str, body: &Value) -> (u16, String) {
        let token = match user {
            "" => String::new(),
            user => token(self.client, user, user),
        };
        post(self.client, path, &token, &body.to_string()).expect("an answer")
    }

    fn done(&self, user: &str, path: &str, body: &Value) {
        let (status, answer) = self.ask(user, path, body);
        assert_eq!(status, 200, "{path} {body}: {answer}");
    }
}

pub(crate) fn set_up(member: &Member) {
    for user in ["root", "ann"] {
        member.done(
            "",
            "/v3/auth/user/add",
            &json!({ "name": user, "password": user }),
        );
    }
    member.done("", "/v3/auth/role/add", &json!({ "name": "r" }));
    // From a up to c.
    let permission = json!({ "key": "YQ==", "range_end": "Yw==", "permType": "READWRITE" });
    member.done(
        "",
        "/v3/auth/role/grant",
        &json!({ "name": "r", "perm": permission }),
    );
    member.done(
        "",
        "/v3/auth/user/grant",
        &json!({ "user": "ann", "role": "r" }),
    );
    member.done(
        "",
        "/v3/auth/user/grant",
        &json!({ "user": "root", "role": "root" }),
    );
    member.done("", "/v3/auth/enable", &json!({}));
}

/// Probes each user's permissions, and lists the users and roles.
pub(crate) fn probe_access(member: &Member) -> Vec<(u16, String)> {
    let key = |key: &str| json!({ "key": key });
    let rows = [
        (
            "ann",
            "/v3/kv/put",
            json!({ "key": "YQ==", "value": "MQ==" }),
        ),
        (
            "ann",
            "/v3/kv/put",
            json!({ "key": "eg==", "value": "MQ==" }),
        ),
        ("root", "/v3/kv/range", key("YQ==")),
        ("", "/v3/kv/range", key("YQ==")),
        ("root", "/v3/auth/user/list", json!({})),
        ("root", "/v3/auth/role/list", json!({})),
        ("root", "/v3/auth/user/get", json!({ "name": "ann" })),
        ("root", "/v3/auth/role/get", json!({ "role": "r" })),
        ("root", "/v3/auth/status", json!({})),
    ];
    let seen = rows.iter().map(|(user, path, body)| {
        let (status, answer) = member.ask(user, path, body);
        let mut answer: Value = serde_json::from_str(&answer).expect("JSON");
        for volatile in ["header", "kvs"] {
            answer.as_object_mut().expect("an object").remove(volatile);
        }
        (status, answer.to_string())
    });
    seen.collect()
}
