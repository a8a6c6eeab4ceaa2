mod attempts;
mod forwarded;
mod plan;
mod request;
mod search;

use super::*;
use crate::frontend::grpc::places::ConsumeKind::{Fifo, Lite, Plain};
use crate::frontend::grpc::places::Place;

fn source(broker_name: &str) -> Source {
    Source::new("group", "topic", broker_name)
}

fn failure() -> Status {
    Status::refusal(code::INTERNAL_SERVER_ERROR, "the disk has failed")
}
