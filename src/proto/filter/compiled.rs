//! A subscription's filter, compiled for matching messages.

use super::expression::{TagExpressionError, TagFilter};
use super::module_call::ModuleCall;
use super::sql::{Sql, SqlError};
use super::subscription::{ExpressionType, SubscriptionData};

/// A compiled filter, which decides which messages match a subscription.
#[derive(Clone, Debug, PartialEq)]
pub enum Filter {
    /// By the tag, from the consume-queue entry alone.
    Tags(TagFilter),
    /// By the properties, which are in the record.
    Sql(Sql),
    /// By one of the broker's filter modules, which sees the record.
    Module(ModuleCall),
}

/// Why a filter expression cannot be compiled.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FilterError {
    /// The tag expression is invalid.
    #[error(transparent)]
    Tags(#[from] TagExpressionError),
    /// The SQL92 expression is invalid.
    #[error(transparent)]
    Sql(#[from] SqlError),
    /// The expression names a module that the broker lacks.
    #[error("there is no filter module `{name}`; a broker loads the modules in filterModulesDir at startup")]
    NoModule {
        /// The module.
        name: String,
    },
    /// The broker does not know the expression's type.
    #[error("unknown expression type `{kind}`")]
    Type {
        /// The type.
        kind: String,
    },
}

impl Filter {
    /// The filter that matches every message.
    pub const ALL: Filter = Filter::Tags(TagFilter::All);

    /// Compiles an expression.
    ///
    /// # Errors
    /// If the expression is invalid, or its type is unknown.
    pub fn compile(kind: &ExpressionType, expression: &str) -> Result<Filter, FilterError> {
        match kind {
            ExpressionType::Tag => Ok(Filter::Tags(TagFilter::parse(expression)?)),
            ExpressionType::Sql92 => match ModuleCall::parse(expression) {
                Some(call) => Ok(Filter::Module(call)),
                None => Ok(Filter::Sql(Sql::compile(expression)?)),
            },
            ExpressionType::Other(name) => Err(FilterError::Type { kind: name.chars().take(64).collect() }),
        }
    }

    /// The filter of a subscription that was normalized.
    ///
    /// # Errors
    /// If its expression is invalid, or its type is unknown.
    pub fn of(subscription: &SubscriptionData) -> Result<Filter, FilterError> {
        match &subscription.expression_type {
            ExpressionType::Tag => Ok(Filter::Tags(subscription.tag_filter())),
            other => Filter::compile(other, &subscription.sub_string),
        }
    }

    /// Whether this is [`Filter::ALL`].
    #[inline]
    pub(crate) fn is_all(&self) -> bool {
        matches!(self, Filter::Tags(TagFilter::All))
    }

    /// Whether a message may match, judging only by the tags code in its consume-queue entry.
    pub fn matches_code(&self, tags_code: i64) -> bool {
        match self {
            Filter::Tags(tags) => tags.matches(tags_code),
            Filter::Sql(_) | Filter::Module(_) => true,
        }
    }
}
