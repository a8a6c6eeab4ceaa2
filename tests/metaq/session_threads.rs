//! `METAQ_TEST_SESSION_THREADS=2 cargo test --test metaq` runs the tests over TCP with that many session threads.

/// The value of `sessionThreads` for brokers whose test does not set it.
pub fn count() -> String {
    std::env::var("METAQ_TEST_SESSION_THREADS").unwrap_or_else(|_| "1".to_owned())
}

/// The same as `key=value`.
pub fn setting() -> String {
    format!("sessionThreads={}", count())
}
