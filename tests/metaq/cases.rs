//! Field faults that need a whole broker to show. Every function is named by its case; `tests/CASES.md` lists them all.

mod accounting;
mod connections;
mod folders;
mod health;
mod limits;
mod listed;
mod messages;
mod metadata;
mod roles;
mod settings;
mod group_starts;
mod silent_loss;
mod storage;
mod tools;
mod undelivered;
