//! A program written against a release still compiles. The test is the build: see tests/released/README.md.
#![allow(
    unused_imports,
    unreachable_code,
    irrefutable_let_patterns,
    let_underscore_lock,
    clippy::all,
    clippy::undocumented_unsafe_blocks,
    reason = "the generated code names everything and runs nothing"
)]

/// A user's type that implements our traits.
#[derive(Clone, Debug, Default, serde::Serialize, serde::Deserialize)]
pub struct Theirs;

include!("1/api.rs");
