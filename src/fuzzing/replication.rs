//! Fuzz checks for the frames between a master and a slave, in both HA protocols.

use crate::env::Millis;
use crate::ha::LogView;
use crate::ha::follower::{FollowError, Follower, Protocol};
use crate::ha::link::{Link, LinkError};
use crate::ha::part_buffer::PartBuffer;
use crate::proto::PhysicalOffset;
use crate::proto::ha::member::{HELLO_LEN, Hello};
use crate::proto::ha::switch::{Epoch, MasterHandshake, SlaveHandshake};
use crate::proto::ha::{Decoded, plain, switch};
use crate::store::epoch::{Epochs, Lineage, Parting};

const SEGMENT_SIZE: u64 = 1_000;
const LOG_END: PhysicalOffset = PhysicalOffset(3_500);
const BATCH_BYTES_MAX: u32 = 300;
/// Bytes of one read. The short ones cut every frame.
const READ_SIZES: [usize; 2] = [7, 4_096];

/// All that one end of a connection sends. Both a master and a slave read it.
pub fn replication(bytes: &[u8]) -> bool {
    assert_round_trips(bytes);
    let mut is_valid = false;
    for read_size in READ_SIZES {
        is_valid |= read_as_master(bytes, read_size) == Ok(true);
        for protocol in [Protocol::Switch, Protocol::Plain] {
            is_valid |= read_as_slave(bytes, read_size, protocol) == Ok(true);
        }
    }
    is_valid
}

fn assert_round_trips(bytes: &[u8]) {
    if let Some(hello) = Hello::decode(bytes) {
        assert_eq!(hello.encode(), bytes[..HELLO_LEN]);
    }
    if let Ok(Decoded::Frame(end, len)) = plain::decode_report(bytes) {
        assert_eq!(plain::report(end), bytes[..len]);
    }
    if let Ok(Decoded::Frame(header, len)) = plain::DataHeader::decode(bytes) {
        assert_eq!(header.encode(), bytes[..len]);
    }
    if let Ok(Decoded::Frame(end, len)) = switch::decode_report(bytes) {
        assert_eq!(switch::report(end), bytes[..len]);
    }
    if let Ok(Decoded::Frame(header, len)) = switch::DataHeader::decode(bytes) {
        assert_eq!(header.encode(), bytes[..len]);
    }
    if let Ok(Decoded::Frame(slave, len)) = SlaveHandshake::decode(bytes) {
        assert_eq!(slave.encode(), bytes[..len]);
    }
    // Its field for the last epoch is not read, so the bytes may differ.
    if let Ok(Decoded::Frame(master, len)) = MasterHandshake::decode(bytes) {
        assert_eq!(MasterHandshake::decode(&master.encode()), Ok(Decoded::Frame(master, len)));
    }
}

/// Returns whether the slave has reported.
fn read_as_master(bytes: &[u8], read_size: usize) -> Result<bool, LinkError> {
    let frames = if Hello::decode(bytes).is_some() { &bytes[HELLO_LEN..] } else { bytes };
    let epochs = own_epochs();
    let mut now = Millis(0);
    let mut link = Link::new(BATCH_BYTES_MAX, now);
    let mut out = Vec::new();
    for read in frames.chunks(read_size) {
        link.on_bytes(read, now, &OwnLog, &epochs, &mut out)?;
        now = now.plus(400);
        link.on_tick(now, &OwnLog)?;
        if let Some(batch) = link.next(now, &OwnLog, &epochs, &mut out)? {
            assert!(batch.at >= LogView::min(&OwnLog), "a batch begins before the log");
            assert!(batch.at + u64::from(batch.len) <= LOG_END.0, "a batch ends behind the log");
        }
        assert!(link.acked() <= Some(LOG_END.0), "a slave counts for more than the log has");
    }
    Ok(link.reports() > 0)
}

/// Returns whether bytes of the log have come.
fn read_as_slave(mut bytes: &[u8], read_size: usize, protocol: Protocol) -> Result<bool, FollowError> {
    let now = Millis(0);
    let slave = SlaveHandshake { sync_from_last_file: false, async_learner: false, broker_id: 1 };
    let mut out = Vec::new();
    let mut follower = Follower::new(protocol, slave, now, &mut out);
    if protocol == Protocol::Plain {
        follower.begin(0, None, SEGMENT_SIZE, now, &mut out);
    }

    let sent_len = bytes.len();
    let mut log = PartBuffer::default();
    let mut copied_len = 0;
    while !bytes.is_empty() {
        let room = follower.room(&mut log, read_size.min(bytes.len()));
        let (read, rest) = bytes.split_at(room.len());
        room.copy_from_slice(read);
        bytes = rest;
        follower.on_read(read.len(), &mut log, now)?;

        if !follower.is_following() {
            let Some(master) = follower.handshake()? else { continue };
            let Some(common_end) = common_end(&master) else { return Ok(false) };
            follower.begin(common_end.0, None, SEGMENT_SIZE, now, &mut out);
        }
        while follower.take(&mut log)?.news {
            copied_len += log.len();
            log.drop_front(log.len());
        }
    }
    assert!(copied_len <= sent_len, "the slave has copied more than was sent");
    Ok(copied_len > 0)
}

/// Where a slave with the own log would go on.
fn common_end(master: &MasterHandshake) -> Option<PhysicalOffset> {
    let epochs = own_epochs();
    let own = epochs.up_to(LOG_END);
    let masters = Lineage::from(master);
    assert!(own.left_behind_by(&masters) < Some(LOG_END));

    let Parting::At(at) = epochs.parting(LOG_END, &master.epochs, master.end) else { return None };
    assert!(at <= LOG_END, "the logs are equal beyond the end of one");
    Some(at)
}

fn own_epochs() -> Epochs {
    let mut epochs = Epochs::default();
    for (number, start) in [(7_000, 0), (8_001, 2_500)] {
        assert!(epochs.push(Epoch { number, start: PhysicalOffset(start) }));
    }
    epochs
}

/// The log of the end that reads.
struct OwnLog;

impl LogView for OwnLog {
    fn min(&self) -> u64 {
        SEGMENT_SIZE
    }

    fn end(&self) -> u64 {
        LOG_END.0
    }

    fn confirmed(&self) -> u64 {
        3 * SEGMENT_SIZE
    }

    fn segment_size(&self) -> u64 {
        SEGMENT_SIZE
    }
}
