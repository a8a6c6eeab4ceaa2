//! Message filters: which messages a subscription matches.
//!
//! By tag: [`TagFilter`], decided from the consume-queue entry alone. By SQL92 over properties: [`Sql`], decided on the
//! record. By a module of the broker's: [`ModuleCall`]. [`Filter`] is any of them.

mod compiled;
mod expression;
pub mod fuzzing;
mod module_call;
pub mod sql;
mod subscription;

pub use compiled::{Filter, FilterError};
pub use expression::{TagExpressionError, TagFilter, parse_tags};
pub use module_call::ModuleCall;
pub use sql::{Sql, SqlError};
pub use subscription::{ExpressionType, SubscriptionData};
