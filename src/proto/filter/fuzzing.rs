//! Fuzz checks for filter expressions, shared by the fuzz target and the tests.

use super::sql::Sql;

/// The input's first line is an expression, and the rest is properties. Checks that a compile error has a valid
/// position, that evaluation is deterministic, and that an expression and its negation never both match.
pub fn sql(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    let (expression, properties) = text.split_once('\n').unwrap_or((&text, ""));
    match Sql::compile(expression) {
        Ok(sql) => {
            let matches = sql.matches(properties);
            assert_eq!(sql.matches(properties), matches);
            // The negation may not compile: the expression may be at the depth or length limit, or end with a comment.
            if let Ok(opposite) = Sql::compile(&format!("NOT ({expression})")) {
                assert!(!(matches && opposite.matches(properties)), "{expression}");
            }
        }
        Err(error) => {
            assert!((1..=expression.chars().count() + 1).contains(&error.character), "{expression}");
            assert_eq!(error.to_string().lines().count(), 3, "{error}");
        }
    }
}
