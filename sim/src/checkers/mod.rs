//! The checkers of histories: those of `metaq audit`, and further ones for events that only a simulation records.

mod consumed;
mod dead;
mod filtered;
mod keys;
mod linear;
mod locks;
mod names;
mod ranges;
mod timed;
mod transactions;
mod soon;
mod synced;

pub use consumed::{commits_consumed, everything_consumed};
pub use dead::dead_letters;
pub use filtered::{Wants, filtered};
pub use keys::keys_in_order;
pub use linear::linearizable;
pub use locks::{locks_come_free, one_lock_holder};
pub use metaq::audit::checkers::*;
pub use names::{members_true, routes_sound, routes_true, topics_kept};
pub use ranges::ranges_grow;
pub use soon::{delayed_soon, delivered_soon, works_again};
pub use synced::synced_kept;
pub use timed::{timed_kept, timed_on_time};
pub use transactions::{Promises, transactions_as_decided};
