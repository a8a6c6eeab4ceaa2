//! Reassembles the bytes of each connection, and decodes them as frames of remoting, replication, HTTP/2 or TLS.

use std::collections::BTreeMap;

use metaq::proto::ha::Decoded;
use metaq::proto::ha::switch::{self, DataHeader, MasterHandshake, SlaveHandshake};
use metaq::proto::remoting::frame;

use super::Phrase;
use super::grpc::MessageIds;
use super::http2::Http2;
use super::remoting::Exchange;
use super::storage::Storage;
use crate::world::NodeId;

/// The decoder state of all connections of a run.
#[derive(Default)]
pub(super) struct Connections {
    by_id: BTreeMap<u64, Connection>,
    message_ids: MessageIds,
}

#[derive(Clone, Copy)]
enum Protocol {
    Remoting,
    Replication,
    Http2,
    Tls,
}

#[derive(Default)]
struct Connection {
    /// The client and the server. `ways[n]` is the direction from end `n` to the other.
    ends: Option<[NodeId; 2]>,
    ways: [Way; 2],
    /// The protocol, detected from the first four bytes that arrive.
    protocol: Option<Protocol>,
    http2: Http2,
    /// Whether the master has challenged the slave to prove that it knows the cluster's shared secret, and has yet to
    /// accept or refuse the proof.
    is_challenged: bool,
    exchange: Exchange,
    /// The end of its log that the slave last reported.
    reported: Option<u64>,
}

#[derive(Default)]
struct Way {
    /// The bytes of an incomplete frame.
    pending: Vec<u8>,
    /// Whether the replication handshake in this direction was decoded.
    has_handshake: bool,
    /// Whether some bytes could not be decoded, so that the start of the next frame is unknown.
    has_lost_framing: bool,
}

/// The result of decoding: a frame's description and length, `None` if the frame is incomplete, or why the bytes are
/// invalid.
type Cut = Result<Option<(Phrase, usize)>, String>;

impl Connections {
    pub(super) fn open(&mut self, id: u64, ends: [NodeId; 2]) {
        self.by_id.insert(id, Connection { ends: Some(ends), ..Connection::default() });
    }

    pub(super) fn end(&self, id: u64, end: u64) -> Option<NodeId> {
        self.by_id.get(&id)?.ends?.get(end as usize).copied()
    }

    /// The machine at the other end from `node`.
    pub(super) fn peer(&self, id: u64, node: NodeId) -> Option<NodeId> {
        let [client, server] = self.by_id.get(&id)?.ends?;
        Some(if client == node { server } else { client })
    }

    /// Adds bytes that arrived on a connection, and describes the frames that they complete.
    pub(super) fn arrived(&mut self, id: u64, way: u64, bytes: &[u8], storage: &Storage) -> Vec<Phrase> {
        let connection = self.by_id.entry(id).or_default();
        let way = way as usize % 2;
        if connection.ways[way].has_lost_framing {
            return vec![Phrase::of(format!("data bytes={}", bytes.len()))];
        }
        let mut pending = std::mem::take(&mut connection.ways[way].pending);
        pending.extend_from_slice(bytes);
        let mut phrases = Vec::new();
        let mut done = 0;
        while done < pending.len() {
            match connection.cut(way, &pending[done..], storage, &mut self.message_ids) {
                Ok(Some((phrase, len))) => {
                    phrases.push(phrase);
                    done += len;
                }
                Ok(None) => break,
                Err(reason) => {
                    phrases.push(Phrase::of(format!("data bytes={} (no frame: {reason})", pending.len() - done)));
                    connection.ways[way].has_lost_framing = true;
                    done = pending.len();
                }
            }
        }
        pending.drain(..done);
        connection.ways[way].pending = pending;
        phrases
    }

    /// Describes a whole frame that a fault has dropped, delayed, duplicated or corrupted.
    pub(super) fn struck(&mut self, id: u64, way: u64, bytes: &[u8], storage: &Storage) -> Phrase {
        match self.by_id.entry(id).or_default().remoting(way as usize % 2, bytes, storage) {
            Ok(Some((phrase, _))) => phrase,
            _ => Phrase::of(format!("data bytes={}", bytes.len())),
        }
    }
}

impl Protocol {
    /// Detects the protocol from the first bytes in one direction. No valid remoting length looks like the start of
    /// another protocol, and no remoting server sends first.
    fn of(way: usize, first: [u8; 4]) -> Protocol {
        match &first {
            [0x16, 3, ..] => Protocol::Tls,
            b"PRI " => Protocol::Http2,
            // The server's SETTINGS may arrive before the client's preface.
            [0, 0, _, 4] if way == 1 => Protocol::Http2,
            b"META" | b"\xffMQ\x01" => Protocol::Replication,
            _ if i32::from_be_bytes(first) == switch::HANDSHAKE => Protocol::Replication,
            _ => Protocol::Remoting,
        }
    }
}

