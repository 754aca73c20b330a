//! `--token-auth-file`: lines of `token,user,uid[,"group,…"]`, read once at startup.

use std::collections::HashMap;

use crate::user::User;

/// The users by token. `path` is for error messages.
pub(crate) fn parse(path: &str, source: &str) -> Result<HashMap<String, User>, String> {
    let mut users = HashMap::new();
    for (index, line) in source
        .lines()
        .enumerate()
        .filter(|(_, line)| !line.is_empty())
    {
        let mut quoted = false;
        let fields = line.split(|c| {
            quoted ^= c == '"';
            c == ',' && !quoted
        });
        let fields: Vec<String> = fields
            .map(|field| field.trim_matches('"').to_owned())
            .collect();
        if quoted {
            return Err(format!(
                "parse error on line {}, column {}: extraneous or missing \" in quoted-field",
                index + 1,
                line.len() + 2
            ));
        }
        let [token, name, uid, rest @ ..] = fields.as_slice() else {
            return Err(format!(
                "token file '{path}' must have at least 3 columns (token, user name, user uid), found {}",
                fields.len()
            ));
        };
        let groups = rest.iter().take(1).flat_map(|groups| groups.split(','));
        let user = User {
            name: name.clone(),
            uid: uid.clone(),
            groups: groups.map(str::to_owned).collect(),
            ..User::default()
        };
        if !token.is_empty() {
            users.insert(token.clone(), user);
        }
    }
    Ok(users)
}
