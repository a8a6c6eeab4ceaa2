//! Keeps the last heartbeat of each broker process, so that a controller knows which brokers are alive.

use std::collections::BTreeMap;

use crate::env::Millis;
use crate::maps::CollectMap;
use crate::proto::controller::{Application, FORMER_GROUPS_MAX, Group, Heartbeat, Report};

/// The maximum number of broker processes whose heartbeats are kept.
pub(super) const CONTACTS_MAX: usize = 10_000;
/// The longest name or address, in bytes.
pub(super) const TEXT_MAX: usize = 300;
/// The maximum size, in bytes, of the epoch history (the text of the broker's epoch file) in a heartbeat.
pub(super) const EPOCHS_TEXT_MAX: usize = 64 << 10;
/// The maximum number of broker ids that a starting broker may report as the members that it remembers of its replica
/// group.
pub(super) const EXPECTED_MAX: usize = 1_000;
/// Member ids must be below this limit, as the replication handshake requires.
const ID_LIMIT: u64 = 1 << 32;

/// The last heartbeat of one incarnation of a broker. Each time a broker opens its store, it begins a new incarnation
/// with a random *start* number.
pub(super) struct Contact {
    pub heartbeat: Heartbeat,
    /// When the first heartbeat of this broker start arrived.
    pub since: Millis,
    /// The start that the same process had before it opened its store again.
    earlier: Option<u64>,
    last_heartbeat: Millis,
    /// When the last heartbeat arrived that no other controller had passed on.
    last_direct: Option<Millis>,
    connection: u64,
    closed: bool,
}

/// The last heartbeat of each broker process. The controller uses them to decide which brokers are alive.
pub(super) struct Contacts {
    timeout_ms: u64,
    /// The contacts, by broker name and then by the number that identifies the broker's start.
    all: BTreeMap<String, BTreeMap<u64, Contact>>,
    count: usize,
}

impl Contacts {
    pub(super) fn new(timeout_ms: u64) -> Contacts {
        Contacts { timeout_ms, all: BTreeMap::new(), count: 0 }
    }

    pub(super) fn on_heartbeat(&mut self, connection: u64, heartbeat: &Heartbeat, now: Millis) -> Result<(), String> {
        check(heartbeat)?;
        let known = self.get(&heartbeat.name, heartbeat.start).map(|known| (known.since, known.earlier));
        if known.is_none() {
            if self.count >= CONTACTS_MAX {
                return Err(format!("this controller is at its limit of {CONTACTS_MAX} brokers"));
            }
            self.count += 1;
        }
        let of_name = self.all.entry(heartbeat.name.clone()).or_default();
        let (since, earlier) = known.unwrap_or_else(|| {
            (now, of_name.values().find(|it| it.connection == connection && !it.closed).map(|it| it.heartbeat.start))
        });
        let last_direct =
            if heartbeat.is_relayed { of_name.get(&heartbeat.start).and_then(|it| it.last_direct) } else { Some(now) };
        let contact = Contact {
            heartbeat: heartbeat.clone(),
            since,
            earlier,
            last_heartbeat: now,
            last_direct,
            connection,
            closed: false,
        };
        // A broker that reopens its store keeps its connection but gets a new start number, so its earlier start has
        // ended.
        of_name.values_mut().filter(|it| it.connection == connection).for_each(|earlier| earlier.closed = true);
        of_name.insert(heartbeat.start, contact);
        Ok(())
    }

    pub(super) fn on_closed(&mut self, connection: u64) {
        let contacts = self.all.values_mut().flat_map(BTreeMap::values_mut);
        contacts.filter(|contact| contact.connection == connection).for_each(|contact| contact.closed = true);
    }

    /// Removes the brokers whose last heartbeat is older than the timeout.
    pub(super) fn sweep(&mut self, now: Millis) {
        self.all.retain(|_, of_name| {
            of_name.retain(|_, contact| now.since(contact.last_heartbeat) < self.timeout_ms);
            !of_name.is_empty()
        });
        self.count = self.all.values().map(BTreeMap::len).sum();
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.all.keys().map(String::as_str)
    }

    pub(super) fn get(&self, name: &str, start: u64) -> Option<&Contact> {
        self.all.get(name)?.get(&start)
    }

    fn lives(&self, contact: &Contact, now: Millis) -> bool {
        !contact.closed && now.since(contact.last_heartbeat) < self.timeout_ms
    }

