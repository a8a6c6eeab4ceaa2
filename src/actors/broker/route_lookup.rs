//! Asks the NameServers for the route of a topic.

use std::net::IpAddr;
use std::time::Duration;

use futures::future::{Either, select};
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};

use crate::actors::state::{NameServers, Node};
use crate::nameserver::Sighting;
use crate::net::Remote;
use crate::proto::body::{TopicRouteData, from_slice};
use crate::proto::remoting::requests::{GetRouteInfoByTopic, GetRouteResponse, MayBeStale, RouteOptions};
use crate::proto::remoting::{Command, request, response};

/// How long after connecting a NameServer's routes may be incomplete: it starts empty, and brokers register within this
/// time.
const WARM_UP: Duration = Duration::from_secs(3);
/// After a route that may be stale, how long the lookup waits for a fresh one from another NameServer.
const FRESH_WITHIN: Duration = Duration::from_millis(100);

/// How long [`side_of`] waits for the NameServers. A pull waits meanwhile.
const SIDE_WITHIN: Duration = Duration::from_secs(1);

/// The result of a route lookup at the NameServers.
pub(crate) enum RouteResponse {
    Route(TopicRouteData),
    MayBeStale(TopicRouteData),
    NoSuchTopic,
    Nothing,
}

impl RouteResponse {
    /// Whether this response lists every broker name of `route`.
    fn covers(&self, route: &TopicRouteData) -> bool {
        let named = match self {
            RouteResponse::Route(found) | RouteResponse::MayBeStale(found) => &found.broker_datas[..],
            RouteResponse::NoSuchTopic | RouteResponse::Nothing => &[],
        };
        route.broker_datas.iter().all(|broker| named.iter().any(|it| it.broker_name == broker.broker_name))
    }
}

/// Queries all NameServers and returns the first route that arrives, since a NameServer that has just started may not
/// know the topic yet. Such a NameServer's response is ignored if it omits brokers of `last`, the previously known
/// route. A route marked as possibly stale is discarded if most NameServers lack the topic.
pub(crate) async fn ask_all(node: &Node, topic: &str, last: Option<&TopicRouteData>) -> RouteResponse {
    let remotes = node.nameservers.all(&node.settings().config);
    let mut queries: FuturesUnordered<_> = remotes.iter().map(|remote| ask(remote, topic, last)).collect();
    let mut best = RouteResponse::Nothing;
    let mut lacking = 0;
    let mut enough = std::future::pending().boxed();
    while let Either::Left((Some(found), _)) = select(queries.next(), &mut enough).await {
        lacking += usize::from(matches!(found, RouteResponse::NoSuchTopic));
        match (&found, &best) {
            (RouteResponse::Route(_), _) => return found,
            (RouteResponse::Nothing, _) | (_, RouteResponse::MayBeStale(_)) => {}
            (RouteResponse::MayBeStale(_), _) => (best, enough) = (found, node.env.clock.sleep(FRESH_WITHIN)),
            (RouteResponse::NoSuchTopic, _) => best = found,
        }
    }
    if lacking > remotes.len() / 2 {
        return RouteResponse::NoSuchTopic;
    }
    best
}

/// Asks all NameServers at which port the client at `ip` has got the route of `topic`.
pub(crate) async fn side_of(node: &Node, topic: &str, ip: IpAddr) -> Option<Sighting> {
    let header = GetRouteInfoByTopic { topic: topic.into(), accept_standard_json_only: Some(true) };
    let options = RouteOptions { side_of: Some(ip.to_string().into()), ..RouteOptions::default() };
    let command = Command::request(request::GET_ROUTEINFO_BY_TOPIC).with_ext(&header).with_ext(&options);
    let remotes = node.nameservers.all(&node.settings().config);
    let queries: FuturesUnordered<_> = remotes.iter().map(|it| it.call(command.clone(), NameServers::LIMIT)).collect();
    let mut responses = queries.take_until(node.env.clock.sleep(SIDE_WITHIN));
    let mut best = None;
    while let Some(response) = responses.next().await {
        best =
            best.max(response.ok().and_then(|response| Sighting::named(&GetRouteResponse::of(&response).client_side?)));
    }
    best
}

async fn ask(remote: &Remote, topic: &str, last: Option<&TopicRouteData>) -> RouteResponse {
    let header = GetRouteInfoByTopic { topic: topic.into(), accept_standard_json_only: Some(true) };
    let options = RouteOptions { wants_member_addresses: true, ..RouteOptions::default() };
    let command = Command::request(request::GET_ROUTEINFO_BY_TOPIC).with_ext(&header).with_ext(&options);
    let Ok(answer) = remote.call(command, NameServers::LIMIT).await else { return RouteResponse::Nothing };
    let route = if MayBeStale::of(&answer).is_set { RouteResponse::MayBeStale } else { RouteResponse::Route };
    let found = match answer.code {
        response::SUCCESS => {
            from_slice(&answer.body).map(TopicRouteData::without_standbys).map_or(RouteResponse::Nothing, route)
        }
        response::TOPIC_NOT_EXIST => RouteResponse::NoSuchTopic,
        _ => RouteResponse::Nothing,
    };
    let may_have_started = remote.age() < WARM_UP;
    match found {
        _ if !may_have_started => found,
        _ if last.is_some_and(|last| !found.covers(last)) => RouteResponse::Nothing,
        // The NameServer may have just started, and a slave may have registered there before its master.
        RouteResponse::Route(route) if route.broker_datas.iter().any(|it| !it.broker_addrs.contains_key(&0)) => {
            RouteResponse::MayBeStale(route)
        }
        _ => found,
    }
}
