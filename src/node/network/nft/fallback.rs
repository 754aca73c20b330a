//! Rewrites a table for kernels without `nft_numgen` or `nft_fib`, such as LinuxKit's.

use std::net::Ipv4Addr;

use ipnet::Ipv4Net;

use super::{Rule, Statement, Table};

/// Replaces each rule that needs one of those modules with several that don't. `local` has the
/// machine's addresses, so the result must be renewed when they change.
pub(super) fn rewrite(table: &mut Table, local: &[Ipv4Addr]) {
    for chain in &mut table.chains {
        let rules = chain.rules.iter().flat_map(|rule| expand(rule, local));
        chain.rules = rules.collect();
    }
}

fn expand(rule: &Rule, local: &[Ipv4Addr]) -> Vec<Rule> {
    let mut rules = vec![Vec::new()];
    for statement in &rule.statements {
        let ends = alternatives(statement, local);
        rules = rules
            .iter()
            .flat_map(|start| ends.iter().map(|end| [&start[..], end].concat()))
            .collect();
    }
    let commented = |statements| Rule {
        statements,
        comment: rule.comment.clone(),
    };
    rules.into_iter().map(commented).collect()
}

/// What stands in the place of a statement, in each of the new rules.
fn alternatives(statement: &Statement, local: &[Ipv4Addr]) -> Vec<Vec<Statement>> {
    match statement {
        Statement::IsLocal(field) => {
            let range =
                |ip: &Ipv4Addr| Ipv4Net::new_assert(*ip, if ip.is_loopback() { 8 } else { 32 });
            let matches = |ip| vec![Statement::InCidr(*field, range(ip).trunc())];
            local.iter().map(matches).collect()
        }
        Statement::RandomVerdict(all) => choose(all.iter().cloned().map(Statement::Verdict)),
        Statement::Dnat(all) => choose(all.iter().map(|one| Statement::Dnat(vec![*one]))),
        other => vec![vec![other.clone()]],
    }
}

/// Gives each action an equal share of the packets that reach it, as kube-proxy does with iptables.
fn choose(actions: impl ExactSizeIterator<Item = Statement>) -> Vec<Vec<Statement>> {
    let remaining = (1..=actions.len() as u32).rev();
    let rule = |(remaining, action)| match remaining {
        1 => vec![action],
        _ => vec![Statement::RandomBelow(u32::MAX / remaining), action],
    };
    remaining.zip(actions).map(rule).collect()
}

#[cfg(test)]
mod tests {
    use super::{super::*, *};

    #[test]
    fn each_target_and_each_local_address_gets_a_rule() {
        use Statement::{Dnat, New, RandomBelow, Reject};
        let [a, b, c] =
            [1, 2, 3].map(|port| std::net::SocketAddrV4::new(Ipv4Addr::BROADCAST, port));
        let from = |range| Statement::InCidr(Field::Source, parse_cidr(range).unwrap());
        for (statements, expected) in [
            (vec![New, Dnat(vec![a])], vec![vec![New, Dnat(vec![a])]]),
            (
                vec![New, Dnat(vec![a, b, c])],
                vec![
                    vec![New, RandomBelow(0x5555_5555), Dnat(vec![a])],
                    vec![New, RandomBelow(0x7fff_ffff), Dnat(vec![b])],
                    vec![New, Dnat(vec![c])],
                ],
            ),
            (
                vec![Statement::IsLocal(Field::Source), Reject],
                vec![
                    vec![from("127.0.0.0/8"), Reject],
                    vec![from("10.0.0.1/32"), Reject],
                ],
            ),
        ] {
            let rule = Rule {
                statements,
                comment: String::new(),
            };
            let rules = expand(&rule, &[Ipv4Addr::LOCALHOST, Ipv4Addr::new(10, 0, 0, 1)]);
            assert!(rules.iter().map(|rule| &rule.statements).eq(&expected));
        }
    }
}
