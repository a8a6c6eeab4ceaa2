//! The state of the broker as a whole, for monitoring.

use std::collections::BTreeMap;

use super::runtime::{Copies, Copy, RuntimeFacts, runtime_info};
use crate::actors::broker::delayed;
use crate::actors::broker::timed::TimerStatus;
use crate::actors::broker::transaction_checker::HalfMessages;
use crate::actors::state::tier::Concern;
use crate::actors::state::{Log, LongPolls, Node, Replication, Tables};
use crate::broker::BrokerError;
use crate::broker::admin::digests;
use crate::broker::admin::health::{CLOCK, FLUSH_DISK_TYPE, GRPC_PORT, Health, TIER_BACKUP_AGE, TIER_BYTES, skew_text};
use crate::broker::admin::timers::TIMER_LAST_DUE;
use crate::broker::timer::record::TIMER_QUEUE;
use crate::config::retirement;
use crate::env::{CheckedClock, Doubt, SlowSync};
use crate::ha::replicas::{SlaveId, SlaveView};
use crate::ops::offsets;
use crate::proto::message::system::{TIMER_TOPIC, TRANS_HALF_TOPIC};
use crate::store::FlushMode;

/// The parts of a broker that its status and health reports need.
pub(crate) struct Status<'a> {
    pub node: &'a Node,
    pub log: &'a Log,
    pub tables: &'a Tables,
    pub replication: &'a Replication,
    pub long_polls: &'a LongPolls,
    pub half_messages: &'a HalfMessages,
    pub timer: &'a TimerStatus,
}

