//! A slave falls behind its master and catches up.

use crate::scenarios::Scenario;

pub const SCENARIO: Scenario = Scenario { name: "slave_lag", ..super::replication::copies::LAGGING };
