//! The short and the long form of a test. `METAQ_TEST_LONG=1` selects the long forms, as `.ci/run` does.

/// The size, count or timer of the selected form. The short one must still show the test's fault.
pub fn short_or_long<T>(short: T, long: T) -> T {
    match std::env::var_os("METAQ_TEST_LONG") {
        Some(value) if !value.is_empty() && value != "0" => long,
        _ => short,
    }
}
