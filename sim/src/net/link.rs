//! A simulated network link: one direction between two nodes.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::connection::WayId;
use crate::random::Stream;

/// The quality of a run's network links.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Quality {
    /// All links behave as in a good data centre.
    Lan,
    /// Each link gets a random quality, from good to poor.
    Mixed,
}

/// How a link behaves while it is open.
#[derive(Clone, Copy, Debug)]
pub struct LinkSettings {
    /// The minimum latency of a segment.
    pub latency_min: Duration,
    /// The usual maximum latency of a segment. `spread` decides how outliers exceed it.
    pub latency_max: Duration,
    /// How many of 1,000 segments are lost and retransmitted.
    pub loss_per_mille: u64,
    /// Largest segment in bytes.
    pub segment_max: usize,
    /// Bandwidth, if it is limited.
    pub bytes_per_second: Option<u64>,
    /// The distribution of latencies.
    pub spread: Spread,
}

/// The distribution of a link's latencies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Spread {
    /// Latencies are uniformly distributed, but one in a hundred is multiplied by ten.
    Uniform,
    /// Most latencies are short, with a tail that can reach ten times `latency_max`.
    Tail,
    /// One latency in ten is 20 to 50 times `latency_max`, as on a path that is sometimes rerouted.
    TwoPaths,
}

impl LinkSettings {
    /// A data centre's network.
    pub const LAN: LinkSettings = LinkSettings {
        latency_min: Duration::from_micros(50),
        latency_max: Duration::from_micros(400),
        loss_per_mille: 0,
        segment_max: 64 * 1024,
        bytes_per_second: None,
        spread: Spread::Uniform,
    };

    /// The link from a machine to itself.
    pub const LOOPBACK: LinkSettings =
        LinkSettings { latency_min: Duration::from_micros(5), latency_max: Duration::from_micros(20), ..Self::LAN };

    /// Draws random settings for one link, from a fast to a poor network.
    pub fn draw(random: &mut Stream) -> LinkSettings {
        let latency_max = Duration::from_micros(*random.pick(&[100, 400, 400, 2_000, 20_000]));
        LinkSettings {
            latency_min: latency_max / 5,
            latency_max,
            loss_per_mille: *random.pick(&[0, 0, 0, 1, 10]),
            segment_max: *random.pick(&[64 * 1024, 16 * 1024, 1_460, 536]),
            bytes_per_second: None,
            spread: Spread::Uniform,
        }
    }
}

/// Whether a link delivers segments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkState {
    /// Segments are delivered.
    Open,
    /// Segments are lost. TCP retransmits with backoff, and finally times out.
    Cut,
    /// Segments are held back, and delivered all at once when the link opens.
    Clogged,
}

/// A link and its random stream.
pub(super) struct Link {
    pub(super) settings: LinkSettings,
    /// The link's original settings, which healing restores.
    pub(super) healthy: LinkSettings,
    pub(super) state: LinkState,
    /// The kind of fault that has cut or clogged the link.
    pub(super) cause: Option<&'static str>,
    /// The kind of fault that has changed the link's settings.
    pub(super) degraded: Option<&'static str>,
    /// The directions of connections whose first segment waits for this clogged link to open.
    pub(super) held: BTreeSet<WayId>,
    random: Stream,
    free_at: Duration,
}

impl Link {
    pub(super) fn new(settings: LinkSettings, random: Stream) -> Link {
        Link {
            settings,
            healthy: settings,
            state: LinkState::Open,
            cause: None,
            degraded: None,
            held: BTreeSet::new(),
            random,
            free_at: Duration::ZERO,
        }
    }

    pub(super) fn branch(&mut self, random: Stream) {
        self.random = random;
    }

    pub(super) fn is_open(&self) -> bool {
        self.state == LinkState::Open
    }

    /// Records that the fault that cut or clogged this link has had an effect.
    pub(super) fn hindered(&self) {
        if let Some(cause) = self.cause {
            crate::marks::mattered(cause);
        }
    }

    /// Draws the latency of one small segment.
    pub(super) fn latency(&mut self) -> Duration {
        let low = self.settings.latency_min.as_nanos() as u64;
        let high = self.settings.latency_max.as_nanos() as u64;
        let high = high.max(low);
        let nanos = self.random.between(low, high);
        Duration::from_nanos(match self.settings.spread {
            Spread::Uniform if self.random.chance(10) => nanos * 10,
            Spread::TwoPaths if self.random.chance(100) => self.random.between(high * 20, high * 50),
            Spread::Uniform | Spread::TwoPaths => nanos,
            // The number of leading zeros of a random number is geometrically distributed, which gives the tail.
            Spread::Tail => low + (nanos - low) / 4 + (high - low) * u64::from(self.random.draw().leading_zeros()) / 4,
        })
    }

    /// The time at which `bytes` sent at `now` arrive, losses included.
    pub(super) fn arrival(&mut self, now: Duration, bytes: usize) -> Duration {
        if let Some(kind) = self.degraded {
            crate::marks::mattered(kind);
        }
        let mut at = now;
        if let Some(rate) = self.settings.bytes_per_second {
            let nanos = bytes as u64 * 1_000_000_000 / rate.max(1);
            self.free_at = self.free_at.max(now) + Duration::from_nanos(nanos);
            at = self.free_at;
        }
        at += self.latency();
        let mut pause = super::connection::RETRANSMIT_MIN;
        while pause < super::connection::RETRANSMIT_MAX && self.random.chance(self.settings.loss_per_mille) {
            at += pause;
            pause *= 2;
        }
        at
    }

    /// Draws the size of the next segment of a write of `len` bytes. It is sometimes smaller than necessary, so that
    /// frames arrive in pieces.
    pub(super) fn segment(&mut self, len: usize) -> usize {
        let whole = len.min(self.settings.segment_max).max(1);
        if whole > 1 && self.random.chance(60) {
            return self.random.between(1, whole as u64 - 1) as usize;
        }
        whole
    }
}
