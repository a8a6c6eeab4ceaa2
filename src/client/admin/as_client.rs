//! Admin requests that take an application's path: they use the routes that it gets, and so pass any load balancer.

use super::Admin;
use crate::client::error::Error;
use crate::client::instance::refusal;
use crate::client::nameservers::read_body;
use crate::client::remote::ANSWER_LIMIT;
use crate::client::rules::route::MASTER_ID;
use crate::proto::body::TopicRouteData;
use crate::proto::message::record::{BodyCrc, iterate};
use crate::proto::message::system::TOOLS_GROUP;
use crate::proto::remoting::requests::{GetRouteInfoByTopic, PullHeader, StoredAs};
use crate::proto::remoting::{Command, request, response};

/// The `sysFlag` of a long-polling pull that carries its subscription.
const WAITS_WITH_SUBSCRIPTION: i32 = 6;
/// The long-polling time of a pull. A send may be acknowledged before its message is confirmed and readable.
const PULL_WAIT_MS: i64 = 2000;

impl Admin {
    /// The master address that clients get for this replica group, from the route of the topic named after the group.
    pub(crate) async fn address_for_clients(&self, broker: &str) -> Result<String, Error> {
        let header = GetRouteInfoByTopic { topic: broker.into(), accept_standard_json_only: Some(true) };
        let command = Command::request(request::GET_ROUTEINFO_BY_TOPIC).with_ext(&header);
        let route: TopicRouteData = read_body(&self.client.ask_nameservers(command).await?)?;
        let own = route.broker_datas.into_iter().find(|it| it.broker_name == broker);
        let address = own.and_then(|mut own| own.broker_addrs.remove(&MASTER_ID));
        address.ok_or_else(|| Error::NoBroker { broker: broker.to_owned() })
    }

    /// Sends a message to the first queue of `topic` at this address, and returns its offset. It creates no topic.
    pub(crate) async fn send_at(&self, address: &str, topic: &str, body: &[u8]) -> Result<i64, Error> {
        let answer = self.ask(address, self.send_request(topic, topic, body.to_vec())).await?;
        let offset = StoredAs::of(&answer).queue_offset;
        offset.ok_or_else(|| Error::Malformed { address: address.to_owned(), what: "no queueOffset".to_owned() })
    }

    /// Pulls the message at `offset` in the first queue of `topic` from `address`, and returns its body.
    pub(crate) async fn pull_at(&self, address: &str, topic: &str, offset: i64) -> Result<Vec<u8>, Error> {
        let pull = Command::request(request::PULL_MESSAGE).with_ext(&PullHeader {
            consumer_group: TOOLS_GROUP.into(),
            topic: topic.into(),
            queue_id: 0,
            queue_offset: offset,
            max_msg_nums: 1,
            sys_flag: WAITS_WITH_SUBSCRIPTION,
            commit_offset: 0,
            suspend_timeout_millis: PULL_WAIT_MS,
            subscription: Some("*".into()),
            sub_version: 0,
            expression_type: Some("TAG".into()),
            max_msg_bytes: None,
            request_source: None,
            proxy_forward_client_id: None,
        });
        let answer = self.client.connections.call(address, pull, ANSWER_LIMIT).await?;
        if answer.code != response::SUCCESS {
            return Err(refusal(address, answer));
        }
        let body = iterate(&answer.body, BodyCrc::Verify).flatten().next().map(|record| record.body().to_vec());
        body.ok_or_else(|| Error::Malformed { address: address.to_owned(), what: "no intact message".to_owned() })
    }
}
