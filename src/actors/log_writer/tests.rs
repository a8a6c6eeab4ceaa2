//! Tests of the log writer under SYNC_FLUSH, on a real store.

use tempfile::TempDir;

use super::*;
use crate::env::real;
use crate::ha::replicas::Needed;
use crate::proto::controller::Group;
use crate::proto::message::{BodyCrc, NewRecord, Parsed, encode_record, parse};
use crate::store::{Opened, Refusal, Store, StoreOptions, TagsCode, open};

const TOPIC: &str = "Orders";

/// Ignores all messages.
struct Idle;

impl Actor for Idle {
    type Msg = LogMessage;
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: ActorRef<LogMessage>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }
}

/// An empty store with SYNC_FLUSH.
async fn open_store(folder: &TempDir) -> Opened {
    let mut options = StoreOptions::new(folder.path());
    options.flush = FlushMode::Sync;
    options.segment_size = 4096;
    options.queue_file_size = 160;
    options.index_slots = 16;
    options.index_entries = 64;
    open(&real::env(), options).await.unwrap()
}

fn quorum_of(store: &Arc<Store>) -> Quorum {
    Quorum::new(&real::env(), Arc::clone(store), Needed::Now(1), QuorumLimits { gap_max: 4096, in_sync_min: 1 })
}

/// A batch of two records with these properties.
fn batch_for(store: &Store, topic: &str, properties: &str) -> AppendBatch {
    let host = "127.0.0.1:1".parse().unwrap();
    let record = NewRecord::plain(topic, b"a book", properties, host, Millis(0));
    let mut batch = AppendBatch::default();
    for _ in 0..2 {
        let start = batch.bytes.len();
        encode_record(&mut batch.bytes, &record).unwrap();
        batch.push(start, store.queue_or_create(topic, 0).unwrap(), TagsCode::Fixed(0));
    }
    batch
}

/// A log writer with SYNC_FLUSH on an empty store.
struct Fixture {
    store: Arc<Store>,
    writer: LogWriterHandle,
    folder: TempDir,
}

impl Fixture {
    async fn start() -> Fixture {
        let env = real::env();
        let folder = tempfile::tempdir().unwrap();
        let Opened { store, writer, .. } = open_store(&folder).await;

        let minute = Duration::from_secs(60);
        let options = LogWriterOptions {
            flush: FlushMode::Sync,
            sync_timeout: minute,
            slave_timeout: minute,
            flush_interval: minute,
        };
        let signals = (quorum_of(&store), LogSignal::default());
        let dispatch = DispatchSignal::new(Arc::default(), || {});
        let supervisor = crate::env::spawn_actor(Idle, (), None).await.unwrap();
        let writer = LogWriterHandle::start(&env, writer, options, dispatch, signals, &supervisor).await.unwrap();
        Fixture { store, writer, folder }
    }

    fn batch(&self, properties: &str) -> AppendBatch {
        batch_for(&self.store, TOPIC, properties)
    }

    /// Queues all batches before the writer runs, so that one `Write` handles them.
    async fn append_together<const N: usize>(&self, batches: [AppendBatch; N]) -> Vec<Appended> {
        let replies = batches.map(|batch| self.writer.append(batch, true));
        futures::future::try_join_all(replies).await.unwrap()
    }
}

#[tokio::test]
async fn joined_batches_come_back_as_they_are_in_the_log() {
    let fixture = Fixture::start().await;
    let batches = [fixture.batch(""), fixture.batch(&lite::ending(TOPIC, "room")), fixture.batch("")];

    let replies = fixture.append_together(batches).await;

    let returned: Vec<u8> = replies.into_iter().flat_map(|appended| appended.batch.bytes).collect();
    let segment = fixture.folder.path().join("commitlog/00000000000000000000");
    let log = real::env().disk.read_to_end(&segment, 1 << 20).unwrap();
    assert_eq!(returned, log[..returned.len()]);
}

#[tokio::test]
async fn a_full_disk_takes_exactly_the_batches_that_make_room() {
    let fixture = Fixture::start().await;
    fixture.append_together([fixture.batch("")]).await;
    fixture.store.set_disk_full(Some("the disk is full".to_owned()));
    let flags = [false, true, true, false, false, true];
    let batches = flags.map(|makes_room| AppendBatch { makes_room, ..fixture.batch("") });

    let replies = fixture.append_together(batches).await;

    for (makes_room, appended) in flags.into_iter().zip(replies) {
        match &appended.results[0] {
            Ok(_) => assert!(makes_room, "an ordinary send was stored"),
            Err(StoreError::Refused { refusal: Refusal::DiskFull, .. }) if !makes_room => {}
            Err(error) => panic!("a batch with makes_room={makes_room} failed: {error}"),
        }
    }
}

