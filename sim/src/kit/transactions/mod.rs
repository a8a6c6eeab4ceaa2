//! Producers of transactions, and their requests.

pub(crate) mod halves;
pub(crate) mod sellers;
