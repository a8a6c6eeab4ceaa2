//! The store: commit log, consume queues, index and recovery.
//!
//! ```text
//!            AppendBatch ─► LogWriter ─► segments ─┐            one writer, owned by one actor
//!                              │                   ├─► Store::read, record_at, offset_by_time
//!                              └─► ConsumeQueue ───┘            any number of readers, never waiting for it
//! ```
//! Reading order: `options`, [`batch`] and [`error`] (what goes in and what can go wrong), `segment` and
//! `commit_log`, [`consume_queue`], `derive` (what follows from a record), `writer`, `read` and
//! `time_search`, [`recovery`].

mod ahead;
mod ballast;
pub mod batch;
pub mod check;
pub mod checkpoint;
mod cold;
mod commit_log;
pub mod config_journal;
pub mod consume_queue;
mod damage;
mod delete;
pub mod deduplication;
mod deleted_topics;
pub mod derive;
mod dispatcher;
pub mod epoch;
pub mod error;
mod expire;
pub(crate) mod fetched;
mod fitness;
pub(crate) mod format;
mod handle;
pub(crate) mod holds;
pub mod index;
pub(crate) mod lite;
mod old_ends;
mod one_message;
mod options;
pub mod parked;
pub(crate) mod paths;
mod positions;
mod preload;
mod query;
mod queue_table;
mod queues;
pub(crate) mod private_file;
pub(crate) mod private_folders;
mod read;
mod records;
pub mod recovery;
pub mod retention;
mod rewrite;
mod segment;
pub(crate) mod segment_size;
mod seldom;
mod state;
mod system_topic;
pub(crate) mod tier;
mod time_search;
pub mod timer;
mod transfer;
mod trash;
mod writer;
pub use crate::env::trouble::Trouble;
pub use batch::{AppendBatch, AppendItem, AppendResult, GroupId, Stored, TagsCode};
pub(crate) use cold::Wait;
pub use consume_queue::{ConsumeQueue, QueueEntry, WaiterId};
pub use deduplication::{Deduplication, UniqueSend};
pub use dispatcher::{Dispatched, Dispatcher};
pub use error::{OpenError, Refusal, StoreError};
pub use handle::Store;
pub use index::{KeyHasher, KeyHashes, key_hashes};
pub(crate) use one_message::Presence;
pub use options::{FlushMode, StoreOptions};
pub use query::QueryAnswer;
pub use read::{EntryForFilter, MessageFilter, Portion, ReadLimits, ReadOutcome, ReadStatus};
pub use recovery::Opened;
pub(crate) use system_topic::SystemTopic;
pub use time_search::Boundary;
pub use writer::{JobDone, LogWriter, Progress, ReplicateError, Split, SyncDone};
#[cfg(feature = "internals")]
pub use {
    consume_queue::CQ_UNIT_SIZE,
    handle::Statistics,
    recovery::{RecoveryReport, Repair, open},
};

#[cfg(test)]
pub(crate) mod testing;
#[cfg(test)]
mod tests;
