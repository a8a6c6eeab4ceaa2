//! Looks messages up as an operator does: by key, by id and by time.

use std::time::Duration;

use metaq::proto::message::properties;
use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::proto::remoting::requests::{BoundaryType, QueryMessage, SearchOffsetByTimestamp, ViewMessageById};
use metaq::proto::remoting::{Command, request, response};

use super::{LOOKED_UP, Lookups, Record, Sight};
use crate::checkers::Violation;
use crate::client::{CALL_LIMIT, Remote, SUBSCRIPTION, pull, requests};
use crate::exemptions::may_be_corrupt;
use crate::history::Queue;
use crate::random::Stream;
use crate::sometimes;
use crate::well_known::{BROKER_PORT, GROUP};
use crate::world::{NodeId, World};

/// The group of RocketMQ's tools. The broker may take a reader of any other group for a consumer, and lead it back.
const TOOLS_GROUP: &str = "TOOLS_CONSUMER";
/// A broker without faults indexes all of its stored messages within this time.
const INDEXED_WITHIN: Duration = Duration::from_secs(30);

/// The requests that monitoring tools send to a broker in any state. The responses are not checked; the broker only has
/// to survive the requests.
const MONITORING: &[i32] = &[
    request::GET_BROKER_RUNTIME_INFO,
    request::GET_BROKER_HA_STATUS,
    request::GET_TOPIC_STATS_INFO,
    request::GET_CONSUME_STATS,
    request::GET_BROKER_CONSUME_STATS,
    request::QUERY_CONSUME_TIME_SPAN,
    request::QUERY_CONSUME_QUEUE,
    request::QUERY_TOPIC_CONSUME_BY_WHO,
    request::GET_EARLIEST_MSG_STORETIME,
    request::GET_ALL_DELAY_OFFSET,
    request::GET_TIMER_METRICS,
    request::GET_TIMER_CHECK_POINT,
    request::VIEW_BROKER_STATS_DATA,
];

/// A client that looks up messages at one broker, and checks that the results agree.
pub struct Seeker {
    world: World,
    remote: Remote,
    /// The lookup checker's state, and the number of the connection that it is valid for. The state is reset on a new
    /// connection, because the broker may have restarted.
    lookups: (Lookups, u64),
}

impl Seeker {
    /// A client on `node` of the broker on the machine `broker`, be it a master or a slave.
    pub fn new(world: &World, node: NodeId, broker: NodeId) -> Seeker {
        let remote = Remote::new(world.env(node), format!("{}:{BROKER_PORT}", world.ip(broker)));
        Seeker { world: world.clone(), remote, lookups: Default::default() }
    }

    /// Looks up messages of these queues until the future is dropped. Half of the lookups are for a queue's newest
    /// message.
    pub async fn run(mut self, queues: Vec<Queue>, mut random: Stream, pause_ms: u64) {
        loop {
            self.world.sleep(Duration::from_millis(random.below(pause_ms + 1))).await;
            let queue = random.pick(&queues);
            self.ask(monitoring(*random.pick(MONITORING), queue)).await;
            let Some((min, max)) = self.range(queue).await.filter(|(min, max)| min < max) else { continue };
            let offset = if random.chance(500) { max - 1 } else { random.between(min, max - 1) };
            if let Err(violation) = self.look(queue, offset).await {
                return self.world.violated(violation);
            }
        }
    }

    /// Checks that the first message of a queue, the last and one in between are found by key, by id and by time. For
    /// the end of a run.
    pub async fn find_some(&mut self, queue: &Queue, random: &mut Stream) -> Result<(), Violation> {
        let deadline = self.world.now() + INDEXED_WITHIN;
        for per_mille in [1_000, random.below(1_000), 0] {
            while !may_be_corrupt(&self.world, &queue.broker) {
                let is_found = match self.range(queue).await {
                    Some((min, max)) if min < max => {
                        self.look(queue, min + (max - 1 - min) * per_mille / 1_000).await?
                    }
                    range => range.is_some(),
                };
                if is_found {
                    break;
                }
                if self.world.now() > deadline {
                    let finding = format!("a message of {queue} is not found within {INDEXED_WITHIN:?}");
                    return Err(Violation::new(LOOKED_UP, finding));
                }
                self.world.sleep(Duration::from_millis(500)).await;
            }
        }
        Ok(())
    }

    /// True if the message was found by key, by id and by time. False if it is not indexed yet, or there was no clear
    /// response.
    async fn look(&mut self, queue: &Queue, offset: u64) -> Result<bool, Violation> {
        let Some(sight) = self.sight(queue, offset).await else { return Ok(false) };
        if self.lookups.1 != self.remote.connections() {
            self.lookups = (Lookups::default(), self.remote.connections());
        }
        let found = self.lookups.0.look(&sight);
        sometimes!(matches!(found, Ok(false)), "a message was looked for before it was indexed");
        match found {
            Err(_) if may_be_corrupt(&self.world, &queue.broker) => Ok(false),
            found => found,
        }
    }

