//! A broker's front ends. `remoting` and `grpc` decode clients' requests and call `ops`; `metrics` serves Prometheus.

mod callers;
mod forwarding;
pub(crate) mod grpc;
pub(crate) mod metrics;
pub(crate) mod neighbours;
pub(crate) mod remoting;

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};

use crate::access::shown;
use crate::actors::broker::handle::RoleHandle;
use crate::actors::broker::role::RoleOwner;
use crate::actors::broker::tier::TierParts;
use crate::actors::broker::timed::TimerStatus;
use crate::actors::broker::transaction_checker::{HalfMessages, TransactionHandle};
use crate::actors::log_maintenance::MaintenanceHandle;
use crate::actors::state::tier::TierHandle;
use crate::actors::state::{Log, LongPolls, Node, Peers, Replication, Tables, lite};
use crate::env::{ConnectionId, LogLimit};
use crate::net::{Budget, ConnectionHandle};
use crate::ops::admin::group_report::GroupReporter;
use crate::ops::admin::retries::RetryCounter;
use crate::ops::admin::status::Status;
use crate::ops::admin::whereabouts::counts::WaitingCounter;
use crate::ops::group_start::Starts;
use crate::ops::pop::PopContext;
use crate::ops::pull::Reader;
use crate::ops::routes::Routes;
use crate::ops::send::Writer;

/// How often the refusal of a namespace is logged, for each namespace.
const NAMESPACE_EVERY: Duration = Duration::from_secs(3_600);

/// The refusal of a request in a namespace that the cluster does not call its own.
#[derive(Debug, thiserror::Error)]
#[error(
    "the namespace `{0}` is refused, because all namespaces would share topics and groups: if the whole cluster is this \
     namespace's, add it to the broker setting ownNamespaces; otherwise use no namespace, and names like `{0}%topic`"
)]
struct ForeignNamespace(String);

/// All parts of a broker that a front end uses. The front end passes each operation only the parts that it needs.
pub struct Backend {
    pub node: Arc<Node>,
    pub log: Arc<Log>,
    pub tables: Arc<Tables>,
    pub replication: Arc<Replication>,
    pub(crate) peers: Peers,
    pub long_polls: LongPolls,
    pub(crate) routes: Routes,
    pub half_messages: Arc<HalfMessages>,
    pub timer: Arc<TimerStatus>,
    pub(crate) transactions: TransactionHandle,
    pub(crate) maintenance: MaintenanceHandle,
    pub(crate) tier: TierHandle,
    pub(crate) role: RoleHandle,
    /// The connections of the remoting protocol.
    remoting: Arc<remoting::Connections>,
    reply_links: remoting::ReplyLinks,
    /// The clients of the gRPC port.
    grpc: Arc<grpc::Clients>,
    /// The memory that all connections share, once the broker listens.
    budget: OnceLock<Arc<Budget>>,
    namespaces: Mutex<LogLimit<String>>,
    retries: RetryCounter,
    waiting: WaitingCounter,
}

impl Backend {
    /// Assembles a backend. The handles of its actors are bound later, when those start.
    pub(crate) fn new(node: Arc<Node>, log: Arc<Log>, tables: Arc<Tables>, replication: Arc<Replication>) -> Arc<Self> {
        lite::listen(&log, &tables);
        let remoting = Arc::<remoting::Connections>::default();
        let grpc = Arc::new(grpc::Clients::new(&node));
        Arc::new(Backend {
            node,
            log,
            tables,
            replication,
            long_polls: LongPolls::default(),
            routes: Routes::default(),
            half_messages: Arc::default(),
            timer: Arc::default(),
            transactions: TransactionHandle::default(),
            maintenance: MaintenanceHandle::default(),
            tier: TierHandle::default(),
            role: RoleHandle::default(),
            peers: Peers::new(vec![Arc::clone(&remoting) as _, Arc::clone(&grpc) as _]),
            grpc,
            remoting,
            reply_links: remoting::ReplyLinks::default(),
            budget: OnceLock::new(),
            retries: RetryCounter::default(),
            waiting: WaitingCounter::default(),
            namespaces: Mutex::new(LogLimit::new(NAMESPACE_EVERY)),
        })
    }

    /// The state of the `Broker` actor over these parts.
    pub(crate) fn role_owner(&self) -> Arc<RoleOwner> {
        RoleOwner::new(&self.node, &self.log, &self.tables, &self.replication, &self.role)
    }

    /// The parts that sends use.
    pub(crate) fn writer(&self) -> Writer<'_> {
        let Backend { node, log, tables, replication, half_messages, timer, .. } = self;
        Writer { node, log, tables, quorum: replication.ha.quorum(), half_messages, timer }
    }

    /// The parts that pulls use.
    pub(crate) fn reader(&self) -> Reader<'_> {
        Reader { node: &self.node, log: &self.log, tables: &self.tables, long_polls: &self.long_polls }
    }

    /// The parts that POP uses.
    pub(crate) fn pop_context(&self) -> PopContext<'_> {
        let Backend { node, log, tables, replication, long_polls, .. } = self;
        PopContext { node, log, tables, replication, long_polls }
    }

    pub(crate) fn starts(&self) -> Starts<'_> {
        Starts { node: &self.node, log: &self.log, tables: &self.tables }
    }

    /// The parts that report on the broker as a whole.
    pub(crate) fn status(&self) -> Status<'_> {
        let Backend { node, log, tables, replication, long_polls, half_messages, timer, .. } = self;
        Status { node, log, tables, replication, long_polls, half_messages, timer }
    }

    /// The parts that object storage uses.
    pub(crate) fn tier_parts(&self) -> TierParts {
        let Backend { node, log, tables, replication, .. } = self;
        TierParts { node: node.clone(), log: log.clone(), tables: tables.clone(), replication: replication.clone() }
    }

    /// The parts that report on groups.
    pub(crate) fn group_reporter(&self) -> GroupReporter<'_> {
        let Backend { node, log, tables, peers, retries, .. } = self;
        GroupReporter { node, log, tables, peers, retries }
    }

    /// Refuses a client's namespace unless it is empty or one of the cluster's own. A namespace separates nothing, so
    /// serving it would mix the messages of several. The refusal is logged too, because consumers hide most errors.
    fn check_namespace(&self, namespace: &str) -> Result<(), ForeignNamespace> {
        if namespace.is_empty() || self.node.settings().config.owns_namespace(namespace) {
            return Ok(());
        }
        let refusal = ForeignNamespace(shown(namespace).to_string());
        if self.namespaces.lock().pass(refusal.0.clone(), self.node.now()).is_some() {
            tracing::warn!("{refusal}");
        }
        Err(refusal)
    }

    /// Makes this slave the master, as `metaq broker promote` does.
    #[cfg(feature = "internals")]
    pub async fn promote(
        &self,
        despite_master: bool,
        despite_others: bool,
    ) -> Result<crate::actors::broker::handle::Promoted, String> {
        self.role.promote(despite_master, despite_others).await.map_err(|error| error.to_string())
    }

    /// The remoting connections by id.
    pub fn connections(&self) -> MutexGuard<'_, BTreeMap<ConnectionId, ConnectionHandle>> {
        self.remoting.all()
    }
}
