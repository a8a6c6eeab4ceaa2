//! A master's [`Link`] and a slave's [`Follower`] at the two ends of one connection.

use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::follower::{FollowError, Follower, Protocol};
use super::link::{Link, LinkError};
use super::part_buffer::PartBuffer;
use super::{LogView, Pulse};
use crate::env::Millis;
use crate::proto::ha::switch::{Epoch, SlaveHandshake};
use crate::store::epoch::Epochs;

const SEGMENT_SIZE: u64 = 25_000;
const LOG_BYTES: usize = 60_000;
const PROTOCOLS: [Protocol; 2] = [Protocol::Switch, Protocol::Plain];

/// A log whose bytes are all confirmed.
struct Log(Vec<u8>);

impl LogView for Log {
    fn min(&self) -> u64 {
        0
    }
    fn end(&self) -> u64 {
        self.0.len() as u64
    }
    fn confirmed(&self) -> u64 {
        self.end()
    }
    fn segment_size(&self) -> u64 {
        SEGMENT_SIZE
    }
}

struct Connection {
    protocol: Protocol,
    now: Millis,
    link: Link,
    log: Log,
    epochs: Epochs,
    to_slave: Vec<u8>,
    to_master: Vec<u8>,
    follower: Follower,
    buffer: PartBuffer,
    copy: Vec<u8>,
    copied_epochs: Vec<Epoch>,
    copied_confirmed: Option<u64>,
}

impl Connection {
    fn new(protocol: Protocol, batch_max: u32) -> Connection {
        let now = Millis(0);
        let slave = SlaveHandshake { sync_from_last_file: false, async_learner: false, broker_id: 1 };
        let mut to_master = Vec::new();
        Connection {
            protocol,
            now,
            link: Link::new(batch_max, now),
            log: Log(Vec::new()),
            epochs: Epochs::decode(b"2\n0\n1-0\n2-30000\n").unwrap(),
            follower: Follower::new(protocol, slave, now, &mut to_master),
            to_slave: Vec::new(),
            to_master,
            buffer: PartBuffer::default(),
            copy: Vec::new(),
            copied_epochs: Vec::new(),
            copied_confirmed: None,
        }
    }

    /// The master reads up to `most` bytes, and writes all that is due.
    fn master_turn(&mut self, most: usize) -> Result<(), LinkError> {
        let read: Vec<u8> = self.to_master.drain(..most.min(self.to_master.len())).collect();
        if !read.is_empty() {
            self.link.on_bytes(&read, self.now, &self.log, &self.epochs, &mut self.to_slave)?;
        }
        self.link.on_tick(self.now, &self.log)?;
        while let Some(batch) = self.link.next(self.now, &self.log, &self.epochs, &mut self.to_slave)? {
            self.to_slave.extend_from_slice(&self.log.0[batch.at as usize..][..batch.len as usize]);
        }
        Ok(())
    }

    /// Lets the slave read up to `most` bytes, append the received log data, and write all that is due.
    fn slave_turn(&mut self, most: usize) -> Result<(), FollowError> {
        let room = self.follower.room(&mut self.buffer, most);
        let read = room.len().min(self.to_slave.len());
        if read > 0 {
            room[..read].copy_from_slice(self.to_slave.drain(..read).as_slice());
            self.follower.on_read(read, &mut self.buffer, self.now)?;
        }
        if !self.follower.is_following() && (self.protocol == Protocol::Plain || self.follower.handshake()?.is_some()) {
            self.follower.begin(0, None, SEGMENT_SIZE, self.now, &mut self.to_master);
        }
        loop {
            let taken = self.follower.take(&mut self.buffer)?;
            if !taken.news {
                break;
            }
            assert!(taken.epoch.is_none_or(|it| it.start.0 == self.copy.len() as u64), "an epoch is out of place");
            self.copied_epochs.extend(taken.epoch);
            self.copied_confirmed = taken.confirmed;
            self.copy.extend_from_slice(self.buffer.bytes());
            self.buffer.drop_front(self.buffer.len());
        }
        self.follower.on_held(self.copy.len() as u64, self.now, &mut self.to_master);
        self.follower.on_tick(self.now, &mut self.to_master)
    }

