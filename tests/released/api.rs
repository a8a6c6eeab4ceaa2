//! A program written against a release still compiles. The test is the build: see tests/released/README.md.
#![allow(
    dead_code,
    unused_imports,
    unreachable_code,
    irrefutable_let_patterns,
    let_underscore_lock,
    clippy::all,
    clippy::undocumented_unsafe_blocks,
    reason = "the generated code names everything and runs nothing"
)]

/// Declares a user's type that implements our traits.
macro_rules! theirs {
    () => {
        #[derive(Clone, Debug, Default, serde::Serialize, serde::Deserialize)]
        struct Theirs;
    };
}

// The first release with a trait implements it, and later ones call its new methods.
theirs!();

/// What one release adds to the program.
macro_rules! release {
    ($name:ident, $file:literal) => {
        mod $name {
            use super::Theirs;

            include!($file);
        }
    };
}

release!(commit_47131a2, "1/api.rs");
release!(commit_761a9389, "5/api.rs");
release!(commit_21962a4a, "6/api.rs");
release!(commit_17a5a553, "7/api.rs");
release!(commit_1754328c, "8/api.rs");
release!(commit_27b8d268, "9/api.rs");
