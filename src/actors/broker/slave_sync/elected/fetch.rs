//! One long poll of a slave at its elected master, and the fetching of whole tables where the response requires it.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde::de::DeserializeOwned;

use crate::access::Table;
use crate::actors::broker::slave_sync::users;
use crate::actors::state::Node;
use crate::broker::locks::SavedLocks;
use crate::broker::log_progress::{LogProgress, take_transactions};
use crate::broker::table_copy::{HOLD_MS, StillMaster, TableChangeRequest, TableChanges, TableMarks};
use crate::env::Millis;
use crate::net::ConnectionHandle;
use crate::proto::PhysicalOffset;
use crate::proto::body::accounts::StoredOffsets;
use crate::proto::body::group_history::StoredGroups;
use crate::proto::body::modes::RequestModes;
use crate::proto::body::{DeletedTopics, ExpiredQueues, TopicConfigSerializeWrapper, from_slice, to_vec};
use crate::proto::pages::{PAGE_BYTES, Paged, Pages};
use crate::proto::remoting::requests::CheckMaster;
use crate::proto::remoting::{Command, own_request, request, response};

/// The timeout of every request to the master. It allows for the hold time of a long poll.
const RESPONSE_LIMIT: Duration = Duration::from_millis(HOLD_MS + 5_000);
/// The same for a standby, and the size of its pages. A distant link that loses packets may carry only 50 KB/s.
const STANDBY_RESPONSE_LIMIT: Duration = Duration::from_secs(20);
const STANDBY_PAGE_BYTES: usize = 256 << 10;

/// An error response from the master. The connection is still usable.
#[derive(Debug, thiserror::Error)]
#[error("request {request_code} was refused with code {code}: {remark}")]
pub(super) struct Refusal {
    request_code: i32,
    code: i32,
    remark: String,
}

impl Refusal {
    /// Whether the long poll itself was refused, as by a master that is still being promoted. No table was fetched
    /// then.
    pub(super) fn is_of_long_poll(&self) -> bool {
        self.request_code == own_request::WAIT_TABLE_CHANGE
    }
}

/// The tables that one poll of the master fetched. One unreadable table fails the whole poll: the slave must not
/// acknowledge changes that it lacks.
#[derive(Default)]
pub(super) struct Fetched {
    /// The response to the long poll. Its `marks` are the table versions that the slave has after applying this poll.
    pub news: TableChanges,
    pub topics: Option<TopicConfigSerializeWrapper>,
    pub groups: Option<StoredGroups>,
    pub modes: Option<RequestModes>,
    pub locks: Option<SavedLocks>,
    pub users: Option<Table>,
    pub offsets: Option<StoredOffsets>,
    pub progress: Option<LogProgress>,
    pub deleted: Option<DeletedTopics>,
    pub expired: Option<ExpiredQueues>,
    /// How long fetching the offsets and the delay progress took, if they were fetched.
    pub progress_ms: Option<u64>,
    /// The offsets have changed, and a later poll fetches them.
    pub defers_offsets: bool,
    /// Where the master's log ended after the last table was fetched; 0 if none was.
    pub log_end: u64,
}

pub(super) struct Fetch<'a> {
    pub node: &'a Node,
    pub connection: &'a ConnectionHandle,
    /// Until this time, offsets and delay progress are fetched only after an offset reset or a deletion. This limits
    /// the master's load.
    pub rests_until: Millis,
    /// Whether the start of this slave's log has moved since it last fetched the next offsets of the master's queues
    /// whose messages have all expired.
    pub has_new_start: bool,
    pub is_of_standby: bool,
}

