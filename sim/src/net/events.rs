//! The timed events of simulated TCP: arrival of segments, retransmission, ACKs, resets and timeouts.

use std::io;
use std::time::Duration;

use super::connection::{
    ACKNOWLEDGE_AFTER, AckTiming, RETRANSMIT_MAX, RETRANSMIT_MIN, Segment, Socket, UNACKED_TIMEOUT, WayId,
};
use super::link::LinkState;
use super::network::{Inner, Network};
use crate::marks;
use crate::trace::{What, tap};

/// The longest segment that passes a link that loses large packets.
const SMALL_PACKET_BYTES: u64 = 1_400;

impl Network {
    /// Runs `work` on the network at `at`.
    pub(super) fn later(&self, at: Duration, work: impl FnOnce(&Network, &mut Inner) + Send + 'static) {
        let me = self.me.clone();
        self.agenda.at(at, move || {
            if let Some(network) = me.upgrade() {
                let mut inner = network.lock();
                work(&network, &mut inner);
            }
        });
    }

    /// Schedules the arrival of newly queued segments, and the check that they are acknowledged in time.
    pub(super) fn started(&self, inner: &mut Inner, id: WayId) {
        let Some(connection) = inner.connections.get_mut(id.0) else { return };
        let way = &mut connection.ways[id.1];
        let Some((first, _)) = way.segments.front() else { return };
        let first = *first;
        if !way.watched {
            way.watched = true;
            let mark = way.sent;
            self.later(self.agenda.now() + UNACKED_TIMEOUT, move |network, inner| {
                network.check_progress(inner, id, mark)
            });
        }
        self.schedule_first(inner, id, first);
    }

    /// Sets a timer for the arrival of the first segment in flight, unless one is set.
    pub(super) fn schedule_first(&self, inner: &mut Inner, id: WayId, at: Duration) {
        let Some(connection) = inner.connections.get_mut(id.0) else { return };
        let way = &mut connection.ways[id.1];
        if !way.scheduled && !way.segments.is_empty() {
            way.scheduled = true;
            self.later(at, move |network, inner| network.arrive(inner, id));
        }
    }

    fn arrive(&self, inner: &mut Inner, id: WayId) {
        let Some(connection) = inner.connections.get_mut(id.0) else { return };
        connection.ways[id.1].scheduled = false;
        let from = connection.ends[id.1].node;
        let to = connection.ends[1 - id.1].node;
        let gone = connection.ends[id.1].socket == Socket::Vanished;
        let forgotten = connection.forgotten;
        let state = self.link(inner, from, to).state;
        if state != LinkState::Open {
            self.link(inner, from, to).hindered();
        }
        if state == LinkState::Clogged && !gone {
            self.link(inner, from, to).held.insert(id);
            return;
        }
        if forgotten {
            marks::mattered("forget_connections");
        }
        if state != LinkState::Open || !inner.is_powered(to) || forgotten || inner.is_filtered(id) {
            return self.retransmit(inner, id, gone);
        }
        let now = self.agenda.now();
        let is_narrow = inner.narrow_links.contains(&(from, to));
        let is_lost = |segment: &Segment| is_narrow && segment.len() > SMALL_PACKET_BYTES;
        let Some(connection) = inner.connections.get_mut(id.0) else { return };
        if connection.ways[id.1].segments.front().is_some_and(|(_, first)| is_lost(first)) {
            return self.retransmit(inner, id, gone);
        }
        connection.ways[id.1].pause = RETRANSMIT_MIN;
        while let Some((at, segment)) = connection.ways[id.1].segments.front() {
            if *at > now || is_lost(segment) {
                break;
            }
            let Some((_, segment)) = connection.ways[id.1].segments.pop_front() else { break };
            connection.ways[id.1].arrived += segment.len();
            let receiver = &mut connection.ends[1 - id.1];
            let numbers = [id.0, id.1 as u64, segment.len()];
            if let Segment::Data(bytes) = &segment {
                tap::payload(bytes, 0);
            }
            match segment {
                Segment::Data(bytes) if receiver.socket == Socket::Open => {
                    self.trace.note(to, What::NetData, &numbers, "");
                    receiver.input.extend(bytes);
                }
                // The receiving socket is no longer open, so its kernel responds with a reset.
                Segment::Data(_) => {
                    self.trace.note(to, What::NetUnwanted, &numbers, "");
                    connection.ways[id.1].segments.clear();
                    self.send_reset(inner, id.0, 1 - id.1);
                    return inner.connections.reap(id.0);
                }
                Segment::Fin => {
                    self.trace.note(to, What::NetEnd, &numbers, "");
                    receiver.ended = true;
                    connection.ways[id.1].consumed += 1;
                }
            }
            if let Some(reader) = connection.ends[1 - id.1].reader.take() {
                reader.wake();
            }
        }
        let next = connection.ways[id.1].segments.front().map(|(at, _)| *at);
        if let Some(at) = next {
            self.schedule_first(inner, id, at);
        }
        self.acknowledge(inner, id, AckTiming::Later);
        inner.connections.reap(id.0);
    }

