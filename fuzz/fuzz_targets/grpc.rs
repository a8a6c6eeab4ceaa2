//! Bytes for every decoder of the gRPC port. `cargo +nightly fuzz run grpc`
#![no_main]

use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| metaq::proto::grpc::fuzzing::all(bytes));
