use super::*;

struct Log(u64, u64, u64);

impl LogView for Log {
    fn min(&self) -> u64 {
        self.0
    }
    fn end(&self) -> u64 {
        self.1
    }
    fn confirmed(&self) -> u64 {
        self.2
    }
    fn segment_size(&self) -> u64 {
        1000
    }
}

fn epochs() -> Epochs {
    Epochs::decode(b"2\n0\n1-0\n2-1500\n").unwrap()
}

/// Passes `bytes` to the link in one call, and returns its response.
fn feed(link: &mut Link, now: i64, log: &Log, bytes: &[u8]) -> Result<Vec<u8>, LinkError> {
    let mut out = Vec::new();
    link.on_bytes(bytes, Millis(now), log, &epochs(), &mut out).map(|()| out)
}

fn batches(link: &mut Link, now: i64, log: &Log) -> Vec<(u64, u32)> {
    let mut found = Vec::new();
    while let Some(batch) = link.next(Millis(now), log, &epochs(), &mut Vec::new()).unwrap() {
        found.push((batch.at, batch.len));
    }
    found
}

fn switch_slave(id: u64) -> [u8; 16] {
    SlaveHandshake { sync_from_last_file: false, async_learner: false, broker_id: id }.encode()
}

#[test]
fn a_plain_slave_gets_the_log_in_parts_that_cross_no_file() {
    let mut link = Link::new(400, Millis(0));
    let log = Log(0, 1100, 1100);
    assert_eq!(batches(&mut link, 0, &log), [], "nothing before the first report");
    assert_eq!(feed(&mut link, 0, &log, &[0; 8]), Ok(vec![]));
    assert_eq!(batches(&mut link, 0, &log), [(0, 400), (400, 400), (800, 200), (1000, 100)]);
    assert_eq!(link.acked(), None);
    feed(&mut link, 1, &log, &plain::report(PhysicalOffset(800))).unwrap();
    assert_eq!(link.acked(), Some(800));
    assert_eq!(batches(&mut link, 4_999, &log), []);
    assert_eq!(batches(&mut link, 5_000, &log), [(1100, 0)], "a heartbeat");
}

#[test]
fn a_slave_is_not_believed_beyond_what_it_can_have() {
    let log = Log(0, 1100, 1100);
    let mut junk = Link::new(400, Millis(0));
    assert_eq!(
        feed(&mut junk, 0, &log, &plain::report(PhysicalOffset(1101))),
        Err(LinkError::Ahead { reported: 1101, most: 1100 })
    );
    let mut slave = Link::new(400, Millis(0));
    feed(&mut slave, 0, &log, &plain::report(PhysicalOffset(1000))).unwrap();
    assert!(feed(&mut slave, 0, &log, &plain::report(PhysicalOffset(1100))).is_err(), "not sent yet");
    assert!(feed(&mut Link::new(400, Millis(0)), 0, &log, &[0xFF; 8]).is_err());
    let mut zeros = Link::new(400, Millis(0));
    feed(&mut zeros, 0, &log, &[0; 32]).unwrap();
    assert_eq!(zeros.acked(), None, "zeros are no slave");
}

#[test]
fn a_slave_with_epochs_shakes_hands_first() {
    let mut link = Link::new(400, Millis(0));
    let log = Log(1000, 2100, 1600);
    // Feed the slave's handshake byte by byte.
    let mut answer = Vec::new();
    for byte in switch_slave(7) {
        answer.extend(feed(&mut link, 0, &log, &[byte]).unwrap());
    }
    let expected = MasterHandshake { end: PhysicalOffset(2100), epochs: epochs().list().to_vec() };
    assert_eq!(answer, expected.encode());
    assert_eq!(link.slave().unwrap().broker_id, 7);
    assert_eq!(batches(&mut link, 0, &log), []);
    feed(&mut link, 0, &log, &switch::report(PhysicalOffset(0))).unwrap();
    assert_eq!(link.acked(), Some(0));
    let parts = [(1000, 400), (1400, 100), (1500, 400), (1900, 100), (2000, 100)];
    assert_eq!(batches(&mut link, 0, &log), parts, "from the oldest file, cut at the epoch");
    assert_eq!((batches(&mut link, 0, &Log(1000, 2100, 2100)), link.wake_at()), (vec![], Millis(1)));
    let news = link.next(Millis(1), &Log(1000, 2100, 2100), &epochs(), &mut Vec::new());
    assert_eq!(news, Ok(Some(Batch { at: 2100, len: 0 })), "news of what is confirmed");
    assert!(link.wake_at() > Millis(5_000), "nothing more is due before the heartbeat");
    assert_eq!(batches(&mut link, 2, &Log(1000, 2100, 2100)), []);
}

