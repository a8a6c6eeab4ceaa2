//! Prepares a client's request for forwarding, so that the other broker authorizes it by the client's user and address.

use std::net::SocketAddr;

use crate::access::Caller;
use crate::env::Env;
use crate::proto::remoting::signature::ACCESS_KEY;
use crate::proto::remoting::Command;

impl Caller {
    /// A request that the server with this `env` passes on for it. Another broker judges it by the caller's name and address.
    pub(crate) fn forwarded(&self, env: &Env, mut command: Command) -> Command {
        command.remove_signature();
        command.name_caller(&env.on_behalf_of(self.peer), self.name());
        match (self.credentials(), self.name()) {
            (Some(credentials), _) => command.signed(&credentials),
            (None, Some(name)) => command.with(ACCESS_KEY, name),
            (None, None) => command,
        }
    }
}

/// The address of the client that a request from `peer` is made for. `caller` is `None` without access control, where the
/// address that the request has `named` needs no voucher.
#[inline]
pub(crate) fn client_address(peer: SocketAddr, caller: Option<&Caller>, named: Option<&str>) -> SocketAddr {
    match caller {
        Some(caller) => caller.peer,
        None => named.and_then(|address| address.parse().ok()).unwrap_or(peer),
    }
}
