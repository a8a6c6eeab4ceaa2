use super::*;

const SLAVE: SlaveHandshake = SlaveHandshake { sync_from_last_file: false, async_learner: false, broker_id: 1 };

fn frame(at: u64, epoch: (i32, u64), confirmed: u64, part: &[u8]) -> Vec<u8> {
    let epoch = Epoch { number: epoch.0, start: PhysicalOffset(epoch.1) };
    let at = PhysicalOffset(at);
    let confirmed = PhysicalOffset(confirmed);
    let header = switch::DataHeader { size: part.len() as u32, at, epoch, confirmed };
    [&header.encode()[..], part].concat()
}

fn on_bytes(follower: &mut Follower, mut bytes: &[u8], log: &mut PartBuffer) -> Result<(), FollowError> {
    while !bytes.is_empty() {
        let room = follower.room(log, bytes.len());
        let (now, later) = bytes.split_at(room.len());
        room.copy_from_slice(now);
        follower.on_read(now.len(), log, Millis(0))?;
        bytes = later;
    }
    Ok(())
}

fn following(end: u64) -> Follower {
    let mut follower = Follower::new(Protocol::Switch, SLAVE, Millis(0), &mut Vec::new());
    follower.begin(end, None, 1000, Millis(0), &mut Vec::new());
    follower
}

#[test]
fn frames_are_gathered_up_to_another_epoch() {
    let mut follower = following(10);
    let mut log = PartBuffer::default();
    // Feed the frames byte by byte: the result must not depend on how the network splits them.
    for byte in [frame(10, (1, 0), 5, b"abc"), frame(13, (1, 0), 9, b"de")].concat() {
        on_bytes(&mut follower, &[byte], &mut log).unwrap();
        follower.take(&mut log).unwrap();
    }
    assert_eq!(log.bytes(), b"abcde");
    log.drop_front(5);
    on_bytes(&mut follower, &[frame(15, (1, 0), 9, b"f"), frame(16, (2, 16), 12, b"g")].concat(), &mut log).unwrap();
    let taken = follower.take(&mut log).unwrap();
    assert_eq!((log.bytes(), taken.epoch, taken.confirmed), (&b"f"[..], None, Some(9)));
    assert_eq!(follower.take(&mut log), Err(FollowError::TornRecord), "f is no whole record");
    log.drop_front(1);
    let taken = follower.take(&mut log).unwrap();
    assert_eq!((log.bytes(), taken.epoch.unwrap().number, taken.confirmed), (&b"g"[..], 2, Some(12)));
}

#[test]
fn long_parts_are_read_to_where_they_are_appended_from() {
    let part: Vec<u8> = (0..3 * DIRECT_MIN as u32 + 100).flat_map(u32::to_be_bytes).collect();
    let frames = [frame(0, (1, 0), 7, &part), frame(part.len() as u64, (1, 0), 9, &part)].concat();
    let whole = [&part[..], &part[..]].concat();
    for step in [1, 50, DIRECT_MIN, 3 * DIRECT_MIN + 7, frames.len()] {
        let mut follower = following(0);
        let mut log = PartBuffer::default();
        let mut direct = false;
        for bytes in frames.chunks(step) {
            on_bytes(&mut follower, bytes, &mut log).unwrap();
            direct |= follower.direct;
            follower.take(&mut log).unwrap();
            assert!(!follower.take(&mut log).unwrap().news, "all is taken at once");
        }
        assert!(log.bytes() == whole, "in steps of {step}");
        assert_eq!(follower.expected, Some(whole.len() as u64));
        assert!(direct || step == frames.len(), "in steps of {step}");
    }
}

#[test]
fn a_gap_is_refused_unless_the_master_s_log_begins_behind_it() {
    let take = |end, frames: &[Vec<u8>]| {
        let mut follower = following(end);
        let mut log = PartBuffer::default();
        on_bytes(&mut follower, &frames.concat(), &mut log)?;
        follower.take(&mut log)
    };
    let elsewhere = |found, expected| Err(FollowError::Elsewhere { found, expected });
    assert_eq!(take(0, &[frame(2000, (1, 0), 0, b"abc")]).unwrap().begins_at, Some(2000), "there is no log");
    let two_parts = [frame(2000, (1, 0), 0, b"abc"), frame(2003, (1, 0), 0, b"d")];
    assert_eq!(take(10, &two_parts).unwrap().begins_at, Some(2000), "it has expired");
    assert_eq!(take(10, &[frame(2001, (1, 0), 0, b"abc")]), elsewhere(2001, 10), "no file begins there");
    assert_eq!(take(3000, &[frame(2000, (1, 0), 0, b"abc")]), elsewhere(2000, 3000));
    let later = [frame(10, (1, 0), 0, b"abc"), frame(2000, (1, 0), 0, b"abc")];
    assert_eq!(take(10, &later), elsewhere(2000, 13), "in the middle of it");
}

