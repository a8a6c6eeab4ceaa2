//! Message filters: which messages a subscription matches.
//!
//! By tag: [`TagFilter`], decided from the consume-queue entry alone. By SQL92 over properties: [`Sql`], decided on the
//! record. By a module of the broker's: [`ModuleCall`]. [`Filter`] is any of them.

mod compiled;
mod expression;
#[cfg(feature = "internals")]
pub mod fuzzing;
mod module_call;
pub mod sql;
mod subscription;

pub use compiled::{Filter, FilterError};
pub use expression::parse_tags;
#[cfg(feature = "internals")]
pub use sql::Sql;
pub use subscription::{ExpressionType, SubscriptionData};
