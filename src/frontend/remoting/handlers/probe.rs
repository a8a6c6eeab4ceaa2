//! PROBE_PEERS: tests that this broker can open new connections to the other servers, as an election or a restart will
//! require.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;

use super::{json, Call};
use crate::env::Env;
use crate::net::tls::is_about_certificate;
use crate::net::{connect, NoRequests, OwnedConnection};
use crate::proto::body::usage::PeerRefusal;
use crate::proto::remoting::{own_request, response, Command, Response};

const LIMIT: Duration = Duration::from_secs(1);

/// 70042. A server that is down or slow is no finding, since health learns that by itself.
pub(super) async fn peers(call: &Call) -> Response {
    let node = &call.backend.node;
    let mut addresses = BTreeSet::new();
    if node.env.identity.is_some() {
        addresses.extend(node.env.servers_of(node.settings().config.name_servers()));
        let group = node.member().and_then(|member| member.group());
        addresses.extend(group.iter().flat_map(|group| group.members.values()).map(|member| member.address.clone()));
        addresses.remove(&node.route_address());
    }
    let refusals = join_all(addresses.into_iter().map(|address| refusal_of(&node.env, address))).await;
    json(&Vec::from_iter(refusals.into_iter().flatten()))
}

async fn refusal_of(env: &Env, address: String) -> Option<PeerRefusal> {
    let connection = match connect(env, &address, Arc::new(NoRequests), LIMIT).await {
        Ok(connection) => OwnedConnection(connection),
        Err(error) => {
            let why = error.to_string();
            return is_about_certificate(&error).then_some(PeerRefusal { address, is_tls: true, why });
        }
    };
    // It needs a right, and a NameServer checks that before it finds the code unknown.
    let answer = connection.call(&*env.clock, Command::request(own_request::GET_STANDING), LIMIT).await.ok()?;
    let why = answer.remark.filter(|_| answer.code == response::NO_PERMISSION)?;
    Some(PeerRefusal { address, is_tls: false, why })
}
