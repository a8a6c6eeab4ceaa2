//! Finds configuration drift: compares each slave with its master, and each master with the first of its cluster. This
//! file fetches the data, and [`compare`] compares it.
//!
//! Tables are read only where their digests are not equal, and of consumer groups only one page.

use std::collections::BTreeMap;

use futures::future::join;
use futures::stream::{self, StreamExt};

use super::compare::{self, INNER_CREDENTIALS, Settings, Side, Table};
use super::findings::State;
use super::{HealthCheck, PROBES_MAX, drift, unsynced};
use crate::admin::Cluster;
use crate::admin::brokers::Broker;
use crate::admin::text::{Sentence, Value, sentence, words};
use crate::admin::topics::Kinds;
use crate::broker::admin::digests;
use crate::broker::admin::health::{FENCED, FLUSH_DISK_TYPE};
use crate::config::{promises, properties};
use crate::maps::CollectMap;
use crate::proto::body::BrokerData;
use crate::proto::body::permission::is_writable;

/// The most bytes of a broker's consumer group table that are read: about 1,200 groups.
const GROUPS_BYTES: usize = 512 << 10;

/// A broker whose settings have been fetched.
struct Known<'a> {
    broker: &'a Broker,
    settings: Settings,
}

/// A table that brokers should agree on.
#[derive(Clone, Copy)]
enum Subject {
    Users,
    Groups,
    Topics,
}

/// How one broker's table compares with the first broker's.
struct Compared {
    /// The broker's index in `others`.
    at: usize,
    differing: Option<Value>,
    /// The tolerated differences, from [`compare::variations`].
    varying: Option<Value>,
}

/// One warning for each broker and subject that differs.
///
/// Health warns if a slave differs from its master in settings, users or rights. Addresses, paths and roles are not
/// compared.
///
/// Health warns if the masters of a cluster differ in users, secrets, rights, topics, consumer groups, or a setting
/// that a promise depends on. A topic's numbers of queues may differ.
pub async fn find(cluster: &Cluster, all: &[Broker]) -> Vec<HealthCheck> {
    // Compare only metaq's brokers, which alone report whether they are fenced. Apache's have other keys and defaults.
    let comparable: Vec<&Broker> = all.iter().filter(|broker| broker.text(FENCED).is_some()).collect();
    if comparable.len() < 2 {
        return Vec::new();
    }
    let asked = stream::iter(comparable).map(|broker| Known::ask(cluster, broker)).buffered(PROBES_MAX);
    let mut known: Vec<Known<'_>> = asked.collect::<Vec<_>>().await.into_iter().flatten().collect();
    // An old default needs the upgrade and no command, and has a row of its own.
    for it in known.iter_mut().filter(|it| unsynced::awaits_upgrade(it.broker, all)) {
        it.settings.retain(|key, value| key != FLUSH_DISK_TYPE || value != unsynced::ASYNC_FLUSH);
    }

    let mut rows = Vec::new();
    let mut clusters = BTreeMap::<&str, Vec<&Known<'_>>>::new();
    for master in known.iter().filter(|it| it.broker.id == 0) {
        let slaves: Vec<_> =
            known.iter().filter(|it| it.broker.name == master.broker.name && it.broker.id != 0).collect();
        rows.extend(of_slaves(cluster, master, &slaves).await);
        clusters.entry(&master.broker.cluster).or_default().push(master);
    }
    for masters in clusters.values_mut() {
        // Do not use a drained master as the reference: two masters can differ although each agrees with a drained one.
        masters.sort_by_key(|master| master.is_drained());
        rows.extend(of_masters(cluster, masters[0], &masters[1..]).await);
    }
    rows
}

/// Lists the users that differ between the two brokers at these addresses, for a warning.
pub async fn differing_users(cluster: &Cluster, [one, other]: [&str; 2]) -> Option<String> {
    let (ours, theirs) = join(users_at(cluster, one), users_at(cluster, other)).await;
    let found = compare::tables([
        Side { label: &Value::from(one), digest: None, table: ours.as_ref() },
        Side { label: &Value::from(other), digest: None, table: theirs.as_ref() },
    ]);
    found.map(|users| users.to_string())
}

