//! Changes of a bucket's catalog. `cargo +nightly fuzz run catalog`
#![no_main]

use libfuzzer_sys::fuzz_target;

#[global_allocator]
static ALLOCATOR: metaq_fuzz::Bounded = metaq_fuzz::Bounded;

fuzz_target!(|bytes: &[u8]| {
    metaq::fuzzing::catalog(bytes);
});
