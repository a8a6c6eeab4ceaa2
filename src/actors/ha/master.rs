//! `HaMaster`, the master's side of replication: it listens on the HA port, and runs a [`Session`] for each slave.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::{Either, select};
use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::oneshot;

use super::HaState;
use super::session::{End, Session};
use crate::env::{Listener, LogLimit, Millis, Pass, Stream, spawn, spawn_actor};
use crate::ha::link::Link;
use crate::net::admission;

/// The limit on connections; further ones are closed at once. Slaves are few, and other peers time out in seconds.
const CONNECTIONS_MAX: usize = 256;
/// Pause after a failed accept.
const ACCEPT_RETRY: Duration = Duration::from_millis(100);
/// The minimum interval between two warnings with the same reason for a closed connection.
const WARN_EVERY: Duration = Duration::from_secs(10);

/// Limits on the transfer of the log to each slave.
#[derive(Clone, Copy, Debug)]
pub struct HaOptions {
    /// The maximum number of log bytes in a frame (`haTransferBatchSize`).
    pub batch_max: u32,
    /// The rate limit for each slave; `None` for no limit.
    pub bytes_per_second: Option<u64>,
}

/// Messages of the [`HaMaster`].
pub enum HaMasterMessage {
    /// A connection was accepted.
    Accepted {
        /// The accepted socket.
        stream: Box<dyn Stream>,
        /// The peer's address.
        peer: SocketAddr,
    },
    /// The broker's startup checks are over. Connections wait for this message before they are served.
    Open {
        /// Whether slaves may replicate this log; `false` for a master that was fenced at its start.
        leads: bool,
    },
    /// A slave's session has ended.
    Ended {
        /// The session's number.
        number: u64,
        /// The peer's address.
        peer: SocketAddr,
        /// The reason, for the warning that is logged. It is empty if the peer has only connected.
        why: String,
    },
    /// Closes all slaves' connections and the HA port.
    Close {
        /// Notified once the port is released.
        done: oneshot::Sender<()>,
    },
}

/// The actor that accepts slaves at the HA port, and runs a task for each.
pub struct HaMaster;

/// The arguments with which the [`HaMaster`] starts.
pub struct HaMasterArguments {
    ha: HaState,
    listener: Box<dyn Listener>,
    options: HaOptions,
}

/// A handle to the running [`HaMaster`].
#[derive(Clone)]
pub struct HaMasterHandle {
    actor: ActorRef<HaMasterMessage>,
    address: SocketAddr,
}

pub struct State {
    ha: HaState,
    options: HaOptions,
    /// Stops the accept task, by a send or by being dropped. `None` after `Close`.
    accepting: Option<oneshot::Sender<oneshot::Sender<()>>>,
    /// The `leads` of [`HaMasterMessage::Open`]; `None` before that message.
    leads: Option<bool>,
    /// The connections that were accepted before `Open`.
    waiting: Vec<(Box<dyn Stream>, SocketAddr)>,
    sessions: BTreeSet<u64>,
    /// The stop flag of the current sessions. `disconnect` sets it, and makes a new one for later sessions.
    stopped: Arc<AtomicBool>,
    last_number: u64,
    warnings: LogLimit<String>,
}

impl HaMasterHandle {
    /// Starts the actor under `supervisor`. It serves the slaves that connect to `listener` after [`Self::open`].
    ///
    /// # Errors
    /// If the listener has no address or the actor cannot be spawned.
    pub async fn start<M: ractor::Message>(
        ha: HaState,
        listener: Box<dyn Listener>,
        options: HaOptions,
        supervisor: &ActorRef<M>,
    ) -> anyhow::Result<HaMasterHandle> {
        let address = listener.local_addr()?;
        let listener = admission::for_replication(ha.env(), listener);
        let arguments = HaMasterArguments { ha, listener, options };
        let actor = spawn_actor(HaMaster, arguments, Some(supervisor.get_cell())).await?;
        Ok(HaMasterHandle { actor, address })
    }

    /// The address of the HA port.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Starts serving slaves if `leads`, and otherwise refuses them from now on.
    ///
    /// A master that has lost part of its log must refuse them. A slave truncates the unconfirmed records that its
    /// master lacks, and this master may have acknowledged those to producers.
    pub fn open(&self, leads: bool) {
        // The cast fails only if the actor has stopped.
        let _ = self.actor.cast(HaMasterMessage::Open { leads });
    }

    /// Closes all slaves' connections, and waits until the port is released.
    pub async fn close(&self) {
        let (done, closed) = oneshot::channel();
        if self.actor.cast(HaMasterMessage::Close { done }).is_ok() {
            let _ = closed.await;
        }
    }
}

impl Actor for HaMaster {
    type Msg = HaMasterMessage;
    type State = State;
    type Arguments = HaMasterArguments;