    /// Looks up one record by offset, key, id and time. Returns `None` if a request got no clear response, or if the
    /// record or its predecessor was deleted meanwhile.
    async fn sight(&mut self, queue: &Queue, offset: u64) -> Option<Sight> {
        let before = match offset.checked_sub(1) {
            Some(before) => self.pulled(queue, before).await?,
            None => None,
        };
        let record = self.pulled(queue, offset).await??;
        let mut by_keys = Vec::new();
        for key in &record.keys {
            by_keys.push(self.by_key(queue, key).await?);
        }
        let by_id = self.by_id(record.position).await?;
        let first_since = self.by_time(queue, record.stored, BoundaryType::Lower).await?;
        let last_before = self.by_time(queue, record.stored - 1, BoundaryType::Upper).await?;
        let oldest = before.as_ref().unwrap_or(&record);
        self.pulled(queue, oldest.offset).await?.filter(|again| again == oldest)?;
        let stored_before = before.map(|before| before.stored);
        Some(Sight { record, stored_before, by_keys, by_id, first_since, last_before })
    }

    async fn range(&mut self, queue: &Queue) -> Option<(u64, u64)> {
        let min = self.offset(requests::min_offset(&queue.topic, queue.id)).await?;
        // This request lacks the field `committed`, like those of older clients.
        let max = Command { code: request::GET_MAX_OFFSET, ..requests::min_offset(&queue.topic, queue.id) };
        Some((min, self.offset(max).await?))
    }

    async fn pulled(&mut self, queue: &Queue, offset: u64) -> Option<Option<Record>> {
        let answer = self.ask(pull(TOOLS_GROUP, queue, offset, SUBSCRIPTION, 1)).await?;
        Some(records(&answer).into_iter().find(|record| record.offset == offset))
    }

    async fn by_key(&mut self, queue: &Queue, key: &str) -> Option<Vec<Record>> {
        let query = QueryMessage {
            topic: (*queue.topic).into(),
            key: key.into(),
            max_num: 64,
            begin_timestamp: 0,
            end_timestamp: i64::MAX,
            unique_key_query: false,
        };
        let answer = self.ask(Command::request(request::QUERY_MESSAGE).with_ext(&query)).await?;
        [response::SUCCESS, response::QUERY_NOT_FOUND].contains(&answer.code).then(|| records(&answer))
    }

    async fn by_id(&mut self, position: u64) -> Option<Option<Record>> {
        let view = ViewMessageById { offset: position as i64, topic: None };
        let answer = self.ask(Command::request(request::VIEW_MESSAGE_BY_ID).with_ext(&view)).await?;
        // Only the remark distinguishes a missing message from a disk error.
        let is_missing = answer.remark.as_ref().is_some_and(|remark| remark.starts_with("can not find message"));
        (answer.code == response::SUCCESS || is_missing).then(|| records(&answer).pop())
    }

    async fn by_time(&mut self, queue: &Queue, timestamp: i64, boundary_type: BoundaryType) -> Option<u64> {
        let topic = (*queue.topic).into();
        let queue_id = queue.id as i32;
        let search = SearchOffsetByTimestamp { topic, queue_id, timestamp, boundary_type };
        self.offset(Command::request(request::SEARCH_OFFSET_BY_TIMESTAMP).with_ext(&search)).await
    }

    async fn offset(&mut self, request: Command) -> Option<u64> {
        self.ask(request).await?.ext("offset")?.parse().ok()
    }

    async fn ask(&mut self, request: Command) -> Option<Command> {
        self.remote.call(request, CALL_LIMIT).await.ok()
    }
}

/// A request with one of the [`MONITORING`] codes. It has the header fields that any of them needs.
fn monitoring(code: i32, queue: &Queue) -> Command {
    let of_queue = Command::request(code).with("topic", &queue.topic).with("queueId", &queue.id.to_string());
    let of_group = of_queue.with("consumerGroup", GROUP).with("group", GROUP).with("index", "0").with("count", "8");
    of_group.with("statsName", "TOPIC_PUT_NUMS").with("statsKey", &queue.topic)
}

fn records(answer: &Command) -> Vec<Record> {
    let records = iterate(&answer.body, BodyCrc::Verify).map_while(Result::ok).map(|record| {
        let text = record.properties();
        let keys = [properties::UNIQ_KEY, properties::KEYS].map(|name| properties::find(&text, name));
        Record {
            offset: record.queue_offset().0,
            position: record.physical_offset().0,
            stored: record.store_timestamp().0,
            keys: keys.into_iter().flatten().flat_map(str::split_whitespace).map(str::to_owned).collect(),
        }
    });
    records.collect()
}
