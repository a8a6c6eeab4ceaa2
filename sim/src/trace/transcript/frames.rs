//! Follows the bytes of each connection and cuts them into frames of remoting or replication.

use std::collections::BTreeMap;

use metaq::proto::ha::switch::{self, DataHeader, MasterHandshake, SlaveHandshake};
use metaq::proto::ha::Decoded;
use metaq::proto::remoting::frame;

use super::remoting::Exchange;
use super::storage::Storage;
use super::Phrase;
use crate::world::NodeId;

/// All connections of a run, by number.
#[derive(Default)]
pub(super) struct Connections(BTreeMap<u64, Connection>);

#[derive(Default)]
struct Connection {
    /// Client and server. Way `n` leads from end `n` to the other.
    ends: Option<[NodeId; 2]>,
    ways: [Way; 2],
    /// Known from the client's first four bytes.
    is_replication: Option<bool>,
    exchange: Exchange,
    /// Where the slave last said that its log ends.
    reported: Option<u64>,
}

#[derive(Default)]
struct Way {
    /// The beginning of a frame.
    pending: Vec<u8>,
    frames: u64,
    /// Some bytes were no frame, so the start of the next one is unknown.
    is_garbled: bool,
}

/// A frame and its length; `None` if more bytes must come first; or why the bytes are no frame.
type Cut = Result<Option<(Phrase, usize)>, String>;

impl Connections {
    pub(super) fn open(&mut self, id: u64, ends: [NodeId; 2]) {
        self.0.insert(id, Connection { ends: Some(ends), ..Connection::default() });
    }

    pub(super) fn end(&self, id: u64, end: u64) -> Option<NodeId> {
        self.0.get(&id)?.ends?.get(end as usize).copied()
    }

    /// The machine at the other end from `node`.
    pub(super) fn peer(&self, id: u64, node: NodeId) -> Option<NodeId> {
        let [client, server] = self.0.get(&id)?.ends?;
        Some(if client == node { server } else { client })
    }

    /// The frames that these bytes complete.
    pub(super) fn arrived(&mut self, id: u64, way: u64, bytes: &[u8], storage: &Storage) -> Vec<Phrase> {
        let (connection, way) = (self.0.entry(id).or_default(), way as usize % 2);
        // Only the client's preface tells HTTP/2 from remoting, and its frames are not decoded.
        if connection.is_replication.is_none() && bytes.starts_with(b"PRI ") {
            connection.ways.iter_mut().for_each(|way| way.is_garbled = true);
        }
        if connection.ways[way].is_garbled {
            return vec![Phrase::of(format!("data bytes={}", bytes.len()))];
        }
        let mut pending = std::mem::take(&mut connection.ways[way].pending);
        pending.extend_from_slice(bytes);
        let (mut phrases, mut done) = (Vec::new(), 0);
        while done < pending.len() {
            match connection.cut(way, &pending[done..], storage) {
                Ok(Some((phrase, len))) => {
                    phrases.push(phrase);
                    connection.ways[way].frames += 1;
                    done += len;
                }
                Ok(None) => break,
                Err(reason) => {
                    phrases.push(Phrase::of(format!("data bytes={} (no frame: {reason})", pending.len() - done)));
                    connection.ways[way].is_garbled = true;
                    done = pending.len();
                }
            }
        }
        pending.drain(..done);
        connection.ways[way].pending = pending;
        phrases
    }

    /// A whole frame that a fault has hit before it was sent.
    pub(super) fn struck(&mut self, id: u64, way: u64, bytes: &[u8], storage: &Storage) -> Phrase {
        match self.0.entry(id).or_default().remoting(way as usize % 2, bytes, storage) {
            Ok(Some((phrase, _))) => phrase,
            _ => Phrase::of(format!("data bytes={}", bytes.len())),
        }
    }
}

impl Connection {
    fn cut(&mut self, way: usize, bytes: &[u8], storage: &Storage) -> Cut {
        let Some(first) = bytes.first_chunk() else { return Ok(None) };
        // As the length of a remoting frame, a handshake's first number is too small.
        if *self.is_replication.get_or_insert(i32::from_be_bytes(*first) == switch::HANDSHAKE) {
            self.replication(way, bytes, storage).map_err(|error| error.to_string())
        } else {
            self.remoting(way, bytes, storage)
        }
    }

    fn remoting(&mut self, way: usize, bytes: &[u8], storage: &Storage) -> Cut {
        let Some(frame) = frame::next(bytes).map_err(|error| error.to_string())? else { return Ok(None) };
        let receiver = self.ends.map_or(NodeId::WORLD, |ends| ends[1 - way]);
        Ok(Some((
            self.exchange.describe(way, &frame, |position| storage.carried(receiver, position..position + 1)),
            frame.len,
        )))
    }

    fn replication(
        &mut self,
        way: usize,
        bytes: &[u8],
        storage: &Storage,
    ) -> Result<Option<(Phrase, usize)>, metaq::proto::ha::FrameError> {
        let master = self.ends.map_or(NodeId::WORLD, |ends| ends[1]);
        let phrase = |head: &str, messages, tail| Phrase { head: head.to_owned(), messages, tail };
        Ok(match (way, self.ways[way].frames) {
            (0, 0) => whole(SlaveHandshake::decode(bytes)?).map(|(hello, len)| {
                let learner = if hello.async_learner { " asyncLearner=true" } else { "" };
                (Phrase::of(format!("HA_HANDSHAKE brokerId={}{learner}", hello.broker_id)), len)
            }),
            (0, _) => whole(switch::decode_report(bytes)?).map(|(end, len)| {
                let before = self.reported.replace(end.0).unwrap_or(end.0);
                (phrase("HA_ACK", storage.carried(master, before..end.0), format!("slaveMaxOffset={}", end.0)), len)
            }),
            (_, 0) => whole(MasterHandshake::decode(bytes)?).map(|(hello, len)| {
                let epochs: Vec<_> =
                    hello.epochs.iter().map(|epoch| format!("{}@{}", epoch.number, epoch.start.0)).collect();
                (
                    Phrase::of(format!("HA_HANDSHAKE response maxOffset={} epochs={}", hello.end.0, epochs.join(","))),
                    len,
                )
            }),
            _ => whole(DataHeader::decode(bytes)?).and_then(|(header, len)| {
                let (at, size) = (header.at.0, header.size);
                let rest = format!("epoch={} confirmOffset={}", header.epoch.number, header.confirmed.0);
                let phrase = match size {
                    0 => Phrase::of(format!("HA_HEARTBEAT offset={at} {rest}")),
                    _ => {
                        let messages = storage.carried(master, at..at + u64::from(size));
                        phrase("HA_TRANSFER", messages, format!("offset={at} bytes={size} {rest}"))
                    }
                };
                (bytes.len() >= len + size as usize).then_some((phrase, len + size as usize))
            }),
        })
    }
}

fn whole<T>(decoded: Decoded<T>) -> Option<(T, usize)> {
    match decoded {
        Decoded::Frame(frame, len) => Some((frame, len)),
        Decoded::Incomplete => None,
    }
}
