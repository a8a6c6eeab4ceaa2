//! The client library over real TCP. Names with PRO, REB, OFF, RTY and SUB are cases of field faults.

mod administering;
mod allocations;
mod compressing;
mod consuming;
mod filtering;
mod key_queues;
mod hanging;
mod living;
mod options;
mod ordering;
mod polling;
mod producing;
mod receiving;
mod requesting;
mod scheduling;
mod scripted;
mod seeking;
mod spans;
mod stale_routes;
mod status;
mod stopping;
mod support;
mod transacting;
