//! Caches, for each connection, the compiled filter expressions that its pulls carry.

use std::collections::VecDeque;
use std::sync::Arc;

use crate::broker::BrokerError;
use crate::proto::filter::{ExpressionType, Filter};

/// The most compiled expressions that one connection caches. A client of many topics usually has fewer expressions than
/// topics.
const KEPT_MAX: usize = 16;
/// Longer expressions are not cached, which bounds a connection's memory.
const KEPT_BYTES_MAX: usize = 4096;

/// One connection's cache of compiled filter expressions, the most recently used first.
#[derive(Debug, Default)]
pub struct Expressions {
    kept: VecDeque<Kept>,
}

#[derive(Debug)]
struct Kept {
    kind: ExpressionType,
    text: Box<str>,
    filter: Arc<Filter>,
}

impl Expressions {
    /// Returns the compiled filter of an expression, from the cache if possible.
    ///
    /// # Errors
    /// If the expression does not compile.
    pub fn filter(&mut self, kind: ExpressionType, text: &str) -> Result<Arc<Filter>, BrokerError> {
        let place = self.kept.iter().position(|kept| *kept.text == *text && kept.kind == kind);
        if let Some(kept) = place.and_then(|place| self.kept.remove(place)) {
            let filter = Arc::clone(&kept.filter);
            self.kept.push_front(kept);
            return Ok(filter);
        }
        let filter = Arc::new(Filter::compile(&kind, text).map_err(BrokerError::Expression)?);
        if text.len() <= KEPT_BYTES_MAX {
            self.kept.truncate(KEPT_MAX - 1);
            self.kept.push_front(Kept { kind, text: text.into(), filter: Arc::clone(&filter) });
        }
        Ok(filter)
    }

    /// The total length of the cached expressions' texts.
    pub(crate) fn text_bytes(&self) -> usize {
        self.kept.iter().map(|kept| kept.text.len()).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_ones_are_compiled_once() {
        let mut expressions = Expressions::default();
        let mut get = |text: &str| expressions.filter(ExpressionType::Sql92, text).unwrap();
        let first = get("a = 0");
        for n in 1..KEPT_MAX {
            get(&format!("a = {n}"));
            assert!(Arc::ptr_eq(&first, &get("a = 0")), "what is used stays");
        }
        (0..KEPT_MAX).for_each(|n| drop(get(&format!("b = {n}"))));
        assert!(!Arc::ptr_eq(&first, &get("a = 0")), "what is not used makes room");
    }

    #[test]
    fn the_type_counts_and_errors_stay_errors() {
        let mut expressions = Expressions::default();
        assert!(matches!(*expressions.filter(ExpressionType::Tag, "a = 1").unwrap(), Filter::Tags(_)));
        assert!(matches!(*expressions.filter(ExpressionType::Sql92, "a = 1").unwrap(), Filter::Sql(_)));
        for _ in 0..2 {
            assert_eq!(expressions.filter(ExpressionType::Sql92, "a =").unwrap_err().code(), 23);
        }
    }
}