impl Status<'_> {
    /// Builds the table of GET_BROKER_RUNTIME_INFO. See [`runtime_info`].
    pub(crate) fn runtime_info(&self) -> BTreeMap<String, String> {
        let Status { node, log, tables, .. } = *self;
        let settings = node.settings();
        let space = |path: &std::path::Path| node.env.disk.space(path).ok();
        let status = self.replication.ha.status();
        let slaves: Vec<Copy> = status.slaves.into_iter().map(copy).collect();
        // With automatic failover, report `minInSyncReplicas` as the number of replicas needed. Sends may currently
        // wait for more, such as a broker that has just crashed or is joining, but the in-sync set may shrink to that
        // minimum.
        let needed =
            node.member().and_then(|member| member.standing().group).map_or(status.needed, |it| it.min_in_sync);
        let copies = Copies { needed, in_sync: status.in_sync, slaves: &slaves };
        let facts = RuntimeFacts {
            config: &settings.config,
            started: node.started,
            wall: node.wall(),
            space: (space(&log.store.options().commit_log_dir), space(log.store.root())),
            delays: &delayed::progress(node, log, tables),
            parked_pulls: self.long_polls.waiting(),
            copies: (!status.is_slave).then_some(copies),
            timer: self.timer.facts(node.wall(), offsets::max(log, TIMER_TOPIC, TIMER_QUEUE as i32)),
        };
        let mut table = runtime_info(&facts, &log.store, &node.statistics, &self.health());
        table.insert(CLOCK.to_owned(), facts.wall.0.to_string());
        let flush = match log.store.flush_mode() {
            FlushMode::Sync => "SYNC_FLUSH",
            FlushMode::Async => "ASYNC_FLUSH",
        };
        table.insert(FLUSH_DISK_TYPE.to_owned(), flush.to_owned());
        table.extend(node.grpc_port.get().map(|port| (GRPC_PORT.to_owned(), port.to_string())));
        table.extend(self.timer.last_due().map(|time| (TIMER_LAST_DUE.to_owned(), time.0.to_string())));
        if let Some(status) = log.tier.get().map(|tier| tier.status()) {
            table.insert(TIER_BYTES.to_owned(), status.bytes.to_string());
            table.extend(status.backup_age_ms.map(|age| (TIER_BACKUP_AGE.to_owned(), age.to_string())));
        }
        table
    }

    /// Returns hashes of the users, secrets, groups and topics, as extra keys of the runtime information. Computing
    /// them scans the tables, so probes and metrics leave them out.
    pub(crate) fn digests(&self) -> [(String, String); 4] {
        let settings = self.node.settings();
        let config = &settings.config;
        let own =
            [config.broker_name.as_str(), config.broker_cluster_name.as_str(), config.msg_trace_topic_name.as_str()];
        // Clone the topics, so that they are hashed outside the table's lock.
        let topics = Vec::from_iter(self.tables.topics().iter().cloned());
        let groups = self.tables.groups().declared();
        let rules = self.node.access.snapshot().rules;
        [
            (digests::USERS.to_owned(), digests::of_users(&rules.table)),
            (digests::SECRETS.to_owned(), digests::of_secrets(&rules.table, &rules.members)),
            (digests::GROUPS.to_owned(), digests::of_groups(&groups)),
            (digests::TOPICS.to_owned(), digests::of_topics(topics.iter().map(|topic| topic.config()), own)),
        ]
    }

    /// Returns runtime information entries for the topics whose mapping of message keys to queues needs an operator's
    /// attention. Scans the topic table.
    pub(crate) fn key_findings(&self) -> Vec<(String, String)> {
        self.tables.topics().key_findings(&self.node.settings().config.broker_name)
    }

    /// Checks every condition that a send has to pass, whatever its topic, and adds the background work that fails.
    ///
    /// Health fails if a broker refuses sends: it is fenced, a write or fsync has failed, its disk is full, or too few
    /// replicas are in sync.
    ///
    /// Health fails if a broker cannot create the next log segment, save a file, extend the index, delete expired
    /// files, or deliver delayed messages.
    ///
    /// Health fails if the bucket names another store as its owner.
    ///
    /// Health warns if other work with the bucket fails, or the bucket keeps expired messages for a group that nobody
    /// uses.
    ///
    /// Health warns if a disk is filling, and unread messages hold its oldest segment.
    ///
    /// Health warns if a broker is drained, or has reached `halfMessagesMax`.
    ///
    /// Health warns if `transactions are undecided` after 15 back-checks, or `transactions were given up`, until each
    /// is decided.
    ///
    /// Health warns if a group's members have different filters, so that messages wait.
    ///
    /// Health warns if a broker finds `corrupt records that no other broker has`, until they are repaired or expire.
    ///
    /// Health warns if a saved setting waits for a restart.
    ///
    /// Health warns if a certificate expires within three weeks, or lacks the host of a service address or an outside
    /// address.
    ///
    /// Health warns if a right names addresses, and a load balancer hides those of clients.
    fn health(&self) -> Health {
        let Status { node, log, replication, half_messages, .. } = self;
        let settings = node.settings();
        let mut health = Health { fenced: node.role.is_fenced(), ..Health::default() };
        if health.fenced {
            health.errors.push("fenced: it takes no messages; see its log".to_owned());
        }
        health.free_of_enough = node.settings().config.enough_free_bytes().and_then(|enough| {
            Some(node.env.disk.space(&log.store.options().commit_log_dir).ok()?.available as f64 / enough as f64)
        });
        health.errors.extend(log.store.refusal().map(|refusal| refusal.to_string()));
        if node.role.takes_writes() {
            health.known_slaves = replication.group.get().slaves;
            health.errors.extend(replication.ha.quorum().refusal().map(|refusal| refusal.to_string()));
            if node.wall() < settings.send.accept_from {
                health.errors.push(BrokerError::NotAcceptingYet { until_ms: settings.send.accept_from.0 }.to_string());
            }
            if retirement::is_closed(&settings) {
                let line = &settings.config.unfinished_retirement;
                health.warnings.push(format!(
                    "refuses all sends, because its retirement is unfinished: run `metaq {line}`, or undrain it"
                ));
            } else if !settings.send.writable {
                health.warnings.push("brokerPermission allows no writes, as after `broker drain`".to_owned());
            }
            if let Some(halves) = log.store.queue(TRANS_HALF_TOPIC, 0) {
                let room = half_messages.check_room(halves.max(), settings.config.half_messages_max);
                health.warnings.extend(room.err().map(|full| full.to_string()));
            }
            if let overdue @ 1.. = half_messages.overdue() {
                let warning =
                    format!("transactions are undecided after 15 back-checks: {overdue}; see `metaq txn list`");
                health.warnings.push(warning);
            }
            health.warnings.extend(half_messages.given_up.warning());
            health.warnings.extend(log.store.holds.warnings());
            health.warnings.extend(crate::ops::misses::warnings(self.tables));
            health.warnings.extend(self.tables.clients().consumers.filters_warning());
        }
        if let Some(fitness) = node.member().map(|member| member.fitness()).filter(|fitness| fitness.is_unfit()) {
            health.warnings.push(format!("{fitness}, so it is the master only while no other member can take over"));
        }
        self.add_slow_sync(&mut health);
        health.warnings.extend(node.losses.warnings(node.now()));
        if let corrupt @ 1.. = log.store.lost_records() {
            health.warnings.push(format!(
                "corrupt records that no other broker has: {corrupt}; consumers pass over them, see its log"
            ));
        }
        health.warnings.extend(node.pending_settings().warning());
        health.warnings.extend(super::usage::warnings(node, self.tables));
        health.warnings.extend(node.env.checked_clock.iter().flat_map(|clock| clock_warnings(clock)));
        // An expiring or expired certificate is only a warning. An error would make all replicas unready at once, even
        // for clients that do not verify it.
        health.warnings.extend(node.entrance.iter().flat_map(|entrance| entrance.expiry().warnings()));
        let is_unnamed = |host: &&str| node.entrance.as_ref().is_some_and(|it| it.expiry().lacks_name(host));
        if let Some(host) = Some(settings.config.service_host()).filter(is_unnamed) {
            health.warnings.push(format!(
                "its certificate does not name {host}, the host of its service address: clients that verify it \
                 fail whenever it is the master"
            ));
        }
        if let Some(host) = Some(settings.config.outside_host()).filter(is_unnamed) {
            health.warnings.push(format!(
                "its certificate does not name {host}, the host of its outside address: clients that verify it \
                 fail whenever it is the master"
            ));
        }
        if settings.hides_client_addresses() {
            let table = node.access.table();
            let mut users = table.users.values();
            if let Some(user) = users.find(|user| user.policy.entries().iter().any(|entry| !entry.from.is_empty())) {
                health.warnings.push(format!(
                    "rights of user {} name addresses, but the service address hides those of clients: set \
                     proxyProtocolAddresses, and have the load balancer send a PROXY header",
                    user.name
                ));
            }
        }
        // Object storage failures are warnings, because sends and local reads continue until the disk is full. But if
        // the bucket names another store as its owner, this broker must not stay in service, so that is an error.
        if let Some(tier) = log.tier.get() {
            let notices = tier.report().notices.clone();
            let mut lines = tier.errors().into_iter().chain(notices).map(|line| format!("object storage: {line}"));
            health.errors.extend(lines.by_ref().take(usize::from(tier.fails(Concern::Owner))));
            health.warnings.extend(lines);
        }
        health.errors.extend(node.env.failures.current());
        health
    }

    /// Health fails if an fsync has been running for 3 s, or for a lower `syncFlushTimeout`, at a master with
    /// `SYNC_FLUSH`.
    ///
    /// Health warns if an fsync took over 3 s in the last ten minutes, or hangs at a slave or under `ASYNC_FLUSH`.
    fn add_slow_sync(&self, health: &mut Health) {
        let Status { node, log, .. } = self;
        let seconds = |ms: u64| ms as f64 / 1e3;
        match node.env.slow_syncs.current(node.env.clock.monotonic_ms()) {
            Some(SlowSync::Running { limit_ms }) => {
                crate::sometimes!("health named an fsync that hangs");
                let what = format!("an fsync has been running for more than {} s", seconds(limit_ms));
                if node.role.takes_writes() && log.store.flush_mode() == FlushMode::Sync {
                    health.errors.push(format!("{what}, so sends time out: check the disk"));
                } else {
                    health.warnings.push(format!("{what}: check the disk"));
                }
            }
            Some(SlowSync::Ended { took_ms }) => {
                crate::sometimes!("health named a recent slow fsync");
                health.warnings.push(format!(
                    "an fsync took {:.1} s in the last ten minutes, longer than a send waits: check the disk",
                    seconds(took_ms)
                ));
            }
            None => {}
        }
    }
}

fn clock_warnings(clock: &CheckedClock) -> impl Iterator<Item = String> {
    let skew =
        clock.skew_ms().map(|skew| format!("its clock is {} the controllers', so it uses their time", skew_text(skew)));
    let doubt = clock.doubt().map(|Doubt { step_ms, left_ms }| {
        format!(
            "its clock was set forward by {} s, which expiry ignores for {} more minutes: correct it, or confirm it with \
             `metaq broker clean all expired-log`",
            step_ms / 1_000,
            left_ms.div_ceil(60_000)
        )
    });
    skew.into_iter().chain(doubt)
}

fn copy(slave: SlaveView) -> Copy {
    let name = match slave.id {
        SlaveId::Broker(id) => id.to_string(),
        SlaveId::Machine(address) => address.to_string(),
    };
    Copy { name, behind: slave.behind, behind_ms: slave.behind_ms, in_sync: slave.in_sync }
}