    async fn pre_start(
        &self,
        myself: ActorRef<Self::Msg>,
        arguments: Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        let HaMasterArguments { ha, listener, options } = arguments;
        let (accepting, stop) = oneshot::channel();
        spawn(accept(ha.clone(), listener, myself, stop));
        Ok(State {
            ha,
            options,
            accepting: Some(accepting),
            leads: None,
            waiting: Vec::new(),
            sessions: BTreeSet::new(),
            stopped: Arc::default(),
            last_number: 0,
            warnings: LogLimit::new(WARN_EVERY),
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        message: Self::Msg,
        state: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            HaMasterMessage::Accepted { stream, peer } => state.accepted(&myself, stream, peer),
            HaMasterMessage::Open { leads } => {
                state.leads = Some(leads);
                for (stream, peer) in std::mem::take(&mut state.waiting) {
                    state.accepted(&myself, stream, peer);
                }
            }
            HaMasterMessage::Ended { number, peer, why } => {
                state.sessions.remove(&number);
                if !why.is_empty() {
                    state.warn(peer, &why);
                }
            }
            HaMasterMessage::Close { done } => {
                if let Some(accepting) = state.accepting.take() {
                    // If the accept task has ended, the port is free, and dropping `done` wakes the caller.
                    let _ = accepting.send(done);
                }
                state.disconnect();
            }
        }
        Ok(())
    }

    async fn post_stop(&self, _: ActorRef<Self::Msg>, state: &mut Self::State) -> Result<(), ActorProcessingErr> {
        state.disconnect();
        Ok(())
    }
}

impl State {
    fn disconnect(&mut self) {
        std::mem::take(&mut self.stopped).store(true, Ordering::Release);
        self.ha.signal().notify();
    }

    fn accepted(&mut self, myself: &ActorRef<HaMasterMessage>, stream: Box<dyn Stream>, peer: SocketAddr) {
        if self.accepting.is_none() || self.ha.is_slave() || self.sessions.len() + self.waiting.len() >= CONNECTIONS_MAX
        {
            let why = match self.ha.is_slave() {
                true => "this broker is a slave itself",
                false => "too many connections",
            };
            // With automatic failover this is normal, and not logged: slaves connect to an elected master during its
            // promotion.
            if self.ha.is_slave() && self.ha.member().is_some() {
                return;
            }
            return self.warn(peer, why);
        }
        match self.leads {
            None => return self.waiting.push((stream, peer)),
            Some(false) => return self.warn(peer, "this master is fenced and serves no slaves"),
            Some(true) => {}
        }
        self.last_number += 1;
        let number = self.last_number;
        self.sessions.insert(number);
        let now = now(&self.ha);
        let session = Session {
            number,
            stream,
            peer,
            ha: self.ha.clone(),
            stopped: Arc::clone(&self.stopped),
            link: Link::new(self.options.batch_max, now)
                .with_pace(self.options.bytes_per_second)
                .with_canaries(self.ha.env().canaries()),
            reports: 0,
            looked: false,
            slave: None,
            out: Vec::new(),
            written: 0,
            seen: 0,
            beginning: Vec::new(),
            greeting: self.ha.member().map(|_| Vec::new()),
            hello: None,
        };
        let myself = myself.clone();
        spawn(async move {
            let end = session.run().await;
            let why = match end {
                // Leave the position out: warnings are rate-limited by their text.
                End::Expired { .. } => "the part of the log that it needs has expired".to_owned(),
                End::Unused => String::new(),
                end => end.to_string(),
            };
            // The cast fails only if the actor has stopped.
            let _ = myself.cast(HaMasterMessage::Ended { number, peer, why });
        });
    }

    /// Logs why a connection was closed. The warning is rate-limited, because any peer can connect in a loop.
    fn warn(&mut self, peer: SocketAddr, why: &str) {
        if let Some(Pass { held_back }) = self.warnings.pass(why.to_owned(), now(&self.ha)) {
            tracing::warn!(%peer, why, held_back, "a connection on the HA port was closed");
        }
    }
}

/// Passes accepted connections to the actor, until `stop` fires or the actor has stopped.
async fn accept(
    ha: HaState,
    mut listener: Box<dyn Listener>,
    to: ActorRef<HaMasterMessage>,
    mut stop: oneshot::Receiver<oneshot::Sender<()>>,
) {
    loop {
        let accepted = match select(&mut stop, listener.accept()).await {
            Either::Left((done, _)) => Err(done),
            Either::Right((accepted, _)) => Ok(accepted),
        };
        match accepted {
            Err(done) => {
                drop(listener);
                // If the actor has dropped `stop`, there is no caller to notify.
                let _ = done.map(|done| done.send(()));
                return;
            }
            Ok(Ok((stream, peer))) => {
                if to.cast(HaMasterMessage::Accepted { stream, peer }).is_err() {
                    return;
                }
            }
            Ok(Err(error)) => {
                tracing::debug!(%error, "a connection on the HA port was not accepted");
                ha.env().clock.sleep(ACCEPT_RETRY).await;
            }
        }
    }
}

fn now(ha: &HaState) -> Millis {
    ha.env().clock.monotonic_ms()
}
