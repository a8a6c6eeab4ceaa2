//! A line of `send --input json`. `cargo +nightly fuzz run message_line`
#![no_main]

use libfuzzer_sys::fuzz_target;

#[global_allocator]
static ALLOCATOR: metaq_fuzz::Bounded = metaq_fuzz::Bounded;

fuzz_target!(|bytes: &[u8]| {
    metaq::fuzzing::message_line(bytes);
});
