//! Checks of the private parsers, for the targets in `fuzz/`. Only tests and cargo-fuzz compile this module.
//!
//! Each function takes any bytes, uses what they decode to as the product does, and panics only if a promise is broken. It
//! returns whether the bytes were valid. Its corpus is the folder of its name in `fuzz/corpus/`.

mod catalog;
mod controller;
mod operator_input;
mod proxy;
mod replication;
mod s3;

pub use self::catalog::catalog;
pub use self::controller::controller;
pub use self::operator_input::{definition, message_line};
pub use self::proxy::proxy;
pub use self::replication::replication;
pub use self::s3::s3;
pub use crate::store::tier::fuzzing::tier;

#[cfg(test)]
#[allow(clippy::disallowed_methods, reason = "the corpus is in the repository")]
mod tests {
    use std::path::Path;

    /// Inputs named `valid-…` have to be accepted, and those named `invalid-…` refused. No input may panic.
    fn replay(target: &str, check: fn(&[u8]) -> bool) {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("fuzz/corpus").join(target);
        let entries = std::fs::read_dir(&folder).unwrap_or_else(|error| panic!("{}: {error}", folder.display()));
        let mut valid_seeds = 0;
        for entry in entries {
            let entry = entry.unwrap();
            let path = entry.path();
            let bytes = std::fs::read(&path).unwrap();
            let is_accepted =
                std::panic::catch_unwind(|| check(&bytes)).unwrap_or_else(|_| panic!("{} fails", path.display()));
            let name = entry.file_name().to_string_lossy().into_owned();
            if name.starts_with("valid-") {
                assert!(is_accepted, "{} is refused", path.display());
                valid_seeds += 1;
            }
            if name.starts_with("invalid-") {
                assert!(!is_accepted, "{} is accepted", path.display());
            }
        }
        assert!(valid_seeds > 0, "{} has no valid seed", folder.display());
    }

    #[test]
    fn the_corpus() {
        replay("catalog", super::catalog);
        replay("controller", super::controller);
        replay("definition", super::definition);
        replay("message_line", super::message_line);
        replay("proxy", super::proxy);
        replay("replication", super::replication);
        replay("s3", super::s3);
        replay("tier", super::tier);
    }
}
