//! A simulated TCP connection as both kernels see it: two ends, and a [`Way`] (one direction) from each end to the
//! other.

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::task::Waker;
use std::time::Duration;

use super::frames::Cutter;
use crate::world::NodeId;

/// The first retransmission timeout for a lost segment. It doubles with each further attempt.
pub(super) const RETRANSMIT_MIN: Duration = Duration::from_millis(200);
/// The longest retransmission timeout.
pub(super) const RETRANSMIT_MAX: Duration = Duration::from_secs(8);
/// A sender fails the connection if its bytes stay unacknowledged for this long. Linux's default of about 15 minutes
/// would only make scenarios wait.
pub(super) const UNACKED_TIMEOUT: Duration = Duration::from_secs(15);
/// The delay of a delayed ACK ([`AckTiming::Later`]), which is about the same as in Linux.
pub(super) const ACKNOWLEDGE_AFTER: Duration = Duration::from_millis(40);
/// The default receive window: a write blocks once this many bytes are in flight or unread at the peer.
pub(super) const WINDOW: u64 = 64 * 1024;

/// Identifies one direction of a connection: the connection's id and the index of the sending end.
pub(super) type WayId = (u64, usize);

/// The state of the socket at one end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Socket {
    Open,
    /// The connection has failed. The program still holds the socket, and every call returns this error.
    Failed(io::ErrorKind),
    /// The program closed the socket or died. The kernel still sends what was written.
    Closed,
    /// The machine lost power, so this end neither retransmits nor responds.
    Vanished,
}

impl Socket {
    /// True if a program still holds the socket.
    pub(super) fn is_held(self) -> bool {
        matches!(self, Socket::Open | Socket::Failed(_))
    }
}

/// One end of a connection.
pub(super) struct End {
    pub(super) node: NodeId,
    pub(super) address: SocketAddr,
    pub(super) socket: Socket,
    /// The bytes that have arrived and are not yet read.
    pub(super) input: VecDeque<u8>,
    /// Whether the peer's FIN has arrived.
    pub(super) ended: bool,
    pub(super) reader: Option<Waker>,
    pub(super) writer: Option<Waker>,
}

impl End {
    pub(super) fn new(node: NodeId, address: SocketAddr) -> End {
        let input = VecDeque::new();
        End { node, address, socket: Socket::Open, input, ended: false, reader: None, writer: None }
    }

    /// Wakes the tasks that wait to read or write at this end.
    pub(super) fn wake(&mut self) {
        for waker in [self.reader.take(), self.writer.take()].into_iter().flatten() {
            waker.wake();
        }
    }

    /// Fails an open socket with an error, and discards its unread bytes.
    pub(super) fn fail(&mut self, kind: io::ErrorKind) {
        if self.socket == Socket::Open {
            self.socket = Socket::Failed(kind);
            self.input.clear();
            self.wake();
        }
    }
}

/// When a receiver sends its TCP ACK.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum AckTiming {
    /// A delayed ACK, which covers all that has arrived by then.
    Later,
    /// An immediate window update, because the sender is running out of window.
    AtOnce,
}

/// A TCP segment.
pub(super) enum Segment {
    Data(Vec<u8>),
    Fin,
}

impl Segment {
    /// The segment's length in the sequence space. As in TCP, a FIN counts as one byte.
    pub(super) fn len(&self) -> u64 {
        match self {
            Segment::Data(bytes) => bytes.len() as u64,
            Segment::Fin => 1,
        }
    }
}

