//! Exemptions: the violations that checkers tolerate after a fault, limited by replica group, message and time.
//! "Exemptions" in sim/README.md lists all kinds.

mod clocks;
mod corruption;
mod harm;
mod losses;

pub(crate) use self::clocks::{MovedClocks, clock_faults};
pub(crate) use self::corruption::{may_be_corrupt, may_share_log};
pub(crate) use self::harm::{harmed_until, log_harmed_until};
pub(crate) use self::losses::{Loss, Losses, LostRecord};