impl Connection {
    fn cut(&mut self, way: usize, bytes: &[u8], storage: &Storage, ids: &mut MessageIds) -> Cut {
        self.protocol = self.protocol.or_else(|| Some(Protocol::of(way, *bytes.first_chunk()?)));
        match self.protocol {
            None => Ok(None),
            Some(Protocol::Remoting) => self.remoting(way, bytes, storage),
            Some(Protocol::Http2) => Ok(self.http2.cut(way, bytes, ids)),
            Some(Protocol::Tls) => tls_record(bytes),
            // These are the frames that metaq adds to replication. RocketMQ's AutoSwitchHA frames begin with 0 instead.
            Some(Protocol::Replication) if matches!(bytes[0], b'M' | 0xff) || (way == 1 && self.is_challenged) => {
                Ok(self.admission(way, bytes))
            }
            Some(Protocol::Replication) => {
                let frame = self.replication(way, bytes, storage).map_err(|error| error.to_string())?;
                self.ways[way].has_handshake |= frame.is_some();
                Ok(frame)
            }
        }
    }

    /// Decodes the frames that metaq adds to the replication handshake: a member's greeting, and the challenge and
    /// proof of the cluster's secret.
    fn admission(&mut self, way: usize, bytes: &[u8]) -> Option<(Phrase, usize)> {
        let number =
            |range| bytes.get(range).map(|it: &[u8]| it.iter().fold(0, |sum, byte| (sum << 8) | u64::from(*byte)));
        let (text, len) = match (way, bytes[0]) {
            (0, b'M') => ("HA_PROOF".to_owned(), 44),
            (0, _) => {
                let epoch = number(4..8)?;
                let id = number(8..16)?;
                let lost_before = number(24..32)?;
                (format!("HA_HELLO epoch={epoch} id={id} lostBefore={lost_before}"), 32)
            }
            (_, b'M') => ("HA_CHALLENGE".to_owned(), 28),
            (_, 1) => ("HA_PROOF response accepted".to_owned(), 1),
            _ => ("HA_PROOF response refused".to_owned(), 1),
        };
        if way == 1 {
            self.is_challenged = bytes[0] == b'M';
        }
        (bytes.len() >= len).then(|| (Phrase::of(text), len))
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
        Ok(match (way, self.ways[way].has_handshake) {
            (0, false) => whole(SlaveHandshake::decode(bytes)?).map(|(hello, len)| {
                let learner = if hello.async_learner { " asyncLearner=true" } else { "" };
                (Phrase::of(format!("HA_HANDSHAKE brokerId={}{learner}", hello.broker_id)), len)
            }),
            (0, _) => whole(switch::decode_report(bytes)?).map(|(end, len)| {
                let before = self.reported.replace(end.0).unwrap_or(end.0);
                (phrase("HA_ACK", storage.carried(master, before..end.0), format!("slaveMaxOffset={}", end.0)), len)
            }),
            (_, false) => whole(MasterHandshake::decode(bytes)?).map(|(hello, len)| {
                let epochs: Vec<_> =
                    hello.epochs.iter().map(|epoch| format!("{}@{}", epoch.number, epoch.start.0)).collect();
                (
                    Phrase::of(format!("HA_HANDSHAKE response maxOffset={} epochs={}", hello.end.0, epochs.join(","))),
                    len,
                )
            }),
            _ => whole(DataHeader::decode(bytes)?).and_then(|(header, len)| {
                let at = header.at.0;
                let size = header.size;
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

fn tls_record(bytes: &[u8]) -> Cut {
    let Some((&[kind, _, _, high, low], rest)) = bytes.split_first_chunk() else { return Ok(None) };
    let len = usize::from(u16::from_be_bytes([high, low]));
    let name = match (kind, rest.first()) {
        (20, _) => "ChangeCipherSpec",
        (21, _) => "alert",
        (22, Some(1)) => "ClientHello",
        (22, Some(2)) => "ServerHello",
        (22, _) => "handshake",
        (23, _) => "encrypted",
        _ => return Err(format!("{kind} is no type of TLS record")),
    };
    Ok((rest.len() >= len).then(|| (Phrase::of(format!("TLS {name} bytes={len}")), 5 + len)))
}

fn whole<T>(decoded: Decoded<T>) -> Option<(T, usize)> {
    match decoded {
        Decoded::Frame(frame, len) => Some((frame, len)),
        Decoded::Incomplete => None,
    }
}
