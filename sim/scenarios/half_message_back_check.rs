//! A broker asks producers about half messages whose decisions never arrived.

use crate::scenarios::Scenario;

pub const SCENARIO: Scenario =
    Scenario { name: "half_message_back_check", ..super::transactions::decisions::TRANSACTIONS };
