//! A running broker's heartbeats stop reaching a NameServer, so its registration expires.
//!
//! A broker's heartbeat is its registration, which it repeats every `registerNameServerPeriod`. The NameServer must
//! keep the broker in its routes for 120 s after the last heartbeat, and remove it at the next scan. Once heartbeats
//! resume, the broker must soon be back in the routes. No message may be lost meanwhile. `nameserver/silences.rs`
//! checks these deadlines.

use futures::FutureExt;

use super::nameserver::{nameservers::silence, silences};
use crate::scenarios::Scenario;
use crate::well_known::GROUP;

pub const SCENARIO: Scenario = Scenario {
    name: "heartbeat_timeout",
    mark: "a living broker left the route and came back",
    story: "a NameServer hears nothing of a living broker, around its expiry time; the route goes on time, comes back and stays",
    draft: |d| {
        d.lan().consumer(GROUP, 0).producers(1..=1, 40..=40, &[8_000]);
        d.draw("registerNameServerPeriod", &[10_000, 30_000, 60_000])
            .draw("registerBrokerTimeoutMills", &[24_000, 3_000]);
        d.draw_for_nameservers("scanNotActiveBrokerInterval", &[5_000, 1_000]);
        // The heartbeats stop because the link is cut in one or both directions, or because the broker's process is
        // paused.
        d.fault(1..=1, "silence", silence).each_fault(|timed| timed.at_us = 2_000_000 + timed.at_us / 2);
    },
    play: |world, plan| silences::play(world, plan).boxed_local(),
};
