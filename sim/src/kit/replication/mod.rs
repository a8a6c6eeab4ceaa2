//! Scenario steps and checks for masters and slaves without automatic failover.

pub(crate) mod calm;
pub(crate) mod copies;
pub(crate) mod ending;
pub(crate) mod lag;
pub(crate) mod one_master;
pub(crate) mod settings;
pub(crate) mod slaves;
