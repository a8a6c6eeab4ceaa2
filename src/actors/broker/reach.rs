//! Tests the network between this server and another one.
//!
//! A link with a wrong MTU lets connections open, and loses only large packets. So a test moves a few KB each way.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join;

use crate::env::Env;
use crate::net::{CallError, ConnectionHandle, NoRequests, connect};
use crate::proto::body::peers::TEST_BYTES;
use crate::proto::remoting::{Command, own_request};

/// The timeout of each test. Linux repeats a lost SYN after 1 s.
const REACH_LIMIT: Duration = Duration::from_millis(1_500);

/// The outcome of [`exchange`].
pub(crate) enum Exchange {
    /// The response, which may be a refusal.
    Responded(Command),
    /// The connection was refused or closed, or its TLS handshake has failed.
    Failed(io::Error),
    TimedOut,
}

/// Whether the network carries requests to the broker or NameServer at `address`, and their responses.
pub(crate) async fn reaches(env: &Env, address: &str) -> bool {
    let (is_accepted, outcome) = join(accepts(env, address), exchange(env, address)).await;
    is_accepted && !matches!(outcome, Exchange::TimedOut)
}

/// Whether a TCP connection to `address` succeeds. The other machine's kernel accepts it, however busy its server is.
pub(crate) async fn accepts(env: &Env, address: &str) -> bool {
    matches!(env.clock.timeout(REACH_LIMIT, env.connect_plain(address)).await, Some(Ok(_)))
}

/// Sends [`TEST_BYTES`] over a new connection. A server of metaq sends them back.
pub(crate) async fn exchange(env: &Env, address: &str) -> Exchange {
    let until = env.clock.monotonic() + REACH_LIMIT;
    let connection = match connect(env, address, Arc::new(NoRequests), REACH_LIMIT).await {
        Ok(connection) => connection,
        Err(error) if error.kind() == io::ErrorKind::TimedOut => return Exchange::TimedOut,
        Err(error) => return Exchange::Failed(error),
    };
    // It needs a right at both kinds of server, so a wrong inner secret shows too.
    let request = Command::request(own_request::GET_STANDING).with_body(vec![0; TEST_BYTES]);
    let mut test = Test { connection, is_answered: false };
    let outcome = test.connection.call_until(request.into(), until).await;
    test.is_answered = outcome.is_ok();
    match outcome {
        Ok(response) => Exchange::Responded(response),
        Err(CallError::TimedOut) => Exchange::TimedOut,
        Err(error) => Exchange::Failed(io::Error::other(error)),
    }
}

/// Ends the connection of a test, also if its caller stops waiting.
struct Test {
    connection: ConnectionHandle,
    is_answered: bool,
}

impl Drop for Test {
    fn drop(&mut self) {
        if self.is_answered {
            self.connection.close();
        } else {
            self.connection.reset();
        }
    }
}
