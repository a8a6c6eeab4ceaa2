//! Prepares a client's request for forwarding, so that the other broker authorizes it by the client's user and address.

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
