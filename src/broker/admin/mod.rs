//! A broker's statistics and health reports. `ops::admin` reads the tables and the store for tools.

pub(crate) mod balancer_checks;
pub(crate) mod digests;
pub mod facts;
pub mod health;
pub(crate) mod last_hour;
pub(crate) mod losses;
pub(crate) mod recent;
pub mod statistics;
pub mod timers;
pub(crate) mod waiting;