impl Fetch<'_> {
    pub(super) async fn run(&self, question: &TableChangeRequest) -> Result<Fetched> {
        let long_poll = Command::request(own_request::WAIT_TABLE_CHANGE).with_body(to_vec(question));
        let mut news: TableChanges = from_slice(&self.call(long_poll).await?.body)?;
        let marks = news.marks;
        let seen = question.seen.filter(|seen| seen.run == news.marks.run);
        let moved = |mark: fn(&TableMarks) -> u64| seen.is_none_or(|seen| mark(&seen) != mark(&marks));
        let was_reset = moved(|marks| marks.resets);
        let mut fetched = Fetched {
            topics: self.pages(news.topics.is_none(), request::GET_ALL_TOPIC_CONFIG).await?,
            groups: self.pages(news.groups.is_none(), request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG).await?,
            modes: self.pages(moved(|marks| marks.modes), request::GET_ALL_MESSAGE_REQUEST_MODE).await?,
            locks: self.pages(moved(|marks| marks.locks), own_request::GET_QUEUE_LOCKS).await?,
            ..Fetched::default()
        };
        crate::sometimes!(seen.is_some() && fetched.modes.is_some(), "a slave fetched a changed consume mode");
        if moved(|marks| marks.users as u64) && users::are_copied(self.node) {
            fetched.users = Some(users::fetch(self.node, self.connection).await?);
        }

        let begun = self.node.now();
        let mut delays = None;
        let needs_offsets = was_reset || news.commits.as_ref().is_some_and(|commits| commits.entries.is_none());
        match seen.filter(|_| !needs_offsets && begun < self.rests_until) {
            Some(seen) => {
                fetched.defers_offsets = seen.offsets != marks.offsets;
                news.marks.offsets = seen.offsets;
                news.marks.delays = seen.delays;
            }
            None => {
                let wants_offsets = needs_offsets || moved(|marks| marks.offsets);
                fetched.offsets = self.pages(wants_offsets, request::GET_ALL_CONSUMER_OFFSET).await?;
                delays = self.table(moved(|marks| marks.delays), request::GET_ALL_DELAY_OFFSET).await?;
                fetched.progress_ms = (wants_offsets || delays.is_some()).then(|| self.node.now().since(begun));
            }
        }
        // A slave cannot learn from the log the next offset of a queue whose messages have all expired, so it fetches
        // those offsets. It does so after a topic's deletion too, which can erase them for a newer topic of the same
        // name.
        let has_missed = news.log_min > 0 && (was_reset || self.has_new_start);
        fetched.expired = self.pages(has_missed, own_request::GET_EXPIRED_QUEUES).await?;
        fetched.deleted = self.pages(was_reset, own_request::GET_DELETED_TOPICS).await?;

        if fetched.has_tables() {
            // Check that the peer is still the same master: the connection survives a reopening of its store, and any
            // broker serves tables.
            let check =
                Command::request(own_request::CHECK_MASTER).with_ext(&CheckMaster { epoch: Some(question.epoch) });
            let master: StillMaster = from_slice(&self.call(check).await?.body)?;
            ensure!(master.run == marks.run, "the master has reopened its store");
            fetched.log_end = master.log_end;
            let transactions = fetched.offsets.as_mut().map(|theirs| take_transactions(&mut theirs.offsets));
            let transactions = transactions.filter(|theirs| !theirs.offset_table.is_empty());
            if delays.is_some() || transactions.is_some() {
                fetched.progress = Some(LogProgress { end: PhysicalOffset(master.log_end), delays, transactions });
            }
        }
        Ok(Fetched { news, ..fetched })
    }

    async fn call(&self, command: Command) -> Result<Command> {
        let request_code = command.code;
        let limit = if self.is_of_standby { STANDBY_RESPONSE_LIMIT } else { RESPONSE_LIMIT };
        let answer = self.connection.call(&*self.node.env.clock, command, limit).await?;
        match answer.code {
            response::SUCCESS => Ok(answer),
            code => Err(Refusal { request_code, code, remark: answer.remark.unwrap_or_default() }.into()),
        }
    }

    async fn table<T: DeserializeOwned>(&self, needed: bool, code: i32) -> Result<Option<T>> {
        if !needed {
            return Ok(None);
        }
        let answer = self.call(Command::request(code)).await?;
        from_slice(&answer.body).map(Some).with_context(|| format!("cannot read the response to request {code}"))
    }

    async fn pages<T: Paged>(&self, needed: bool, code: i32) -> Result<Option<T>> {
        let mut pages = Pages::new(code, if self.is_of_standby { STANDBY_PAGE_BYTES } else { PAGE_BYTES });
        let mut next = needed.then(|| pages.first());
        while let Some(command) = next {
            let answer = self.call(command).await?;
            next = pages.take(&answer).with_context(|| format!("cannot read the response to request {code}"))?;
        }
        Ok(pages.into_table())
    }
}

impl Fetched {
    /// Whether any table was fetched by a separate request, besides the long poll.
    fn has_tables(&self) -> bool {
        let Fetched { topics, groups, modes, locks, users, deleted, expired, progress_ms, .. } = self;
        let settings = topics.is_some() || groups.is_some() || modes.is_some() || locks.is_some() || users.is_some();
        settings || deleted.is_some() || expired.is_some() || progress_ms.is_some()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::broker::table_copy::{Commits, Delta};
    use crate::net::{NoRequests, connect};
    use crate::proto::body::DataVersion;
    use crate::server::for_tests::LIMIT;
    use crate::server::members_for_tests::{ScriptedPeer, TestBroker};

    fn unchanged<V>() -> Option<Delta<V>> {
        Some(Delta { version: DataVersion::default(), put: Vec::new(), removed: Vec::new() })
    }

    /// Polls a master that responds with these `marks` and `commits`, as a slave that has seen the default marks.
    async fn poll(node: &Node, marks: TableMarks, commits: Option<Commits>, is_resting: bool) -> Fetched {
        let news = TableChanges { marks, commits, topics: unchanged(), groups: unchanged(), ..TableChanges::default() };
        let news = to_vec(&news);
        let body_for = move |code: i32| match code {
            own_request::WAIT_TABLE_CHANGE => news.clone(),
            own_request::CHECK_MASTER => to_vec(&StillMaster::default()),
            own_request::GET_DELETED_TOPICS => to_vec(&DeletedTopics::default()),
            request::GET_ALL_CONSUMER_OFFSET => to_vec(&StoredOffsets::default()),
            _ => Vec::new(),
        };
        let (_master, address) = ScriptedPeer::start(body_for).await;
        let connection = connect(&node.env, &address, Arc::new(NoRequests), LIMIT).await.unwrap();
        let rests_until = if is_resting { Millis(i64::MAX) } else { node.now() };
        let fetch = Fetch { node, connection: &connection, rests_until, has_new_start: false, is_of_standby: false };
        let question = TableChangeRequest { seen: Some(TableMarks::default()), ..TableChangeRequest::default() };
        fetch.run(&question).await.unwrap()
    }

    #[tokio::test]
    async fn a_slave_fetches_moved_offsets_after_its_rest_and_at_once_if_the_master_waits_for_them() {
        let broker = TestBroker::alone().await;
        let node = &broker.backend.node;
        let moved = TableMarks { offsets: 1, ..TableMarks::default() };
        let deferred = poll(node, moved, None, true).await;
        assert!(deferred.offsets.is_none() && deferred.defers_offsets);
        assert_eq!(deferred.news.marks.offsets, 0, "the next poll finds them moved again");
        assert!(poll(node, moved, None, false).await.offsets.is_some());

        let reset = TableMarks { resets: 1, ..moved };
        assert!(poll(node, reset, None, true).await.offsets.is_some());
        let too_many = Commits { count: 1, entries: None };
        assert!(poll(node, moved, Some(too_many), true).await.offsets.is_some());
        broker.stop().await;
    }
}
