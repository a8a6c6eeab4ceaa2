//! A response of an S3 server. `cargo +nightly fuzz run s3`
#![no_main]

use libfuzzer_sys::fuzz_target;

#[global_allocator]
static ALLOCATOR: metaq_fuzz::Bounded = metaq_fuzz::Bounded;

fuzz_target!(|bytes: &[u8]| {
    metaq::fuzzing::s3(bytes);
});