    /// Returns the heartbeat reports of the group's live members, by member id. A member is live if heartbeats arrive
    /// from the incarnation (run since opening its store) that the group lists for it. Relayed heartbeats do not count:
    /// as the master, such a member would be missing from the routes of this controller's NameServer.
    pub(super) fn living(&self, name: &str, group: &Group, now: Millis) -> BTreeMap<u64, &Report> {
        let is_direct = |it: &&Contact| it.last_direct.is_some_and(|at| now.since(at) < self.timeout_ms);
        let contact = |start| self.get(name, start).filter(|it| self.lives(it, now)).filter(is_direct);
        let report = |start| contact(start).map(|it| &it.heartbeat.report);
        group.members.iter().filter_map(|(id, member)| Some((*id, report(member.start)?))).collect_map()
    }

    /// Whether, among the live incarnations of one broker, the one numbered `start` has sent the latest heartbeat. The
    /// check is needed because an earlier incarnation that lost power still looks alive until the timeout.
    pub(super) fn is_latest_start(&self, name: &str, start: u64, now: Millis) -> bool {
        let Some(own) = self.get(name, start) else { return false };
        let mut of_store = self.all[name].values().filter(|it| it.heartbeat.store == own.heartbeat.store);
        of_store.all(|it| it.last_heartbeat <= own.last_heartbeat || !self.lives(it, now))
    }

    /// The living process that runs as `start`, or did until it opened its store again.
    pub(super) fn process_of(&self, name: &str, start: u64, now: Millis) -> Option<&Contact> {
        self.living_of(name, now).find(|it| it.heartbeat.start == start || it.earlier == Some(start))
    }

    pub(super) fn living_of(&self, name: &str, now: Millis) -> impl Iterator<Item = &Contact> {
        self.all.get(name).into_iter().flat_map(BTreeMap::values).filter(move |it| self.lives(it, now))
    }

    /// Returns the address of a broker of this name that is still opening an existing store, if there is one.
    pub(super) fn opening(&self, name: &str, now: Millis) -> Option<&str> {
        self.living_of(name, now).find_map(|it| it.heartbeat.opening.as_deref())
    }

    /// Returns the address of a broker of this name that has a log, and whose start `group` does not list yet.
    pub(super) fn arriving(&self, name: &str, group: &Group, now: Millis) -> Option<&str> {
        let is_listed = |start: u64| group.members.values().any(|member| member.start == start);
        let unlisted = self.living_of(name, now).map(|it| &it.heartbeat).filter(|it| !is_listed(it.start));
        let mut with_log = unlisted.filter(|it| it.report.end > 0).filter_map(|it| it.application.as_ref());
        self.opening(name, now).or_else(|| with_log.next().map(|it| it.member.address.as_str()))
    }

    /// Returns the applications of live brokers that wait to be admitted to the group, oldest first, each with the time
    /// of the broker's first heartbeat.
    pub(super) fn applicants(&self, name: &str, now: Millis) -> Vec<(&Application, Millis)> {
        let living = self.living_of(name, now);
        let mut all: Vec<_> = living.filter_map(|it| Some((it.heartbeat.application.as_ref()?, it.since))).collect();
        all.sort_by_key(|(_, since)| *since);
        all
    }
}

fn check(heartbeat: &Heartbeat) -> Result<(), String> {
    let is_text = |text: &str| (1..=TEXT_MAX).contains(&text.len()) && !text.contains(char::is_control);
    let fits = |Application { cluster, member, id, past, .. }: &Application| {
        [cluster, &member.address, &member.ha_address].into_iter().all(|text| is_text(text))
            && (member.store, member.start) == (heartbeat.store, heartbeat.start)
            && id.is_none_or(|id| (1..ID_LIMIT).contains(&id))
            && past.expected.len() <= EXPECTED_MAX
            && past.expected.iter().all(|id| *id < ID_LIMIT)
            && past.version < 1 << 53
            && past.recovery.as_ref().is_none_or(|recovery| recovery.former_groups.len() <= FORMER_GROUPS_MAX)
    };
    let is_valid = is_text(&heartbeat.name)
        && heartbeat.opening.as_deref().is_none_or(is_text)
        && heartbeat.former_groups.len() <= FORMER_GROUPS_MAX
        && heartbeat.report.epochs.as_ref().is_none_or(|epochs| epochs.len() <= EPOCHS_TEXT_MAX)
        && heartbeat.application.as_ref().is_none_or(fits);
    is_valid.then_some(()).ok_or_else(|| "a field of the heartbeat is missing or out of range".to_owned())
}