    /// Lets both ends take turns until no byte is in flight.
    fn settle(&mut self) {
        loop {
            self.slave_turn(LOG_BYTES).unwrap();
            self.master_turn(1_024).unwrap();
            if self.to_slave.is_empty() && self.to_master.is_empty() {
                return;
            }
        }
    }

    fn sleep_until(&mut self, wake_at: Millis) {
        assert!(wake_at > self.now, "an end that has done all that is due wakes at once");
        self.now = wake_at;
    }
}

#[test]
fn a_slave_gets_its_master_s_log_and_epochs_however_the_bytes_are_cut() {
    let whole: Vec<u8> = (0..LOG_BYTES as u32 / 4).flat_map(u32::to_be_bytes).collect();
    for seed in 0..40 {
        let mut rng = SmallRng::seed_from_u64(seed);
        let protocol = PROTOCOLS[rng.random_range(0..2)];
        let mut it = Connection::new(protocol, rng.random_range(500..20_000));
        while it.log.0.len() < LOG_BYTES {
            let size_max = 1 << rng.random_range(0..16);
            let size: usize = rng.random_range(1..=size_max);
            match rng.random_range(0..3) {
                0 => it.log = Log(whole[..LOG_BYTES.min(it.log.0.len() + size)].to_vec()),
                1 => it.master_turn(size).unwrap(),
                _ => it.slave_turn(size).unwrap(),
            }
            assert!(it.log.0.starts_with(&it.copy), "INV-HA-1, seed {seed}");
            assert!(it.link.acked() <= Some(it.copy.len() as u64), "INV-HA-2, seed {seed}");
        }
        it.settle();
        assert!(it.copy == whole, "seed {seed}");
        assert_eq!(it.link.acked(), Some(it.log.end()), "seed {seed}");
        if protocol == Protocol::Switch {
            assert_eq!(it.copied_epochs, it.epochs.list(), "seed {seed}");
            assert_eq!(it.copied_confirmed, Some(it.log.end()), "seed {seed}");
        }
    }
}

#[test]
fn heartbeats_keep_an_idle_connection_open() {
    for protocol in PROTOCOLS {
        let mut it = Connection::new(protocol, 500);
        while it.now < Millis(60_000) {
            it.settle();
            it.sleep_until(it.link.wake_at().min(it.follower.wake_at()));
        }
        assert!((12..=13).contains(&it.link.reports()), "one in 5 s, but {}", it.link.reports());
    }
}

#[test]
fn each_end_of_a_cut_connection_sends_heartbeats_until_the_silence_is_too_long() {
    // Even with a very short heartbeat interval, the connection survives a stall of several seconds.
    let pulses = [(Pulse::USUAL, 20_000), (Pulse::of_member(500), 10_000), (Pulse::of_member(50), 5_000)];
    for (pulse, silence_ms) in pulses {
        for is_master in [true, false] {
            let mut it = Connection::new(Protocol::Switch, 500);
            it.link.set_pulse(pulse);
            it.follower.set_pulse(pulse);
            it.settle();
            let mut heartbeats = 0;
            loop {
                it.sleep_until(if is_master { it.link.wake_at() } else { it.follower.wake_at() });
                let (is_given_up, written) = if is_master {
                    (it.master_turn(0) == Err(LinkError::Silent), &mut it.to_slave)
                } else {
                    (it.slave_turn(0) == Err(FollowError::Silent), &mut it.to_master)
                };
                if is_given_up {
                    break;
                }
                heartbeats += u64::from(!written.is_empty());
                written.clear();
            }
            assert!(it.now.since(Millis(0)).abs_diff(silence_ms) <= 1, "{pulse:?} ends at {:?}", it.now);
            assert!(heartbeats.abs_diff(silence_ms / pulse.heartbeat_ms) <= 1, "{pulse:?} sends {heartbeats}");
        }
    }
}
