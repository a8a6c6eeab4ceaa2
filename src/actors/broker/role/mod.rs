//! Whether this broker is the master.

pub(crate) mod lease;
pub(crate) mod promotion;
pub(crate) mod startup;
