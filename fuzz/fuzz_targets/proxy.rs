//! The PROXY header. `cargo +nightly fuzz run proxy`
#![no_main]

use libfuzzer_sys::fuzz_target;

#[global_allocator]
static ALLOCATOR: metaq_fuzz::Bounded = metaq_fuzz::Bounded;

fuzz_target!(|bytes: &[u8]| {
    metaq::fuzzing::proxy(bytes);
});
