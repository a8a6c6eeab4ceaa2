//! Under SYNC_FLUSH, a batch gets the same result whether it is written alone or joined with others.

use tempfile::TempDir;

use super::*;
use crate::env::real;
use crate::ha::replicas::Needed;
use crate::proto::message::{NewRecord, encode_record};
use crate::store::{Opened, Refusal, Store, StoreOptions, TagsCode, open};

const TOPIC: &str = "Orders";

struct Supervisor;

impl Actor for Supervisor {
    type Msg = ();
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: ActorRef<()>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }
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
        let mut options = StoreOptions::new(folder.path());
        options.flush = FlushMode::Sync;
        options.segment_size = 4096;
        options.queue_file_size = 160;
        options.index_slots = 16;
        options.index_entries = 64;
        let Opened { store, writer, .. } = open(&env, options).await.unwrap();

        let minute = Duration::from_secs(60);
        let options = LogWriterOptions {
            flush: FlushMode::Sync,
            sync_timeout: minute,
            slave_timeout: minute,
            flush_interval: minute,
        };
        let quorum =
            Quorum::new(&env, Arc::clone(&store), Needed::Now(1), QuorumLimits { gap_max: 4096, in_sync_min: 1 });
        let signals = (quorum, LogSignal::default());
        let dispatch = DispatchSignal::new(Arc::default(), || {});
        let supervisor = crate::env::spawn_actor(Supervisor, (), None).await.unwrap();
        let writer = LogWriterHandle::start(&env, writer, options, dispatch, signals, &supervisor).await.unwrap();
        Fixture { store, writer, folder }
    }

    /// A batch of two records with these properties.
    fn batch(&self, properties: &str) -> AppendBatch {
        let host = "127.0.0.1:1".parse().unwrap();
        let record = NewRecord {
            topic: TOPIC,
            queue_id: 0,
            flag: 0,
            sys_flag: 0,
            born_timestamp: Millis(0),
            born_host: host,
            store_host: host,
            reconsume_times: 0,
            prepared_transaction_offset: 0,
            body: b"a book",
            properties,
            edits: &[],
        };
        let mut batch = AppendBatch::default();
        for _ in 0..2 {
            let start = batch.bytes.len();
            encode_record(&mut batch.bytes, &record).unwrap();
            batch.push(start, self.store.queue_or_create(TOPIC, 0).unwrap(), TagsCode::Fixed(0));
        }
        batch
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
