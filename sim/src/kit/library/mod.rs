//! Producers and group members that run the client library.

pub(crate) mod converge;
pub(crate) mod members;
pub(crate) mod producers;

use metaq::client::{Client, ClientOptions};
use metaq::env::Env;

/// A client of the library on a simulated machine, without TLS or credentials.
pub(crate) fn client_in(env: &Env, nameservers: &str) -> Client {
    Client::with_options(nameservers, ClientOptions::new().env(env)).expect("the list has an address")
}
