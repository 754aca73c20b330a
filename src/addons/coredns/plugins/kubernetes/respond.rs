//! Turns what a name stands for into records.

use std::sync::atomic::Ordering;
use std::time::Duration;

use simple_dns::RCODE;

use super::Cluster;
use super::lookup::{Found, Target};
use crate::chain::{Next, Pending, Plugin, Request};
use crate::message::Message;
use crate::name;
use crate::record::{A, AAAA, AXFR, CNAME, IXFR, NS, PTR, Record, SOA, SRV, TXT};

/// The version of the specification, and its TTL.
const SCHEMA: (&str, u32) = ("1.1.0", 28800);

impl Plugin for Cluster {
    fn serve<'a>(&'a self, request: &'a Request, next: Next<'a>) -> Pending<'a> {
        let (name, query) = (request.name(), &request.query);
        let Some(zone) = name::closest_zone(&name, &self.zones) else {
            return next.serve(request);
        };
        // The response keeps the case of the question.
        let zone = &query.name[name.len() - zone.len()..];
        Box::pin(async move {
            if matches!(query.kind, AXFR | IXFR) {
                return Err(RCODE::Refused.into());
            }
            let mut reply = query.answer(Vec::new());
            match self.fill(&mut reply, zone) {
                Some(()) if query.kind != CNAME => {
                    self.follow_aliases(&mut reply, zone, request, next).await
                }
                Some(()) => {}
                None if name::closest_zone(&name, &self.fallthrough).is_some() => {
                    return next.serve(request).await;
                }
                None if self.syncs_within(Duration::ZERO).await => reply.rcode = RCODE::NameError,
                None => reply.rcode = RCODE::ServerFailure,
            }
            if reply.answers.is_empty() {
                reply.authority.extend(self.soa(zone));
            }
            Ok(reply)
        })
    }
}

fn add(section: &mut Vec<Record>, record: Option<Record>) {
    let record = record.filter(|record| !section.contains(record));
    section.extend(record);
}

impl Cluster {
    fn soa(&self, zone: &str) -> Option<Record> {
        let (server, mailbox) = (name::join("ns.dns", zone), name::join("hostmaster", zone));
        let serial = self.serial.load(Ordering::Relaxed);
        Record::new(
            zone,
            self.ttl.min(300),
            SOA,
            &format!("{server} {mailbox} {serial} 7200 1800 86400 {}", self.ttl),
        )
    }

    /// Adds the records for the reply's question. `None` if its name doesn't exist.
    fn fill(&self, reply: &mut Message, zone: &str) -> Option<()> {
        let (owner, name) = (reply.name.clone(), reply.name.to_ascii_lowercase());
        let relative = name[..name.len() - zone.len()].trim_end_matches('.');
        match (reply.kind, relative, name::from_reverse(&name)) {
            (SOA, "", _) => reply.answers.extend(self.soa(zone)),
            (SOA, ..) => {}
            (NS, "", _) => {
                for target in self.name_servers() {
                    self.add_with_address(reply, "", &target, zone);
                }
            }
            (TXT, "dns-version", _) => reply
                .answers
                .extend(Record::new(&owner, SCHEMA.1, TXT, SCHEMA.0)),
            (PTR, _, Some(address)) => {
                for target in self.find_by_address(address) {
                    add(
                        &mut reply.answers,
                        Record::new(
                            &owner,
                            self.ttl,
                            PTR,
                            &name::join(&target.host, &self.primary_zone),
                        ),
                    );
                }
                reply.answers.first()?;
            }
            (kind, ..) => match (kind, self.find(relative)?) {
                (A | AAAA | CNAME, Found::Alias(alias)) => reply
                    .answers
                    .extend(Record::new(&owner, self.ttl, CNAME, &alias)),
                (A | AAAA, Found::Targets(targets)) => {
                    for target in targets
                        .iter()
                        .filter(|target| target.address.is_ipv4() == (kind == A))
                    {
                        add(
                            &mut reply.answers,
                            Some(Record::address(&owner, self.ttl, target.address)),
                        );
                    }
                }
                (SRV, Found::Targets(targets)) => {
                    for target in &targets {
                        if let Some(port) = target.port {
                            let weight = (100 / targets.len()).max(1);
                            self.add_with_address(
                                reply,
                                &format!("0 {weight} {port}"),
                                target,
                                zone,
                            );
                        }
                    }
                }
                (TXT, Found::Targets(targets)) if targets.is_empty() => return None,
                _ => {}
            },
        }
        Some(())
    }

    /// Adds an answer whose data is `fields` and the target's name, and that name's address.
    fn add_with_address(&self, reply: &mut Message, fields: &str, target: &Target, zone: &str) {
        let host = name::join(&target.host, zone);
        add(
            &mut reply.answers,
            Record::new(
                &reply.name,
                self.ttl,
                reply.kind,
                &format!("{fields} {host}"),
            ),
        );
        add(
            &mut reply.additional,
            Some(Record::address(&host, self.ttl, target.address)),
        );
    }

    /// Appends what an ExternalName leads to. One that leads nowhere within the zone is removed.
    async fn follow_aliases(
        &self,
        reply: &mut Message,
        zone: &str,
        request: &Request,
        next: Next<'_>,
    ) {
        let mut request = request.clone();
        while let Some(alias) = reply.answers.last().filter(|record| record.kind() == CNAME) {
            match request.for_alias(&alias.text()) {
                Some(target) => request = target,
                None => return reply.answers.clear(),
            }
            if !name::is_in_zone(&request.name(), &name::normalize(zone)) {
                return reply
                    .answers
                    .extend(next.server.answer(&request).await.answers);
            }
            let mut step = request.query.answer(Vec::new());
            self.fill(&mut step, zone);
            if step.answers.is_empty() {
                return reply.answers.clear();
            }
            reply.answers.append(&mut step.answers);
        }
    }
}
