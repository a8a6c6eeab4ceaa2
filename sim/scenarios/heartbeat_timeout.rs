//! A NameServer hears no heartbeat of a broker that is alive.
//!
//! A broker's heartbeat is its registration, which it repeats every `registerNameServerPeriod`. The NameServer must keep a
//! silent broker in the route for 120 s, drop it at the next scan after that, and name it again soon after the silence.
//! No message may be lost meanwhile. `nameserver/silences.rs` checks these times.

use futures::FutureExt;

use super::nameserver::{nameservers::silence, silences};
use crate::cluster::GROUP;
use crate::scenarios::Scenario;

pub const SCENARIO: Scenario = Scenario {
    name: "heartbeat_timeout",
    mark: "a living broker left the route and came back",
    story: "a NameServer hears nothing of a living broker, around its expiry time; the route goes on time, comes back and stays",
    draft: |d| {
        d.lan().consumer(GROUP, 0).producers(1..=1, 40..=40, &[8_000]);
        d.draw("registerNameServerPeriod", &[10_000, 30_000, 60_000]).draw("registerBrokerTimeoutMills", &[24_000, 3_000]);
        d.draw_for_nameservers("scanNotActiveBrokerInterval", &[5_000, 1_000]);
        // The link is cut in one direction or both, or the broker's process is paused.
        d.fault(1..=1, "silence", silence).each_fault(|timed| timed.at_us = 2_000_000 + timed.at_us / 2);
    },
    play: |world, plan| silences::play(world, plan).boxed_local(),
};
