//! What an application's tests use: `Embedded`, and `metaq::simulation`. These tests name only the public API.

mod embedded;
#[rustfmt::skip]
mod first_test;
mod simulation;
