//! The source addresses of a request, against which policies are checked.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use super::requests::Unfit;
use crate::env::Credentials;
use crate::proto::remoting::Head;
use crate::proto::remoting::on_behalf::{CALLER_ADDRESS, is_vouched};
use crate::proto::remoting::requests::CallerAddress;

/// The client addresses that a request's rights are checked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Source {
    /// The connection's peer address, or the original caller's address if a server of the cluster vouches for it.
    pub peer: SocketAddr,
    /// A caller address that the request claims, but no server vouches for. The request must be allowed from this
    /// address too, so a false claim gains nothing.
    pub claimed: Option<SocketAddr>,
}

impl From<SocketAddr> for Source {
    fn from(peer: SocketAddr) -> Source {
        Source { peer, claimed: None }
    }
}

impl Source {
    /// Determines the source of a request on a connection from `peer`. The inner credentials in `members` verify a
    /// caller address in its header.
    pub(crate) fn of(peer: SocketAddr, head: &Head<'_>, members: &[Arc<Credentials>]) -> Result<Source, Unfit> {
        let Some(named) = CallerAddress::of(&head.ext).address else { return Ok(peer.into()) };
        let named: SocketAddr =
            named.parse().map_err(|_| Unfit::Malformed(format!("the field `{CALLER_ADDRESS}` is not IP:PORT")))?;
        if members.iter().any(|member| is_vouched(head, named, &member.secret)) {
            Ok(named.into())
        } else {
            Ok(Source { peer, claimed: Some(named) })
        }
    }

    /// Whether `holds` is true for the peer address and for any claimed address.
    pub(super) fn all(&self, holds: impl Fn(IpAddr) -> bool) -> bool {
        holds(self.peer.ip()) && self.claimed.is_none_or(|claimed| holds(claimed.ip()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::env::OnBehalf;
    use crate::proto::remoting::{Command, Serialization, frame};

    #[test]
    fn a_voucher_holds_for_one_cluster_address_user_and_code() {
        let inner = |secret| Arc::new(Credentials::new("inner", secret));
        let [server, caller] = ["10.0.0.1:1", "[fd00::9]:9"].map(|address| address.parse().unwrap());
        let named = |secret| {
            let mut command = Command::request(10).with("AccessKey", "shop");
            command.name_caller(&OnBehalf { address: caller, inner: Some(inner(secret)) }, Some("shop"));
            command
        };
        let peer = |command: Command| {
            let mut bytes = Vec::new();
            command.encode(Serialization::Json, &mut bytes).unwrap();
            let frame = frame::next(&bytes).unwrap().unwrap();
            let head = Head::parse(frame.serialization, frame.header).unwrap();
            Source::of(server, &head, &[inner("new"), inner("old")]).unwrap().peer
        };
        assert_eq!([named("new"), named("old")].map(peer), [caller; 2]);
        let others = [
            named("foreign"),
            named("new").with(CALLER_ADDRESS, "10.0.0.8:9"),
            named("new").with("AccessKey", "other"),
            Command { code: 11, ..named("new") },
        ];
        assert_eq!(others.map(peer), [server; 4]);
    }
}
