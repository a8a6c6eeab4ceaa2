//! The store over a real file system. Cases from the field carry their ids (STO-, DSK-, IDX-).

pub mod support;

mod append;
mod ballast;
mod check;
mod damage;
mod deduplication;
mod deleted;
mod dispatch;
mod expire;
mod folder;
mod log_end;
mod mini_store;
mod old_ends;
mod opening;
mod parked;
mod power_cuts;
mod preload;
mod rebuilt;
mod recovery;
mod seals;
mod timer_log;
mod writing;
