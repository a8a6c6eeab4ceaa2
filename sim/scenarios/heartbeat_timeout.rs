//! A NameServer hears no heartbeat of a broker that is alive.

use super::nameserver::nameservers::silence;
use crate::cluster::GROUP;
use crate::scenarios::Scenario;

pub const SCENARIO: Scenario = Scenario::new(
    "heartbeat_timeout",
    "a NameServer hears nothing of a living broker, around its expiry time; the route comes back and stays",
    |d| {
        d.consumer(GROUP, 0).producers(1..=1, 200..=200, &[3_000]).fault(1..=1, "silence", silence);
    },
);
