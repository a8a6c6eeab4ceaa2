//! What the tests over TCP share. Tests import from here, not from the files below.

mod broker;
mod client;
mod clock;
mod cluster;
mod command;
mod files;
mod http;
pub mod lite;
mod peer;
mod process;
mod question;
mod requests;
mod scripted;
pub mod serve;
mod server;
mod settings;
mod tools;
pub mod trio;
mod wait;

pub use self::broker::*;
pub use self::client::*;
pub use self::clock::*;
pub use self::cluster::*;
pub use self::command::*;
pub use self::files::*;
pub use self::http::*;
pub use self::peer::*;
pub use self::process::*;
pub use self::question::*;
pub use self::requests::*;
pub use self::scripted::*;
pub use self::server::*;
pub use self::settings::*;
pub use self::tools::*;
pub use self::wait::*;
