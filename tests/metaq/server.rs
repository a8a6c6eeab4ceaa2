//! Behaviour that only a whole broker shows, by subject.

mod accounting;
mod connections;
mod folders;
mod health;
mod limits;
mod messages;
mod metadata;
mod progress;
mod roles;
mod settings;
mod group_starts;
mod silent_loss;
mod stopping;
mod storage;
mod tools;
mod undelivered;
mod unread;
