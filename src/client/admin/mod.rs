//! Cluster administration: topics, groups, offsets, routes, message queries and statistics. Start with [`Admin`].

#[cfg(feature = "operations")]
mod as_client;
mod brokers;
mod controllers;
mod departed;
mod elections;
mod groups;
mod guards;
mod lag;
mod members;
mod messages;
mod modes;
mod nameservers;
mod offsets;
mod order;
mod reports;
mod roster;
mod running_info;
mod servers;
mod statistics;
mod tables;
#[cfg(feature = "operations")]
mod teams;
#[cfg(feature = "operations")]
mod whereabouts;
mod tier;
mod topics;
mod transactions;
mod unfinished;
mod users;

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use self::brokers::MissedMasters;
pub(crate) use self::running_info::RunningInfo;
use super::error::Error;
use super::instance::Shared;
use super::remote::ANSWER_LIMIT;
use super::{Client, MessageQueue};
use crate::proto::body::{ClusterInfo, TopicRouteData};
use crate::proto::pages::{PAGE_BYTES, Paged, Pages};
use crate::proto::remoting::Command;
pub(crate) use controllers::Controllers;
pub use lag::GroupLag;
#[cfg(feature = "operations")]
pub(crate) use messages::{Gaps, Search};
pub use offsets::ResetTo;
pub(crate) use reports::{IN_FLIGHT, Wanted};
pub(crate) use roster::KnownGroups;
pub use statistics::TopicTraffic;
#[cfg(feature = "operations")]
pub(crate) use unfinished::{REPLACEMENTS, UNFINISHED_COMMANDS};

/// The timeout of an admin request that changes something, or that a broker forwards to a consumer. The usual 3 s are
/// too short for many concurrent changes: an Apache broker applies them one at a time, and for each writes a file and
/// notifies all NameServers before it responds. A forwarded request may take 10 s.
const CHANGE_LIMIT: Duration = Duration::from_secs(15);

/// Manages topics, groups and offsets, and looks up routes and messages. Cheap to clone; created by [`Client::admin`].
/// The `metaq` commands and the HTTP API administer the servers themselves.
///
/// A change is refused where its command would refuse it or need a flag, and while a replica group that it concerns is
/// down. It is sent to each master in turn, stops at the first error, and is not rolled back at the masters that have
/// applied it. All changes are safe to repeat. Reads go to a slave while its master is down. With
/// automatic failover, a read of one queue waits up to 10 s for an election.
///
/// ```
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let data = tempfile::tempdir()?;
/// # let cluster = metaq::Embedded::start(data.path(), "diskSpaceEnoughBytes=1").await?;
/// # let client = metaq::client::Client::new(cluster.nameserver())?;
/// let admin = client.admin();
/// admin.create_topic("Orders", 8).await?;
/// for queue in admin.queues("Orders").await? {
///     println!("{}/{} ends at {}", queue.broker_name, queue.queue_id, admin.max_offset(&queue).await?);
/// }
/// assert_eq!(admin.queues("Orders").await?.len(), 8);
/// assert_eq!(admin.lag("billing", None).await?.total(), 0);
/// # client.close().await;
/// # cluster.stop().await?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct Admin {
    client: Arc<Shared>,
    missed: Arc<Mutex<MissedMasters>>,
    /// The broker names that are known to have no automatic failover. After a refused read, the client asks the
    /// NameServers whether the master has changed. Apache's brokers refuse many reads, so this set saves those
    /// requests.
    without_failover: Arc<Mutex<BTreeSet<String>>>,
    /// A label for the running `metaq` command, set by `Admin::for_line`. It is sent with each request that changes
    /// offsets, so that the brokers record which command made the change.
    line: Option<String>,
}

impl fmt::Debug for Admin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Admin").field("client", &self.client.id).finish_non_exhaustive()
    }
}

impl Client {
    /// Returns the admin API of the cluster.
    pub fn admin(&self) -> Admin {
        Admin { client: Arc::clone(&self.shared), missed: Arc::default(), without_failover: Arc::default(), line: None }
    }
}

impl Admin {
    /// All clusters and brokers that the NameServers know.
    ///
    /// # Errors
    /// [`Error::NoNameServer`].
    pub async fn clusters(&self) -> Result<ClusterInfo, Error> {
        self.client.cluster_info().await
    }

    /// A topic's route, fetched from a NameServer without caching.
    ///
    /// # Errors
    /// [`Error::NoRoute`] if there is no such topic, or no NameServer responds.
    pub async fn route(&self, topic: &str) -> Result<TopicRouteData, Error> {
        self.client.fetch_route(topic).await
    }

    /// The readable queues of a topic, sorted by broker name and queue id.
    ///
    /// # Errors
    /// As [`Admin::route`].
    pub async fn queues(&self, topic: &str) -> Result<Vec<MessageQueue>, Error> {
        Ok(self.client.fresh_route(topic).await?.readable.clone())
    }

    async fn ask(&self, address: &str, command: Command) -> Result<Command, Error> {
        self.client.ask(address, command, ANSWER_LIMIT).await
    }

    /// Fetches a whole table from a broker with the request `code`, in pages if the broker supports paging.
    async fn pages<T: Paged>(&self, address: &str, code: i32) -> Result<T, Error> {
        self.pages_of(address, &Command::request(code)).await
    }

    async fn pages_of<T: Paged>(&self, address: &str, request: &Command) -> Result<T, Error> {
        let malformed = |what: String| Error::Malformed { address: address.to_owned(), what };
        let mut pages = Pages::of(request.clone(), PAGE_BYTES);
        let mut next = Some(pages.first());
        while let Some(command) = next {
            next = pages.take(&self.ask(address, command).await?).map_err(|error| malformed(error.to_string()))?;
        }
        pages.into_table().ok_or_else(|| malformed("no table".to_owned()))
    }

    /// Sends a request with the longer `CHANGE_LIMIT`: a change, or a request that the server forwards.
    async fn change(&self, address: &str, command: Command) -> Result<Command, Error> {
        self.client.ask(address, command, CHANGE_LIMIT).await
    }

    /// Sends a change, and discards the response if it is a success.
    async fn send_change(&self, address: &str, command: Command) -> Result<(), Error> {
        self.change(address, command).await.map(drop)
    }
}

// A service spawns its work, so the calls that change something have to be `Send`. No test of their effects would notice.
const _: fn(Admin, super::TopicConfig, super::SubscriptionGroupConfig, MessageQueue) = |admin, topic, group, queue| {
    fn is_send(_: impl Send) {}
    is_send(async move {
        let _ = admin.create_topic("", 1).await;
        let _ = admin.put_topic(&topic).await;
        let _ = admin.delete_topic("").await;
        let _ = admin.fix_queues("", &Default::default()).await;
        let _ = admin.unfix_queues("").await;
        let _ = admin.put_group(&group).await;
        let _ = admin.delete_group("", true).await;
        let _ = admin.commit("", &queue, 0).await;
        let _ = admin.reset("", "", ResetTo::Begin).await;
        let _ = admin.reset_queue("", &queue, 0).await;
        let _ = admin.clone_offsets("", "", None).await;
    });
};
