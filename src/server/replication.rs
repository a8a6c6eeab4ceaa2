//! How a broker starts and stops replication.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, Result};
use ractor::ActorRef;

use super::identity::ha_port;
use crate::actors::ha::{HaMasterHandle, HaState, Leader, LogSignal, Quorum, ReplicaArguments, ReplicaHandle};
use crate::actors::log_writer::LogWriterHandle;
use crate::actors::state::options::{ha_options, is_slave, quorum_limits};
use crate::config::broker::BrokerConfig;
use crate::env::{Canary, Env};
use crate::ha::group::ReplicaGroup;
use crate::proto::PhysicalOffset;
use crate::store::epoch::EpochFile;
use crate::store::{LogWriter, Store};

/// The replication state that exists before the log writer starts.
pub struct OpenedReplication {
    /// Tracks the slaves' acknowledgements.
    pub quorum: Quorum,
    /// Signals that the log has grown.
    pub signal: LogSignal,
    /// The shared state of replication.
    pub ha: HaState,
}

/// Replication of a running broker.
pub struct RunningReplication {
    /// The shared state of replication.
    pub ha: HaState,
    /// Serves slaves; `None` if the port for them was taken.
    pub master: Option<HaMasterHandle>,
    /// Follows a master once it is told of one.
    pub replica: ReplicaHandle,
}

impl OpenedReplication {
    /// Reads the epochs, and keeps unconfirmed records hidden from consumers.
    ///
    /// # Errors
    /// If epochs or queues cannot be read.
    pub fn open(
        env: &Env,
        config: &BrokerConfig,
        store: &Arc<Store>,
        writer: &mut LogWriter,
        group: &ReplicaGroup,
    ) -> Result<OpenedReplication> {
        let root = Path::new(&config.store_path_root_dir);
        let file = EpochFile::open(&env.disk, root).with_context(|| "cannot read the epochs")?;
        let slave = is_slave(config);
        let needed = group.needed_with(config);
        if slave || needed.count() > 1 {
            // A store without epochs was never replicated: its records count as confirmed, and only new ones wait for
            // slaves.
            match file.epochs().last() {
                Some(_) => writer.hold_back()?,
                None => writer.set_confirm_limit(Some(writer.end())),
            }
        }
        writer.set_following(slave);
        let quorum = Quorum::new(env, Arc::clone(store), needed, quorum_limits(config));
        let signal = LogSignal::default();
        let ha = HaState::new(env, Arc::clone(store), file, quorum.clone(), signal.clone(), slave);
        Ok(OpenedReplication { quorum, signal, ha })
    }

    /// Begins an epoch if this is a master, opens the port for slaves, and starts the replica actor.
    ///
    /// # Errors
    /// If the epoch cannot be saved, or the port for slaves is required but taken.
    pub async fn start<M: ractor::Message>(
        self,
        config: &BrokerConfig,
        address: SocketAddr,
        writer: LogWriterHandle,
        root: &ActorRef<M>,
    ) -> Result<RunningReplication> {
        let ha = self.ha;
        // Records of earlier epochs beyond the log's end are lost, and a later epoch reuses their positions.
        if is_slave(config) {
            let mut epochs = ha.epochs().as_ref().clone();
            // An empty log keeps its first epoch, so that a promotion continues from that number.
            epochs.cut(ha.store().end().max(PhysicalOffset(1)));
            ha.save_epochs(epochs).await?;
        } else if ha.env().canary(Canary::NoNewEpoch) && ha.epochs().last().is_some() {
            // The planted bug keeps the old epoch.
        } else {
            ha.begin_epoch(ha.store().end(), config.broker_id).await?;
        }
        let master = listen(&ha, config, address, root).await?;
        let arguments = ReplicaArguments { ha: ha.clone(), writer, broker_id: config.broker_id };
        let replica = ReplicaHandle::start(arguments, root).await?;
        if is_slave(config) && !config.ha_master_address.is_empty() {
            replica.follow(Some(Leader { ha_address: config.ha_master_address.clone(), address: None }));
        }
        Ok(RunningReplication { ha, master, replica })
    }
}

impl RunningReplication {
    /// The port for slaves, if it is open.
    pub fn port(&self) -> Option<u16> {
        self.master.as_ref().map(|master| master.address().port())
    }

    /// Closes all replication connections. When this returns, no data from a master is in flight, and the port is free.
    pub async fn stop(&self) {
        self.replica.stop().await;
        if let Some(master) = &self.master {
            master.close().await;
        }
    }
}

/// Opens the port for slaves. If it is taken, a broker that does not require slaves runs without it, and this returns
/// `None`.
async fn listen<M: ractor::Message>(
    ha: &HaState,
    config: &BrokerConfig,
    address: SocketAddr,
    root: &ActorRef<M>,
) -> Result<Option<HaMasterHandle>> {
    let address = SocketAddr::new(address.ip(), ha_port(config, address));
    let net = &ha.env().net;
    let listener = match net.listen(address).await {
        // If the client port is ephemeral, the port for slaves can be too: they learn it from the NameServers.
        Err(error) if error.kind() == ErrorKind::AddrInUse && config.listen_port == 0 && config.ha_listen_port == 0 => {
            net.listen(SocketAddr::new(address.ip(), 0)).await
        }
        listener => listener,
    };
    match listener {
        Ok(listener) => {
            let master = HaMasterHandle::start(ha.clone(), listener, ha_options(config), root).await?;
            Ok(Some(master))
        }
        Err(error) if config.ha_listen_port == 0 && (is_slave(config) || !ha.quorum().waits()) => {
            tracing::warn!("cannot listen on {address}: {error}; no slave can copy this broker");
            Ok(None)
        }
        Err(error) => Err(error).with_context(|| format!("cannot listen on {address} for slaves")),
    }
}