    /// Retransmits the first segment after a backoff. If the sender's machine is `gone`, its segments are dropped
    /// instead.
    fn retransmit(&self, inner: &mut Inner, id: WayId, gone: bool) {
        let Some(connection) = inner.connections.get_mut(id.0) else { return };
        let way = &mut connection.ways[id.1];
        if gone {
            way.segments.clear();
            return inner.connections.reap(id.0);
        }
        way.pause = way.pause.max(RETRANSMIT_MIN);
        let again = self.agenda.now() + way.pause;
        way.pause = (way.pause * 2).min(RETRANSMIT_MAX);
        self.schedule_first(inner, id, again);
    }

    /// Schedules an ACK, which reports to the sender how many bytes have arrived and how many were read.
    pub(super) fn acknowledge(&self, inner: &mut Inner, id: WayId, timing: AckTiming) {
        let Some(connection) = inner.connections.get_mut(id.0) else { return };
        if connection.ways[id.1].acknowledging >= Some(timing) {
            return;
        }
        connection.ways[id.1].acknowledging = Some(timing);
        let sender = connection.ends[id.1].node;
        let receiver = connection.ends[1 - id.1].node;
        let wait = if timing == AckTiming::Later { ACKNOWLEDGE_AFTER } else { Duration::ZERO };
        let at = self.agenda.now() + wait + self.link(inner, receiver, sender).latency();
        self.later(at, move |network, inner| network.acknowledged(inner, id));
    }

    fn acknowledged(&self, inner: &mut Inner, id: WayId) {
        let Some(connection) = inner.connections.get_mut(id.0) else { return };
        let sender = connection.ends[id.1].node;
        let receiver = connection.ends[1 - id.1].node;
        // A receiver that lost power sends no ACK, and none passes a middlebox that dropped the connection.
        if connection.ends[1 - id.1].socket == Socket::Vanished || connection.forgotten {
            return;
        }
        if !self.link(inner, receiver, sender).is_open() || inner.is_filtered((id.0, 1 - id.1)) {
            let at = self.agenda.now() + RETRANSMIT_MIN * 2;
            return self.later(at, move |network, inner| network.acknowledged(inner, id));
        }
        let Some(connection) = inner.connections.get_mut(id.0) else { return };
        let way = &mut connection.ways[id.1];
        way.acknowledging = None;
        way.known_arrived = way.arrived;
        way.known_consumed = way.consumed;
        if way.room() > 0
            && let Some(writer) = connection.ends[id.1].writer.take()
        {
            writer.wake();
        }
    }

    /// Records that the receiver has read bytes. A sender that has used over half of the window gets a window update at
    /// once.
    pub(super) fn consumed(&self, inner: &mut Inner, id: WayId, bytes: u64) {
        let Some(connection) = inner.connections.get_mut(id.0) else { return };
        let way = &mut connection.ways[id.1];
        way.consumed += bytes;
        if way.sent - way.known_consumed > way.window() / 2 {
            self.acknowledge(inner, id, AckTiming::AtOnce);
        }
    }

    /// Sends a reset from one end to its peer. A lost reset is not retransmitted.
    pub(super) fn send_reset(&self, inner: &mut Inner, id: u64, end: usize) {
        let Some(connection) = inner.connections.get(id) else { return };
        if connection.forgotten {
            return;
        }
        let from = connection.ends[end].node;
        let to = connection.ends[1 - end].node;
        let at = self.agenda.now() + self.link(inner, from, to).latency();
        self.later(at, move |network, inner| {
            if !network.link(inner, from, to).is_open() || !inner.is_powered(to) || inner.is_filtered((id, end)) {
                return;
            }
            network.trace.note(to, What::NetReset, &[id], "");
            let Some(connection) = inner.connections.get_mut(id) else { return };
            connection.ends[1 - end].fail(io::ErrorKind::ConnectionReset);
            connection.ways[1 - end].segments.clear();
            inner.connections.reap(id);
        });
    }

    /// Fails the connection with a timeout if its bytes up to the position `mark` are still unacknowledged.
    fn check_progress(&self, inner: &mut Inner, id: WayId, mark: u64) {
        let Some(connection) = inner.connections.get_mut(id.0) else { return };
        let way = &mut connection.ways[id.1];
        let sender = &mut connection.ends[id.1];
        way.watched = false;
        if matches!(sender.socket, Socket::Vanished | Socket::Failed(_)) || way.known_arrived == way.sent {
            return;
        }
        if way.known_arrived >= mark {
            way.watched = true;
            let mark = way.sent;
            self.later(self.agenda.now() + UNACKED_TIMEOUT, move |network, inner| {
                network.check_progress(inner, id, mark)
            });
            return;
        }
        self.trace.note(sender.node, What::NetGaveUp, &[id.0, id.1 as u64], "");
        sender.fail(io::ErrorKind::TimedOut);
        way.segments.clear();
        inner.connections.reap(id.0);
    }
}