async fn of_slaves(cluster: &Cluster, master: &Known<'_>, slaves: &[&Known<'_>]) -> Vec<HealthCheck> {
    let name = &master.broker.name;
    let row = |slave: &Known<'_>, what: Sentence| {
        HealthCheck::new("replicas", Some(name), &slave.broker.address, (State::Warning, what))
    };
    let mut rows = Vec::new();
    for slave in slaves {
        let set = words!("`metaq cluster config set {} --slaves KEY=VALUE`", name);
        for (keys, step) in master.drift(slave, compare::is_group_key, &set) {
            rows.push(row(slave, sentence!("settings differ between the master and this slave: {0}; {1}", keys, step)));
        }
    }
    for (at, users) in Subject::Users.differences(cluster, master, slaves).await {
        let slave = slaves[at];
        let step = if slave.is_on("aclEnable") {
            sentence!("give both the same plain_acl.yml")
        } else if slave.has_inner_credentials() {
            sentence!("the slave's log says why it does not copy them")
        } else {
            sentence!(
                "without inner credentials a slave does not catch up: stop the member that is behind, and \
                 give it the other's config/access.json"
            )
        };
        rows.push(row(
            slave,
            sentence!("users or rights differ between the master and this slave: {0}; {1}", users, step),
        ));
    }
    rows
}

async fn of_masters(cluster: &Cluster, first: &Known<'_>, others: &[&Known<'_>]) -> Vec<HealthCheck> {
    let row = |other: &Known<'_>, subject: Sentence, found: Value, step: Sentence| {
        let what = sentence!(
            "{0} differ between {1} and {2}: {3}; {4}",
            subject,
            &first.broker.name,
            &other.broker.name,
            found,
            step
        );
        HealthCheck::new("cluster", None, "-", (State::Warning, what))
    };
    let mut rows = Vec::new();
    for other in others {
        let set = "`metaq cluster config set all --slaves KEY=VALUE`";
        for (keys, step) in first.drift(other, promises::is_promised, set) {
            rows.push(row(other, sentence!("settings"), keys, step));
        }
    }
    for (subject, plural, noun, repair) in [
        (
            Subject::Groups,
            sentence!("consumer groups"),
            "group",
            sentence!("`metaq group create NAME --replace` and its options"),
        ),
        (Subject::Topics, sentence!("topics"), "topic", sentence!("`metaq cluster apply`")),
    ] {
        let create = Value::Command(format!("metaq {noun} create"));
        let repeat = sentence!("if {0}, `update`, `delete` or `cluster apply` was interrupted, repeat it", create);
        let step = sentence!(
            "{0}; else fill a new broker with `metaq broker init NEW --from OLD`, or \
             make all alike with {1}",
            repeat.clone(),
            repair
        );
        for Compared { at, differing, varying } in subject.compare(cluster, first, others).await {
            rows.extend(differing.map(|names| row(others[at], plural.clone(), names, step.clone())));
            let both = sentence!("{0} and {1}", &first.broker.name, &others[at].broker.name);
            let what = varying.map(|names| {
                sentence!(
                    "{0} vary between {1}, which is allowed: {2}; {3}",
                    plural.clone(),
                    both,
                    names,
                    repeat.clone()
                )
            });
            rows.extend(what.map(|what| HealthCheck::new("cluster", None, "-", (State::Ok, what))));
        }
    }
    let other_users = Subject::Users.differences(cluster, first, others).await;
    let has_same_users = |at: &usize| other_users.iter().all(|(differing, _)| differing != at);
    for at in (0..others.len()).filter(has_same_users).filter(|at| first.has_other_secrets(others[*at])) {
        let step = sentence!(
            "repeat an interrupted `metaq user` command, or give the user whose secret was last changed \
             a new one with `metaq user update NAME --reset-secret`"
        );
        let risk = Value::Phrase(sentence!("a revoked one may still be valid"));
        rows.push(row(others[at], sentence!("secrets"), risk, step));
    }
    for (at, users) in other_users {
        let step = sentence!(
            "repeat an interrupted `metaq user`, `metaq acl` or `metaq cluster apply`; else `metaq acl \
             list` shows who has which rights; copy them with `metaq broker init NEW \
             --from OLD --only-users`"
        );
        rows.push(row(others[at], sentence!("users or rights"), users, step));
    }
    rows
}

