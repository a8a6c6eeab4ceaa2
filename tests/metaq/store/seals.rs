//! The seal of a record: a checksum over all of it, and the link that keeps a batch whole.

use metaq::env::Millis;
use metaq::proto::message::record::{BodyCrc, PROPERTIES_MAX, Parsed, RecordView};
use metaq::proto::message::{NewRecord, encode_record, parse, patch_offsets, seal};
use metaq::proto::{PhysicalOffset, QueueOffset};
use metaq::store::{AppendBatch, FlushMode, ReplicateError, Stored, TagsCode};

use super::support::{FIRST_SEGMENT, Running, START, World, message, overwrite};

const AMOUNT: &str = "amount\u{1}100\u{2}";
/// The properties of a lite record, which have to stay its last ones.
const LITE: &str = "amount\u{1}100\u{2}INNER_MULTI_DISPATCH\u{1}%LMQ%$T$room\u{2}\
                    INNER_MULTI_QUEUE_OFFSET\u{1}0000000000000000000\u{2}LITE_LIFE\u{1}0000000000000000000\u{2}";

fn view(bytes: &[u8]) -> RecordView<'_> {
    let Ok(Parsed::Record(record)) = parse(bytes, BodyCrc::VerifyRecord) else { panic!("no record: {bytes:?}") };
    record
}

fn log_of(world: &World, running: &Running) -> Vec<u8> {
    std::fs::read(world.path(FIRST_SEGMENT)).unwrap()[..running.writer.end().0 as usize].to_vec()
}

/// The only record of a log.
async fn stored(properties: &str) -> Vec<u8> {
    let mut world = World::new(FlushMode::Async);
    world.options.segment_size = 1 << 16;
    let mut running = world.open().await;
    running.send_with(&message("T", 0, b"body", properties)).await.unwrap();
    log_of(&world, &running)
}

/// Appends a single message with the body 0, and a batch with the bodies 1 to 3.
async fn append_batch(running: &mut Running) -> Vec<Stored> {
    let mut batch = AppendBatch::default();
    running.add(&mut batch, &message("T", 0, &[0], AMOUNT));
    let group = batch.next_group();
    for body in 1..=3 {
        let start = batch.bytes.len();
        encode_record(&mut batch.bytes, &message("T", 0, &[body], AMOUNT)).unwrap();
        batch.push_to_group(start, running.store.queue("T", 0).unwrap(), TagsCode::Fixed(0), group);
    }
    batch.link(group);
    running.append(&mut batch).await.into_iter().map(Result::unwrap).collect()
}

#[tokio::test]
async fn every_flipped_bit_of_a_record_is_found() {
    for properties in ["", AMOUNT, "amount\u{1}100", LITE] {
        let mut bytes = stored(properties).await;
        assert_eq!(view(&bytes).properties().trim_end_matches('\u{2}'), properties.trim_end_matches('\u{2}'));
        for bit in 0..bytes.len() * 8 {
            bytes[bit / 8] ^= 1 << (bit % 8);
            let parsed = parse(&bytes, BodyCrc::VerifyRecord);
            let passes = matches!(parsed, Ok(Parsed::Record(record)) if record.physical_offset().0 == 0);
            assert!(!passes, "bit {} of byte {} with {properties:?}", bit % 8, bit / 8);
            bytes[bit / 8] ^= 1 << (bit % 8);
        }
    }
}

#[tokio::test]
async fn a_record_ends_with_rocketmqs_checksum_or_with_its_lite_mark() {
    for properties in ["", AMOUNT, "amount\u{1}100"] {
        assert_eq!(view(&stored(properties).await).check_property_crc(), Ok(()), "{properties:?}");
    }
    assert!(stored(LITE).await.ends_with(LITE.as_bytes()));
}

#[tokio::test]
async fn a_copy_without_room_for_a_seal_is_stored_all_the_same() {
    for (len, grows_by) in [(PROPERTIES_MAX - seal::SIZE, seal::SIZE), (PROPERTIES_MAX - seal::SIZE + 1, 0)] {
        let properties = format!("A\u{1}{}\u{2}", "a".repeat(len - 3));
        let bytes = stored(&properties).await;
        assert_eq!(view(&bytes).properties_bytes().len(), len + grows_by);
        assert_eq!(view(&bytes).properties(), properties);
    }
}

/// Release 0.7.0 and RocketMQ copy all properties into retries and delayed deliveries.
#[tokio::test]
async fn a_seal_that_another_broker_has_copied_is_no_corruption_no_link_and_no_property() {
    let world = World::new(FlushMode::Async);
    let mut running = world.open().await;
    let first_of_batch = append_batch(&mut running).await[1].physical.0 as usize;
    let log = log_of(&world, &running);
    let lite = stored(LITE).await;
    assert!(seal::is_continued(&view(&log[first_of_batch..])));

    for original in [view(&log[first_of_batch..]), view(&lite)] {
        for added in ["", "RETRY_TOPIC\u{1}T\u{2}"] {
            let properties = [str::from_utf8(original.properties_bytes()).unwrap(), added].concat();
            let mut bytes = Vec::new();
            encode_record(&mut bytes, &NewRecord::copy_of(&original, "Copies", &properties)).unwrap();
            let a_segment_later = PhysicalOffset(original.physical_offset().0 + (1 << 30));
            patch_offsets(&mut bytes, QueueOffset(0), a_segment_later, Millis(START));
            let copy = view(&bytes);
            assert!(!seal::is_continued(&copy));
            assert_eq!(copy.properties(), format!("{}{added}", original.properties()));
        }
    }
}

