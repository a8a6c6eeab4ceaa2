//! Keeps two living processes from sharing an address or a store. The one that came later is a *twin*, such as a staging
//! copy of a node, or a clone of its disk.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::adoption::copy_of;
use super::contacts::{Contact, Contacts};
use super::groups::Refusal;
use crate::env::Millis;
use crate::proto::controller::{Group, Heartbeat, Member, Twin};

/// For so long after a twin was last seen beside the member, it cannot take that member's address, in ms. A service
/// manager starts the twin again and again, and it must not get in while the member restarts.
pub(super) const HELD_BACK_MS: u64 = 300_000;
/// For so long after its last heartbeat, operators are told of a twin, in ms.
pub(super) const SHOWN_MS: u64 = 30_000;
/// The maximum number of twins that a controller remembers.
const TWINS_MAX: usize = 256;

/// A living member that has the store or the address of a starting broker.
pub(super) struct Rival<'a> {
    member: &'a Member,
    heartbeat: &'a Heartbeat,
}

impl<'a> Rival<'a> {
    /// The rival of the broker that sends `applicant`. A process that has lost its power is one until its heartbeats have
    /// timed out.
    pub(super) fn of(
        applicant: &Heartbeat,
        group: &'a Group,
        contacts: &'a Contacts,
        now: Millis,
    ) -> Option<Rival<'a>> {
        let own = &applicant.application.as_ref()?.member;
        let mut sharing = group.members.values().filter(|it| it.store == own.store || it.address == own.address);
        sharing.find_map(|member| {
            let Contact { heartbeat, .. } = contacts.process_of(&applicant.name, member.start, now)?;
            let is_same_process = heartbeat.start == applicant.start
                || (heartbeat.report.process, member.store, &member.address)
                    == (applicant.report.process, own.store, &own.address);
            (!is_same_process).then_some(Rival { member, heartbeat })
        })
    }

    pub(super) fn refusal(&self, own: &Member) -> Refusal {
        let address = &self.member.address;
        if *address != own.address {
            return copy_of(address);
        }
        crate::sometimes!("a second broker ran under a member's address");
        let from = self.heartbeat.from.map(|ip| format!(" on the machine {ip}")).unwrap_or_default();
        let copy = if self.member.store == own.store { ", and one store is a copy of the other" } else { "" };
        Refusal::Because(format!(
            "a member with the same address {address} runs{from}{copy}. Stop the one that does not belong to this \
             cluster, or give it an address and --peers of its own"
        ))
    }
}

/// The twins that were refused for having a member's address, by broker name, store and IP address.
#[derive(Default)]
pub(super) struct Twins(BTreeMap<(String, u64, Option<IpAddr>), Sighting>);

struct Sighting {
    address: String,
    /// When it last ran beside the member.
    beside: Millis,
    heard: Millis,
    /// Whether its store or its IP address tells it from the member's next start.
    is_distinct: bool,
}

fn key(heartbeat: &Heartbeat) -> (String, u64, Option<IpAddr>) {
    (heartbeat.name.clone(), heartbeat.store, heartbeat.from)
}

impl Twins {
    /// Notes a broker that still waits to be admitted. `rival` is one that has outlived the broker's start for long.
    pub(super) fn note(&mut self, applicant: &Heartbeat, rival: Option<Rival<'_>>, now: Millis) {
        let Some(application) = &applicant.application else { return };
        let address = &application.member.address;
        let key = key(applicant);
        match rival.filter(|rival| rival.member.address == *address) {
            Some(rival) if self.0.len() < TWINS_MAX || self.0.contains_key(&key) => {
                let is_distinct = self::key(rival.heartbeat) != key;
                self.0.insert(key, Sighting { address: address.clone(), beside: now, heard: now, is_distinct });
            }
            _ => self.0.get_mut(&key).into_iter().filter(|it| it.is_distinct).for_each(|it| it.heard = now),
        }
    }

    pub(super) fn sweep(&mut self, now: Millis) {
        self.0.retain(|_, sighting| now.since(sighting.beside) < HELD_BACK_MS);
    }

    /// Whether this broker has lately run beside a member of `group` whose address it still claims.
    pub(super) fn holds_back(&self, applicant: &Heartbeat, group: &Group) -> bool {
        let claimed = applicant.application.as_ref().map(|it| &it.member.address);
        let sighting = self.0.get(&key(applicant)).filter(|it| it.is_distinct && Some(&it.address) == claimed);
        sighting.is_some_and(|twin| group.members.values().any(|member| member.address == twin.address))
    }

    /// The twins of this broker name that operators are told of.
    pub(super) fn shown(&self, name: &str, now: Millis) -> Vec<Twin> {
        let recent = self.0.iter().filter(|((of, ..), it)| of == name && now.since(it.heard) < SHOWN_MS);
        recent.filter_map(|((_, _, from), it)| Some(Twin { address: it.address.clone(), from: (*from)? })).collect()
    }
}
