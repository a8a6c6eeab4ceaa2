//! The rules by which a master stays consistent with its *neighbours*: the other replica groups of its cluster.
//!
//! | module | decides |
//! | --- | --- |
//! | [`pace`] | when the next round of these jobs begins, and when a failure is logged |
//! | [`first_users`] | from which neighbour a new replica group copies the cluster's users |
//! | [`catch_up`] | how the master applies the changes that its replica group has missed |
//! | [`late_queues`] | which consumer groups of the neighbours get offsets in new queues here |
//! | [`key_lists`] | which key queues an ordered topic gets if it has none |

pub(crate) mod catch_up;
pub(crate) mod first_users;
pub(crate) mod key_lists;
pub(crate) mod late_queues;
pub(crate) mod pace;
#[cfg(test)]
mod tests;
