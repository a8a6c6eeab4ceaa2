//! A broker's side of automatic failover.
//!
//! [`Failover`] lives as long as the broker, while a *run* lasts from one opening of the store to the next.

mod links;
mod standing;

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;

use self::links::Links;
pub use self::standing::{FailoverStatus, Phase, Standing};
use crate::env::Env;
use crate::proto::controller::{MasterRequest, Wish};

/// How long the controllers get to confirm a probe: clients wait a second for their locks.
const PROBE_LIMIT: Duration = Duration::from_millis(700);

/// What all runs of a broker share. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Failover(Arc<Inner>);

struct Inner {
    name: String,
    standing: watch::Sender<Standing>,
    links: Arc<Links>,
}

impl Failover {
    /// Sends nothing yet.
    pub(crate) fn new(env: &Env, name: &str, controllers: Vec<String>, interval: Duration) -> Failover {
        let links = Links::new(env, controllers, interval);
        Failover(Arc::new(Inner { name: name.to_owned(), standing: watch::Sender::default(), links }))
    }

    /// As it is now.
    pub(crate) fn standing(&self) -> Standing {
        self.0.standing.borrow().clone()
    }

    /// Tells of each change.
    pub(crate) fn watch(&self) -> watch::Receiver<Standing> {
        self.0.standing.subscribe()
    }

    /// Whether a majority of the controllers confirms, after this call began, that this broker is the master.
    pub(crate) async fn probe_controllers(&self) -> bool {
        let Some(request) = self.request(Wish::Probe) else { return false };
        let group = self.0.links.ask_leader(&request, PROBE_LIMIT).await;
        group.is_ok_and(|group| (group.master, group.epoch) == (Some(request.id), request.epoch))
    }

    /// `None` unless this broker is the master.
    fn request(&self, wish: Wish) -> Option<MasterRequest> {
        let standing = self.standing();
        let (id, epoch) = (standing.id.filter(|_| standing.is_elected())?, standing.epoch());
        Some(MasterRequest { name: self.0.name.clone(), id, epoch, wish })
    }
}
