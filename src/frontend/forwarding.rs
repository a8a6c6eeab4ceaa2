//! Prepares a client's request for forwarding, so that the other broker authorizes it by the client's user and address.

use std::net::SocketAddr;

use crate::access::Caller;
use crate::env::Env;
use crate::proto::remoting::Command;
use crate::proto::remoting::requests::Credentials;

impl Caller {
    /// Prepares `command` for forwarding on behalf of this caller, by the server with this `env`. The other broker
    /// authorizes it by the caller's name and address.
    pub(crate) fn forwarded(&self, env: &Env, mut command: Command) -> Command {
        command.remove_signature();
        command.name_caller(&env.on_behalf_of(self.peer), self.name());
        match (self.credentials(), self.name()) {
            (Some(credentials), _) => command.signed(&credentials),
            (None, Some(name)) => {
                command.with_ext(&Credentials { access_key: Some(name.into()), signature: None, security_token: None })
            }
            (None, None) => command,
        }
    }
}

/// The address of the client on whose behalf `peer` has sent a request. `caller` is `None` without access control,
/// where the address `named` in the request is trusted.
#[inline]
pub(crate) fn client_address(peer: SocketAddr, caller: Option<&Caller>, named: Option<&str>) -> SocketAddr {
    match caller {
        Some(caller) => caller.peer,
        None => named.and_then(|address| address.parse().ok()).unwrap_or(peer),
    }
}