#[tokio::test]
async fn each_second_copy_stands_alone_and_a_failed_message_gets_none() {
    let fixture = Fixture::start().await;
    let mut linked = fixture.batch("");
    let group = linked.items[0].group;
    linked.items[1].group = group;
    linked.link(group);
    let retries = batch_for(&fixture.store, "%RETRY%billing", "");

    let replies = fixture.append_together([linked, retries]).await;

    let is_continued = |batch: &AppendBatch| match parse(&batch.bytes, BodyCrc::Trust) {
        Ok(Parsed::Record(first)) => seal::is_continued(&first),
        _ => panic!("the batch begins with no record"),
    };
    let copied = copies::of(&replies[0].batch, &replies[0].results);
    assert_eq!(copied.items.len(), 2);
    assert!(is_continued(&replies[0].batch) && !is_continued(&copied));
    assert!(replies[1].results.iter().all(Result::is_ok));
    assert!(copies::of(&replies[1].batch, &replies[1].results).items.is_empty());
}

#[tokio::test]
async fn a_master_that_has_resigned_confirms_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let opened = open_store(&folder).await;
    let quorum = quorum_of(&opened.store);
    quorum.set_for_member(2_000);
    quorum.lead(1, Arc::new(Group { master: Some(1), set: [1].into(), min_in_sync: 1, ..Group::default() }));
    assert!(quorum.replicated().is_some());
    quorum.resign();
    assert_eq!(quorum.replicated(), None);
}

/// The state of a writer that gets only the messages that the test passes to it. Its own go to the returned actor.
async fn stepped_writer(store: &Arc<Store>, writer: LogWriter) -> (State, ActorRef<LogMessage>) {
    let myself = crate::env::spawn_actor(Idle, (), None).await.unwrap();
    let arguments = Arguments {
        env: real::env(),
        writer,
        pending: Arc::default(),
        flush: FlushMode::Sync,
        timing: Arc::default(),
        dispatch: DispatchSignal::new(Arc::default(), || {}),
        quorum: quorum_of(store),
        signal: LogSignal::default(),
    };
    (LogWriterActor.pre_start(myself.clone(), arguments).await.unwrap(), myself)
}

#[tokio::test]
async fn the_store_is_closed_only_once_no_fsync_and_no_background_job_runs() {
    let folder = tempfile::tempdir().unwrap();
    let Opened { store, mut writer, .. } = open_store(&folder).await;
    append(&mut writer, &mut batch_for(&store, TOPIC, ""), &mut Vec::new()).await;
    let sync = writer.start_sync().unwrap();
    let (mut state, myself) = stepped_writer(&store, writer).await;

    let (reply, _closed) = ractor::concurrency::oneshot::<Result<(), StoreError>>();
    LogWriterActor.handle(myself.clone(), LogMessage::Close { reply: reply.into() }, &mut state).await.unwrap();
    assert!(state.writer.is_some(), "an fsync runs");

    state.jobs = 1;
    let done = sync.await;
    LogWriterActor.handle(myself, LogMessage::Synced { done }, &mut state).await.unwrap();
    assert!(state.writer.is_some(), "a job runs");

    state.jobs = 0;
    state.close_if_idle().await;
    assert!(state.writer.is_none());
}

#[tokio::test]
async fn the_sender_of_a_queued_batch_learns_that_the_writer_has_stopped() {
    let folder = tempfile::tempdir().unwrap();
    let Opened { store, writer, .. } = open_store(&folder).await;
    let (state, _) = stepped_writer(&store, writer).await;
    let queue_of_handles = Arc::clone(&state.pending);
    let (reply, mut appended) = tokio::sync::oneshot::channel();
    let batch = batch_for(&store, TOPIC, "");
    let queued = PendingBatch { batch, results: Vec::new(), wait: true, needs_slaves: true, reply: Reply::Once(reply) };
    queue_of_handles.lock().push(queued);

    drop(state);

    assert!(matches!(appended.try_recv(), Err(tokio::sync::oneshot::error::TryRecvError::Closed)));
}
