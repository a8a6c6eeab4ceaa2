//! Checks that every working NameServer has a broker's queues in its routes.

use anyhow::Result;
use futures::stream::{self, StreamExt};

use crate::admin::{Cluster, Failure};
use crate::client::{Error, IN_FLIGHT};
use crate::proto::body::TopicConfig;

/// Finds a NameServer and a topic whose route lacks the broker's queues, or has a permission that `is_expected_perm`
/// rejects. A NameServer that is down or cut off is skipped, since the brokers register with it again when it returns.
pub async fn unrouted(
    cluster: &Cluster,
    broker: &str,
    topics: &[TopicConfig],
    is_expected_perm: fn(i32) -> bool,
) -> Result<Option<(String, String)>> {
    let mut responding = 0;
    'nameservers: for nameserver in &cluster.admin.working_nameservers().await? {
        let asked =
            topics.iter().map(async |topic| (topic, cluster.admin.route_at(nameserver, &topic.topic_name).await));
        let mut routes = stream::iter(asked).buffered(IN_FLIGHT);
        while let Some((topic, route)) = routes.next().await {
            let queues = match route {
                Err(refusal @ Error::Refused { .. }) => return Err(refusal.into()),
                Err(_) => continue 'nameservers,
                Ok(route) => route.and_then(|route| route.queue_datas.into_iter().find(|it| it.broker_name == broker)),
            };
            let counts = (topic.read_queue_nums, topic.write_queue_nums);
            if !queues
                .is_some_and(|it| (it.read_queue_nums, it.write_queue_nums) == counts && is_expected_perm(it.perm))
            {
                return Ok(Some((nameserver.clone(), topic.topic_name.clone())));
            }
        }
        responding += 1;
    }
    match responding {
        0 => Err(Failure::unreachable("no NameServer responds").into()),
        _ => Ok(None),
    }
}