#[test]
fn eight_bytes_that_fit_both_wait_for_a_second() {
    let log = Log(0, 1 << 33, 0);
    let both = &switch_slave(7)[..8];
    let mut link = Link::new(400, Millis(0));
    feed(&mut link, 100, &log, both).unwrap();
    assert_eq!(link.wake_at(), Millis(1_100));
    link.on_tick(Millis(1_100), &log).unwrap();
    assert!(matches!(link.state, State::Transfer { next } if next == 1 << 32));
    let mut two = Link::new(400, Millis(0));
    feed(&mut two, 0, &log, &[both, &plain::report(PhysicalOffset(1 << 32))].concat()).unwrap();
    assert!(two.slave().is_none() && two.begins_at() == Some(1 << 32));
}

#[test]
fn a_slave_gets_no_more_than_its_pace() {
    let log = Log(0, 900, 900);
    let mut link = Link::new(400, Millis(0)).with_pace(Some(1_000));
    feed(&mut link, 0, &log, &[0; 8]).unwrap();
    assert_eq!(batches(&mut link, 0, &log), []);
    assert_eq!(link.wake_at(), Millis(2));
    assert_eq!(batches(&mut link, 100, &log), [(0, 100)]);
    assert_eq!(batches(&mut link, 5_000, &log), [(100, 400), (500, 400)], "a second's at most");
    assert!(link.wake_at() >= Millis(10_000), "a link that does not wait for its pace sleeps until its heartbeat");
}

#[test]
fn silence_ends_it() {
    let mut link = Link::new(400, Millis(0));
    let log = Log(0, 0, 0);
    assert_eq!(link.on_tick(Millis(20_000), &log), Ok(()));
    assert_eq!(link.on_tick(Millis(20_001), &log), Err(LinkError::Silent));
}

#[test]
fn a_plain_peer_counts_once_it_has_moved_on_or_repeats_the_log_s_end() {
    let log = Log(0, 900, 900);
    let cases: [(&[u64], _); 4] =
        [(&[900], None), (&[900, 900], Some(900)), (&[500, 500], None), (&[500, 600], Some(600))];
    for (reports, acked) in cases {
        let mut link = Link::new(400, Millis(0));
        for report in reports {
            feed(&mut link, 0, &log, &plain::report(PhysicalOffset(*report))).unwrap();
            batches(&mut link, 0, &log);
        }
        assert_eq!((link.acked(), link.reports()), (acked, reports.len() as u64), "{reports:?}");
    }
}

#[test]
fn only_an_empty_slave_that_asks_for_it_begins_at_the_last_file() {
    for (sync_from_last_file, end, begins_at) in [(true, 0, 2000), (true, 1200, 1200), (false, 0, 1000)] {
        let handshake = SlaveHandshake { sync_from_last_file, async_learner: false, broker_id: 7 }.encode();
        let bytes = [&handshake[..], &switch::report(PhysicalOffset(end))].concat();
        let mut link = Link::new(400, Millis(0));
        feed(&mut link, 0, &Log(1000, 2100, 2100), &bytes).unwrap();
        assert_eq!(link.begins_at(), Some(begins_at));
    }
}

#[test]
fn fewer_than_eight_bytes_select_no_protocol_however_long_the_rest_takes() {
    let log = Log(0, 900, 900);
    let handshake = switch_slave(7);
    let mut link = Link::new(400, Millis(0));
    feed(&mut link, 0, &log, &handshake[..7]).unwrap();
    link.on_tick(Millis(3_000), &log).unwrap();
    assert!(link.wake_at() > Millis(3_000));
    feed(&mut link, 3_000, &log, &handshake[7..]).unwrap();
    assert_eq!(link.slave().map(|slave| slave.broker_id), Some(7));
}

#[test]
fn a_plain_report_that_only_begins_like_a_handshake_is_served_at_once() {
    let end = (1 << 32) + 2;
    let mut link = Link::new(400, Millis(0));
    feed(&mut link, 0, &Log(0, 1 << 33, 0), &plain::report(PhysicalOffset(end))).unwrap();
    assert_eq!(link.begins_at(), Some(end));
}

#[test]
fn a_second_handshake_and_a_flood_are_refused() {
    let log = Log(0, 900, 900);
    let mut link = Link::new(400, Millis(0));
    feed(&mut link, 0, &log, &switch_slave(7)).unwrap();
    assert!(matches!(feed(&mut link, 0, &log, &switch_slave(8)), Err(LinkError::Frame(_))));
    assert_eq!(feed(&mut Link::new(400, Millis(0)), 0, &log, &vec![0; 2 * INPUT_MAX]), Err(LinkError::Flood));
}

#[test]
fn limits_change_at_once_and_no_value_stops_the_transfer() {
    let log = Log(0, 900, 900);
    let mut link = Link::new(0, Millis(0));
    feed(&mut link, 0, &log, &[0; 8]).unwrap();
    let next_len = |link: &mut Link, now| {
        link.next(Millis(now), &log, &epochs(), &mut Vec::new()).unwrap().map_or(0, |batch| batch.len)
    };
    assert_eq!(next_len(&mut link, 0), 1);
    link.set_limits(0, Some(0));
    assert_eq!(next_len(&mut link, 1_000), 1);
    link.set_limits(300, Some(i64::MAX as u64));
    assert_eq!(next_len(&mut link, 2_000), 300);
}