#[test]
fn a_master_without_epochs_is_recognized() {
    let mut follower = Follower::new(Protocol::Switch, SLAVE, Millis(0), &mut Vec::new());
    let header = plain::DataHeader { at: PhysicalOffset(2), size: 0 }.encode();
    on_bytes(&mut follower, &header, &mut PartBuffer::default()).unwrap();
    assert_eq!(follower.handshake(), Err(FollowError::Plain));
}

#[test]
fn reports_come_with_news_and_every_five_seconds() {
    let mut follower = following(10);
    let mut out = Vec::new();
    follower.on_held(10, Millis(1), &mut out);
    assert!(out.is_empty());
    follower.on_held(12, Millis(1), &mut out);
    assert_eq!(out, switch::report(PhysicalOffset(12)));
    out.clear();
    follower.on_tick(Millis(5_000), &mut out).unwrap();
    assert!(out.is_empty());
    follower.on_tick(Millis(5_001), &mut out).unwrap();
    assert_eq!(out, switch::report(PhysicalOffset(12)));
    assert_eq!(follower.on_tick(Millis(20_001), &mut out), Err(FollowError::Silent));
}

#[test]
fn a_gap_is_refused_also_after_the_earlier_parts_were_appended() {
    let gap = frame(2000, (1, 0), 0, b"abc");
    let mut follower = following(10);
    let mut log = PartBuffer::default();
    on_bytes(&mut follower, &frame(10, (1, 0), 0, b"abc"), &mut log).unwrap();
    follower.take(&mut log).unwrap();
    log.drop_front(3);
    assert_eq!(on_bytes(&mut follower, &gap, &mut log), Err(FollowError::Elsewhere { found: 2000, expected: 13 }));
}

#[test]
fn a_master_without_epochs_may_begin_elsewhere_only_for_a_slave_without_a_byte() {
    let own_epoch = Epoch { number: 1, start: PhysicalOffset(0) };
    let take = |end, buffered: &[u8], at| {
        let mut follower = Follower::new(Protocol::Plain, SLAVE, Millis(0), &mut Vec::new());
        follower.begin(end, Some(own_epoch), 1000, Millis(0), &mut Vec::new());
        let mut log = PartBuffer::default();
        log.extend(buffered);
        on_bytes(&mut follower, &plain::DataHeader { at: PhysicalOffset(at), size: 3 }.encode(), &mut log)?;
        follower.take(&mut log).map(|taken| taken.begins_at)
    };
    assert_eq!(take(0, b"", 2000), Ok(Some(2000)));
    assert_eq!(take(10, b"", 2000), Err(FollowError::Elsewhere { found: 2000, expected: 10 }));
    assert_eq!(take(0, b"a", 2000), Err(FollowError::Elsewhere { found: 2000, expected: 0 }));
    assert_eq!(take(1, b"a", 1), Ok(None), "a frame without an epoch tears no record");
}

#[test]
fn an_epoch_is_news_only_with_its_first_byte() {
    let epoch = |number, start| Some(Epoch { number, start: PhysicalOffset(start) });
    let mut follower = Follower::new(Protocol::Switch, SLAVE, Millis(0), &mut Vec::new());
    follower.begin(10, epoch(1, 0), 1000, Millis(0), &mut Vec::new());
    let mut take = |frame: Vec<u8>| {
        let mut log = PartBuffer::default();
        on_bytes(&mut follower, &frame, &mut log).unwrap();
        follower.take(&mut log).unwrap()
    };
    assert_eq!(take(frame(10, (1, 0), 0, b"abc")).epoch, None, "the slave's log ends in this epoch");
    let heartbeat = take(frame(13, (2, 13), 13, b""));
    assert_eq!(heartbeat, Taken { begins_at: None, epoch: None, confirmed: Some(13), news: true });
    assert_eq!(take(frame(13, (2, 13), 13, b"d")).epoch, epoch(2, 13));
}

#[test]
fn a_record_may_be_longer_than_what_is_gathered_at_once() {
    let mut follower = following(0);
    let mut log = PartBuffer::default();
    let part = vec![7; GATHERED_BYTES];
    for parts in 0..3 {
        on_bytes(&mut follower, &frame((parts * part.len()) as u64, (1, 0), 0, &part), &mut log).unwrap();
        assert!(follower.take(&mut log).unwrap().news);
        assert_eq!(log.len(), (parts + 1) * part.len());
    }
}

#[test]
fn a_part_may_be_as_long_as_rocketmq_s_slaves_take_it() {
    for (size, expected) in [(PART_MAX, Ok(())), (PART_MAX + 1, Err(FollowError::TooLong { size: PART_MAX + 1 }))] {
        let at = PhysicalOffset(0);
        let header = switch::DataHeader { size, at, epoch: Epoch { number: 1, start: at }, confirmed: at };
        assert_eq!(on_bytes(&mut following(0), &header.encode(), &mut PartBuffer::default()), expected);
    }
}