#[tokio::test]
async fn a_rebuilt_queue_gets_no_record_with_a_corrupt_topic() {
    let world = World::new(FlushMode::Async);
    let mut running = world.open().await;
    let stored = append_batch(&mut running).await;
    let topic_at = stored[1].end.0 - (seal::SIZE + AMOUNT.len() + 3) as u64;
    running.close().await;
    overwrite(&world, FIRST_SEGMENT, topic_at, b"U");
    std::fs::remove_dir_all(world.path("consumequeue/T")).unwrap();

    let running = world.open().await;
    assert_eq!(Vec::from_iter(running.report.damage()), [(stored[1].physical, stored[1].end)]);
    assert_eq!((running.firsts("T", 0), running.store.topics().len()), (vec![0, 2, 3], 1));
}

#[tokio::test]
async fn a_power_cut_leaves_a_whole_batch_or_none_of_it() {
    // The record that is lost, how many of its bytes have arrived, and how many messages remain.
    for (lost, arrived, kept) in [(1, 0, 1), (2, 0, 1), (3, 0, 1), (3, 100, 1), (4, 0, 4)] {
        let kept = Vec::from_iter(0..kept);
        let world = World::new(FlushMode::Sync);
        let mut running = world.open().await;
        let stored = append_batch(&mut running).await;
        drop(running);
        if let Some(lost) = stored.get(lost) {
            let from = lost.physical.0 + arrived;
            overwrite(&world, FIRST_SEGMENT, from, &vec![0; (lost.end.0 - from) as usize]);
        }

        let mut running = world.open().await;
        assert_eq!(running.firsts("T", 0), kept, "record {lost} is lost");
        assert_eq!(running.send("T", 0, &[9]).await.unwrap().queue_offset.0, kept.len() as u64);
        drop(running);
        assert_eq!(world.open().await.firsts("T", 0), [kept, vec![9]].concat(), "nothing of the batch comes back");
    }
}

#[tokio::test]
async fn a_torn_batch_is_cut_although_it_has_the_time_of_the_last_fsync() {
    let world = World::new(FlushMode::Sync);
    let mut running = world.open().await;
    running.send("T", 0, &[9]).await.unwrap();
    running.sync().await.unwrap();
    running.maintain(START + 2_000).await;
    let last = append_batch(&mut running).await[3];
    drop(running);
    overwrite(&world, FIRST_SEGMENT, last.physical.0, &vec![0; (last.end.0 - last.physical.0) as usize]);

    assert_eq!(world.open().await.firsts("T", 0), [9, 0]);
}

#[tokio::test]
async fn confirmed_records_stay_when_the_rest_of_their_batch_is_destroyed() {
    let world = World::new(FlushMode::Sync);
    let mut running = world.open().await;
    let last = append_batch(&mut running).await[3];
    running.sync().await.unwrap();
    running.maintain(START + 2_000).await;
    drop(running);
    overwrite(&world, FIRST_SEGMENT, last.physical.0, &vec![0; (last.end.0 - last.physical.0) as usize]);

    assert_eq!(world.open().await.firsts("T", 0), [0, 1, 2]);
}

#[tokio::test]
async fn a_slave_appends_and_shows_a_batch_as_a_whole() {
    let there = World::new(FlushMode::Async);
    let mut master = there.open().await;
    let stored = append_batch(&mut master).await;
    let log = log_of(&there, &master);
    let here = World::new(FlushMode::Async);
    let mut slave = here.open().await;
    slave.writer.set_following(true);
    slave.writer.set_confirm_limit(Some(stored[2].end));
    let batch_at = stored[1].physical;

    let appended = slave.writer.append_replicated(PhysicalOffset(0), &log[..log.len() - 1]).await;
    assert_eq!(appended.unwrap() as u64, batch_at.0);

    let rest = &log[batch_at.0 as usize..];
    let mut corrupt = rest.to_vec();
    corrupt[rest.len() - seal::SIZE - 2] ^= 8;
    let refused = slave.writer.append_replicated(batch_at, &corrupt).await;
    assert!(matches!(refused, Err(ReplicateError::Damaged { at, .. }) if at == stored[3].physical));

    assert_eq!(slave.writer.append_replicated(batch_at, rest).await.unwrap(), rest.len());
    assert_eq!(slave.firsts("T", 0), [0], "the master has confirmed only a part of the batch");
    slave.writer.set_confirm_limit(Some(stored[3].end));
    assert_eq!(slave.firsts("T", 0), [0, 1, 2, 3]);
}