/// One direction of a connection. All counters are positions in its TCP sequence space.
#[derive(Default)]
pub(super) struct Way {
    /// The segments in flight, each with the time at which it arrives if the link is open then.
    pub(super) segments: VecDeque<(Duration, Segment)>,
    /// Whether a timer is set for the arrival of the first segment.
    pub(super) scheduled: bool,
    /// Whether the FIN was sent, so that no more bytes follow.
    pub(super) shut: bool,
    pub(super) sent: u64,
    pub(super) arrived: u64,
    pub(super) consumed: u64,
    /// The value of `arrived` as of the last ACK that reached the sender. `known_consumed` is the same for `consumed`.
    pub(super) known_arrived: u64,
    pub(super) known_consumed: u64,
    /// Set while an ACK is scheduled or in flight.
    pub(super) acknowledging: Option<AckTiming>,
    /// Whether a timer is set to check for [`UNACKED_TIMEOUT`].
    pub(super) watched: bool,
    /// The current retransmission timeout.
    pub(super) pause: Duration,
    /// The receive window in bytes, or 0 for the default [`WINDOW`].
    pub(super) window: u64,
    /// Whether a write has ever blocked on a full window.
    pub(super) was_full: bool,
    /// Tracks the boundaries of remoting frames in the byte stream.
    pub(super) cutter: Cutter,
}

impl Way {
    /// How many more bytes the receive window allows to be sent now.
    pub(super) fn room(&self) -> u64 {
        self.window().saturating_sub(self.sent - self.known_consumed)
    }

    /// The receive window: a write blocks once this many bytes are in flight or unread at the receiver.
    pub(super) fn window(&self) -> u64 {
        if self.window == 0 { WINDOW } else { self.window }
    }

    /// Queues a segment, which arrives no earlier than those already in flight.
    pub(super) fn push(&mut self, arrival: Duration, segment: Segment) {
        let after = self.segments.back().map_or(Duration::ZERO, |(at, _)| *at);
        self.sent += segment.len();
        self.segments.push_back((arrival.max(after), segment));
    }
}

/// A simulated TCP connection. End 0 is the client, and end 1 the server.
pub(super) struct Connection {
    pub(super) ends: [End; 2],
    /// `ways[i]` leads from `ends[i]` to the other end.
    pub(super) ways: [Way; 2],
    /// Whether a middlebox has dropped the connection's state. No packet passes any more, and neither end is notified.
    pub(super) forgotten: bool,
}

impl Connection {
    pub(super) fn new(ends: [End; 2]) -> Connection {
        Connection { ends, ways: Default::default(), forgotten: false }
    }

    /// True if no program holds either end, and no segment is in flight.
    pub(super) fn is_over(&self) -> bool {
        let idle = |i: usize| self.ways[i].segments.is_empty() || self.ends[i].socket == Socket::Vanished;
        !self.ends[0].socket.is_held() && !self.ends[1].socket.is_held() && idle(0) && idle(1)
    }
}

/// All connections, indexed by id. Ids begin at 1 and are never reused. This is a vector because each packet looks its
/// connection up a dozen times.
#[derive(Default)]
pub(super) struct Connections(Vec<Option<Box<Connection>>>);

impl Connections {
    /// Adds a connection and returns its id.
    pub(super) fn add(&mut self, connection: Connection) -> u64 {
        self.0.push(Some(Box::new(connection)));
        self.0.len() as u64
    }

    pub(super) fn get(&self, id: u64) -> Option<&Connection> {
        self.0[id as usize - 1].as_deref()
    }

    pub(super) fn get_mut(&mut self, id: u64) -> Option<&mut Connection> {
        self.0[id as usize - 1].as_deref_mut()
    }

    /// Removes a connection if both ends are closed and no segment is in flight.
    pub(super) fn reap(&mut self, id: u64) {
        self.0[id as usize - 1].take_if(|connection| connection.is_over());
    }

    /// All ids that were assigned so far, including those of removed connections.
    pub(super) fn ids(&self) -> RangeInclusive<u64> {
        1..=self.0.len() as u64
    }

    /// Iterates over both ends of every connection.
    pub(super) fn ends(&self) -> impl Iterator<Item = &End> {
        self.0.iter().flatten().flat_map(|connection| &connection.ends)
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (u64, &mut Connection)> {
        (1..).zip(&mut self.0).filter_map(|(id, connection)| Some((id, connection.as_deref_mut()?)))
    }
}
