//! Holds a broker's current *run*, which lasts from opening its store to closing it. With failover, starts the next run
//! when one ends.

use std::sync::{Arc, Weak};
use std::time::Duration;

use anyhow::Result;
use parking_lot::Mutex;

use super::front::Front;
use super::run::{Run, Setup};
use crate::actors::failover::{Failover, Phase};
use crate::actors::state::Settings;
use crate::config::broker::BrokerRole;
use crate::config::{promises, retirement};
use crate::env::spawn;
use crate::frontend::Backend;
use crate::ha::member::messages::StartRefusal;

/// How long sessions get to write their last responses.
const DRAIN_LIMIT: Duration = Duration::from_secs(5);
/// How long unregistering from the NameServers may take when the store is reopened.
const UNREGISTER_LIMIT: Duration = Duration::from_millis(200);
/// How long closing the store may take when it is reopened.
const CLOSE_LIMIT: Duration = Duration::from_secs(60);

pub(super) struct Runs {
    pub setup: Setup,
    pub front: Front,
    current_run: Mutex<Arc<Run>>,
    /// Held while a run ends. `true` once no run is open, and none follows.
    is_over: futures::lock::Mutex<bool>,
}

impl Runs {
    pub(super) fn new(setup: Setup, front: Front, first: Run) -> Arc<Runs> {
        let runs = Arc::new(Runs { setup, front, current_run: Mutex::new(Arc::new(first)), is_over: false.into() });
        if let Some(failover) = runs.setup.failover.clone() {
            spawn(reopen_when_asked(Arc::downgrade(&runs), failover));
        }
        runs
    }

    pub(super) fn current_run(&self) -> Arc<Run> {
        Arc::clone(&self.current_run.lock())
    }

    async fn reopen(&self) -> Result<()> {
        crate::sometimes!("a member opened its store again");
        let run = self.current_run();
        let file = run.agent.stop().await;
        self.front.detach().await;
        run.children.owner.registrar.unregister(UNREGISTER_LIMIT).await;
        if let Err(error) = run.stop(CLOSE_LIMIT, file).await {
            tracing::warn!("the store was not closed cleanly: {error:#}");
        }
        // Saved settings that need a restart wait until the process restarts. Only the settings that clients rely on
        // (`config::promises`) take effect now.
        let node = &run.backend.node;
        let Settings { running, stored, .. } = (*node.settings()).clone();
        let mut settings = promises::put_in_effect(&running, &stored);
        if node.member().is_some() {
            // This role counts only if the replica group has left automatic failover. Otherwise the next run is a
            // member again, and ignores it.
            settings.config.broker_role = BrokerRole::Master;
            settings.config.broker_id = 0;
        }
        let (next, file) = Run::start(&self.setup, settings, run.replication.ha.left_behind()).await?;
        next.backend.node.set_stored_settings(stored);
        let next = Arc::new(next);
        *self.current_run.lock() = Arc::clone(&next);
        self.front.attach(&next.backend).await;
        next.announce(file).await
    }

    /// Stops the broker, ports first and store last. A master with failover hands over before that.
    pub(super) async fn stop(&self, limit: Duration) -> Result<()> {
        let mut is_over = self.is_over.lock().await;
        let run = self.current_run();
        if std::mem::replace(&mut *is_over, true) {
            self.front.drain(DRAIN_LIMIT).await;
            return Ok(());
        }
        run.agent.hand_over().await;
        run.children.owner.registrar.unregister(DRAIN_LIMIT).await;
        self.front.drain(DRAIN_LIMIT).await;
        if let Some(tier) = run.backend.log.tier.get()
            && run.backend.node.role.takes_writes()
        {
            run.backend.tier.back_up_last(tier).await;
        }
        let file = run.agent.stop().await;
        let is_retired = self.setup.failover.as_ref().and_then(Failover::start_refusal) == Some(StartRefusal::Retired);
        if is_retired && retirement::is_closed(&run.backend.node.settings()) {
            // The retirement is finished, so clear the setting that refuses sends. If that fails, a member that returns
            // still refuses them, and `metaq cluster health` reports it.
            let _ = run.backend.tables.flusher.update_settings(retirement::setting("")).await;
        }
        if let Some(failover) = &self.setup.failover {
            failover.stop();
        }
        run.stop(limit, file).await
    }

    /// See [`Front::take_grpc`].
    #[cfg(feature = "tokio")]
    pub(super) async fn take_grpc(&self, address: std::net::SocketAddr) -> Result<()> {
        let listener = self.setup.env.net.listen(address).await?;
        let is_over = self.is_over.lock().await;
        if !*is_over {
            self.front.take_grpc(&self.current_run().backend, listener, address);
        }
        Ok(())
    }
}

async fn reopen_when_asked(runs: Weak<Runs>, failover: Failover) {
    loop {
        failover.reopening().await;
        let Some(runs) = runs.upgrade() else { return };
        let mut is_over = runs.is_over.lock().await;
        if *is_over {
            return;
        }
        if failover.standing().phase != Phase::Reopening {
            continue;
        }
        if let Err(error) = runs.reopen().await {
            *is_over = true;
            failover.stop();
            return failover.fail(format!("cannot open the store again: {error:#}"));
        }
    }
}

/// A weak reference to a broker's current run. It does not keep a stopped broker's files open.
#[derive(Clone)]
pub(crate) struct Watched(pub(super) Weak<Runs>);

impl Watched {
    pub(crate) fn upgrade(&self) -> Option<Arc<Backend>> {
        Some(Arc::clone(&self.0.upgrade()?.current_run().backend))
    }
}