impl<'a> Known<'a> {
    async fn ask(cluster: &Cluster, broker: &'a Broker) -> Option<Known<'a>> {
        let text = cluster.admin.broker_settings(&broker.address).await.ok()?;
        Some(Known { broker, settings: properties::parse(&text).collect_map() })
    }

    /// The shared keys that differ, with their advice. Between releases, they may be defaults that need no command.
    fn drift(&self, other: &Known<'_>, is_shared: fn(&str) -> bool, set: &str) -> Vec<(Value, Sentence)> {
        let [ours, theirs] = [self, other].map(|it| it.broker.text(FLUSH_DISK_TYPE).is_some());
        let mut found = drift::find([&self.settings, &other.settings], is_shared, set);
        for (_, step) in found.iter_mut().filter(|_| ours != theirs) {
            *step = sentence!("their releases differ: finish the upgrade before you change a setting");
        }
        found
    }

    fn is_on(&self, key: &str) -> bool {
        self.settings.get(key).is_some_and(|value| value == "true")
    }

    fn is_drained(&self) -> bool {
        let permission = self.settings.get("brokerPermission").and_then(|value| value.parse::<i32>().ok());
        permission.is_some_and(|permission| !is_writable(permission))
    }

    /// Whether the two brokers share no inner secret. Their digests are keyed with these secrets, and brokers need a
    /// common one to reach each other.
    fn has_other_secrets(&self, other: &Known<'_>) -> bool {
        let secrets_of =
            |it: &Known<'_>| it.broker.text(digests::SECRETS).filter(|text| !text.is_empty()).map(str::to_owned);
        secrets_of(self)
            .zip(secrets_of(other))
            .is_some_and(|(ours, theirs)| !ours.split(',').any(|one| theirs.split(',').any(|it| it == one)))
    }

    fn has_inner_credentials(&self) -> bool {
        INNER_CREDENTIALS.iter().any(|key| self.settings.get(*key).is_some_and(|value| !value.is_empty()))
            && self.settings.get("innerCredentialsEnforced").is_none_or(|value| value != "false")
    }
}

impl Subject {
    /// The index of each of `others` that differs from `first`, with the differences.
    async fn differences(self, cluster: &Cluster, first: &Known<'_>, others: &[&Known<'_>]) -> Vec<(usize, Value)> {
        let compared = self.compare(cluster, first, others).await;
        compared.into_iter().filter_map(|it| Some((it.at, it.differing?))).collect()
    }

    async fn compare(self, cluster: &Cluster, first: &Known<'_>, others: &[&Known<'_>]) -> Vec<Compared> {
        let digest = self.digest(first);
        let suspects: Vec<usize> =
            (0..others.len()).filter(|at| digest.is_none() || self.digest(others[*at]) != digest).collect();
        if suspects.is_empty() {
            return Vec::new();
        }
        let ours = self.read(cluster, first).await;
        let mut found = Vec::new();
        for at in suspects {
            let other = others[at];
            let theirs = self.read(cluster, others[at]).await;
            let labels = if first.broker.name == other.broker.name {
                [sentence!("the master"), sentence!("this slave")].map(Value::Phrase)
            } else {
                [Value::from(&first.broker.name), Value::from(&other.broker.name)]
            };
            // Topics may vary between brokers, so their digests alone show no fault.
            let evidence = match self {
                Subject::Users | Subject::Groups => [digest, self.digest(other)],
                Subject::Topics => [None, None],
            };
            let sides = [
                Side { label: &labels[0], digest: evidence[0], table: ours.as_ref() },
                Side { label: &labels[1], digest: evidence[1], table: theirs.as_ref() },
            ];
            found.push(Compared { at, differing: compare::tables(sides), varying: compare::variations(sides) });
        }
        found
    }

    fn digest<'a>(self, known: &Known<'a>) -> Option<&'a str> {
        match self {
            Subject::Users => known.broker.text(digests::USERS),
            Subject::Groups => known.broker.text(digests::GROUPS),
            Subject::Topics => known.broker.text(digests::TOPICS),
        }
    }

    async fn read(self, cluster: &Cluster, known: &Known<'_>) -> Option<Table> {
        match self {
            Subject::Users => users_at(cluster, &known.broker.address).await,
            Subject::Topics => {
                let master = BrokerData {
                    broker_name: known.broker.name.clone(),
                    broker_addrs: [(0, known.broker.address.clone())].into(),
                    ..BrokerData::default()
                };
                let topics = cluster.admin.topics_on(&master).await.ok()?;
                let kinds = Kinds::of(cluster).await.ok()?;
                let is_own = |name: &String| {
                    known.settings.get("msgTraceTopicName") == Some(name) || kinds.kind(name) != "normal"
                };
                let topics = topics.into_values().filter(|topic| !is_own(&topic.topic_name));
                let drained = known.is_drained().then_some(known.broker.name.as_str());
                Some(Table::of_topics(topics, None, known.is_on("autoCreateTopicEnable"), drained))
            }
            Subject::Groups => {
                let (groups, read_to) =
                    cluster.admin.first_groups_at(&known.broker.address, GROUPS_BYTES).await.ok()?;
                Some(Table::of_groups(groups, read_to, known.is_on("autoCreateSubscriptionGroup")))
            }
        }
    }
}

async fn users_at(cluster: &Cluster, address: &str) -> Option<Table> {
    let (users, acls) = cluster.admin.users_at(address).await.ok()?;
    Some(Table::of_users(&users, &acls))
}
