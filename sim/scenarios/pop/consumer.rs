//! A POP consumer on the remoting protocol. It records each request and each response.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use metaq::proto::body::{ConsumerOffsetSerializeWrapper, from_slice};
use metaq::proto::message::record::{self, BodyCrc};
use metaq::proto::remoting::{Command, request, response};
use parking_lot::{Mutex, MutexGuard};
use serde_json::json;

use crate::checkers::Violation;
use crate::client::Remote;
use crate::client::requests::{self, Pop};
use crate::history::{Event, Message, Queue};
use crate::payload::message_of;
use crate::plan::broker_name;
use crate::sometimes;
use crate::well_known::{BROKER_PORT, GROUP, TOPIC};
use crate::workload::pop::seen::{Call, Delivery, Seen, Use};
use crate::world::{NodeId, World};

/// Longer than a SYNC_MASTER waits for its slaves.
pub(super) const CALL_TIMEOUT: Duration = Duration::from_secs(4);

/// What the group's consumers share.
pub(super) struct Shared {
    pub world: World,
    /// Stands in for the routes.
    pub master: Mutex<NodeId>,
    pub seen: Mutex<Seen>,
    pub is_stopping: AtomicBool,
}

impl Shared {
    pub fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock()
    }
}

/// The parameters of a receive.
#[derive(Clone, Copy)]
pub(super) struct Ask {
    /// -1 for all queues.
    pub queue: i32,
    pub messages_max: u64,
    pub invisible_ms: u64,
    pub wait_ms: u64,
    pub attempt_id: Option<u64>,
}

impl Ask {
    /// All that one queue has, without waiting.
    pub fn of(queue: i32, invisible_ms: u64) -> Ask {
        Ask { queue, messages_max: 32, invisible_ms, wait_ms: 0, attempt_id: None }
    }
}

/// A received message.
#[derive(Clone, Debug)]
pub(super) struct Handle {
    pub message: Message,
    pub queue: u32,
    pub offset: u64,
    pub attempts: u32,
    pub pop_time: i64,
    revive_queue: i64,
    invisible_ms: i64,
    /// Index into [`Seen::deliveries`]; `None` once the group has begun anew.
    pub delivery: Option<usize>,
}

pub(super) struct Consumer {
    pub shared: Arc<Shared>,
    /// How long it waits for a response, beyond a receive's own wait. Then it closes the connection.
    pub patience: Duration,
    /// Set for Java's push consumer, which tells this setting when a broker asks.
    pub max_reconsume_times: Option<i32>,
    node: NodeId,
    /// It stays with a broker until a request fails.
    remote: Option<(NodeId, Remote)>,
}

impl Consumer {
    pub fn new(shared: &Arc<Shared>, node: NodeId) -> Consumer {
        Consumer { shared: Arc::clone(shared), patience: CALL_TIMEOUT, max_reconsume_times: None, node, remote: None }
    }

    /// The next request goes to the present master.
    pub fn follow_routes(&mut self) {
        let master = *self.shared.master.lock();
        self.remote.take_if(|(broker, _)| *broker != master);
    }

    /// `None` without a clear response.
    pub async fn receive(&mut self, ask: Ask) -> Option<Vec<Handle>> {
        let terms = self.shared.seen().terms;
        let attempt_id = ask.attempt_id.map(|id| id.to_string());
        let pop = Pop {
            queue: ask.queue,
            most: ask.messages_max as u32,
            poll_ms: ask.wait_ms,
            tags: if terms.is_filtered { "eighth" } else { "*" },
            is_ordered: terms.is_ordered,
            attempt_id: attempt_id.as_deref(),
            ..Pop::new(GROUP, TOPIC, ask.invisible_ms)
        };
        let mut command = pop.command();
        if self.max_reconsume_times.is_some() {
            command.ext.set("bornTime", &self.shared.world.env(self.node).clock.now().0.to_string());
        }
        let (call, answer) = self.call(command, ask.wait_ms, response::POLLING_TIMEOUT).await;
        let world = &self.shared.world;
        let mut seen = self.shared.seen();
        let receive = seen.receives.len();
        seen.receives.push(call);
        let answer = answer?;
        let mut handles = Vec::new();
        let number = |name| answer.ext(name).and_then(|value| value.parse().ok()).unwrap_or_default();
        let pop_time = number("popTime");
        let revive_queue = number("reviveQid");
        let invisible_ms = number("invisibleTime");
        for view in record::iterate(&answer.body, BodyCrc::Verify) {
            let whole = view.ok().and_then(|view| Some((message_of(&view).ok()?, view)));
            let Some((message, view)) = whole else {
                world.violated(Violation::new("consumers get whole messages", "a receive returned a damaged record"));
                break;
            };
            let queue = view.queue_id() as u32;
            let offset = view.queue_offset().0;
            let attempts = view.reconsume_times() as u32 + 1;
            let delivery = Some(seen.deliveries.len());
            sometimes!(attempts > 1, "a POP message came again");
            let place = (Queue::new(&broker_name(0), TOPIC, queue), offset);
            world.history().add(self.node, Event::Consumed(GROUP.into(), message, place));
            let token = (seen.replaced.is_some_and(|old| old != call.broker), revive_queue, pop_time);
            let invisible = Duration::from_millis(ask.invisible_ms);
            let uses = Vec::new();
            seen.deliveries.push(Delivery { call, receive, message, queue, offset, attempts, token, invisible, uses });
            handles.push(Handle { message, queue, offset, attempts, pop_time, revive_queue, invisible_ms, delivery });
        }
        Some(handles)
    }

    /// One message by ACK_MESSAGE, several by BATCH_ACK_MESSAGE. `false` without a clear response.
    pub async fn ack(&mut self, handles: &[Handle]) -> bool {
        /// A bit set with its first bit set, in Base64.
        const FIRST_ONLY: &str = "AQ==";
        let entry = |it: &Handle| {
            json!({ "c": GROUP, "t": TOPIC, "r": "0", "q": it.queue, "so": it.offset, "b": FIRST_ONLY,
                    "pt": it.pop_time, "it": it.invisible_ms, "rq": it.revive_queue })
        };
        let command = match handles {
            [] => return true,
            [handle] => requests::ack(GROUP, TOPIC, handle.queue, handle.offset, &handle.receipt()),
            _ => {
                let body =
                    json!({ "brokerName": broker_name(0), "acks": handles.iter().map(entry).collect::<Vec<_>>() });
                Command::request(request::BATCH_ACK_MESSAGE).with_body(body.to_string())
            }
        };
        self.use_handles(command, handles, None).await.is_some()
    }

    /// Whether the broker accepted the change; `None` without a clear response. The consumer keeps its first handle.
    pub async fn change(&mut self, handle: &Handle, hide_ms: u64) -> Option<bool> {
        let command =
            requests::change_invisible_time(GROUP, TOPIC, handle.queue, handle.offset, &handle.receipt(), hide_ms);
        self.use_handles(command, std::slice::from_ref(handle), Some(Duration::from_millis(hide_ms))).await
    }

    /// Asks for the group's offsets, as a tool does.
    pub async fn note_offsets(&mut self) {
        let (call, answer) = self.call(Command::request(request::GET_ALL_CONSUMER_OFFSET), 0, response::SUCCESS).await;
        let Some(Ok(mut all)) = answer.map(|answer| from_slice::<ConsumerOffsetSerializeWrapper>(&answer.body)) else {
            return;
        };
        let offsets = all.offset_table.remove(&ConsumerOffsetSerializeWrapper::key(TOPIC, GROUP)).unwrap_or_default();
        let call = Call { is_replicated: false, ..call };
        self.shared.seen().published.extend(offsets.into_iter().map(|(queue, at)| (call, queue as u32, at as u64)));
    }

    async fn use_handles(&mut self, command: Command, handles: &[Handle], hide: Option<Duration>) -> Option<bool> {
        let (call, answer) = self.call(command, 0, response::NO_MESSAGE).await;
        let is_accepted = answer.map(|answer| answer.code == response::SUCCESS);
        let mut seen = self.shared.seen();
        for index in handles.iter().filter_map(|handle| handle.delivery) {
            let delivery = &mut seen.deliveries[index];
            let is_across = hide.is_none() && is_accepted.is_some() && delivery.call.broker != call.broker;
            sometimes!(is_across, "an ack for the old master's lease reached the new one");
            delivery.uses.push(Use { call, hide, is_accepted: is_accepted == Some(true) });
        }
        is_accepted
    }

    /// SUCCESS and `negative` are the clear responses.
    async fn call(&mut self, command: Command, wait_ms: u64, negative: i32) -> (Call, Option<Command>) {
        let world = &self.shared.world;
        let master = *self.shared.master.lock();
        let connect = || (master, Remote::new(world.env(self.node), format!("{}:{BROKER_PORT}", world.ip(master))));
        let (broker, remote) = self.remote.get_or_insert_with(connect);
        let broker = *broker;
        let running_info = |limit: i32| json!({ "properties": { "maxReconsumeTimes": limit.to_string() } }).to_string();
        remote.running_info = self.max_reconsume_times.map(running_info);
        let asked = world.now();
        let process = || (world.incarnation(broker), world.pop_probe(broker).and_then(|probe| probe.unreplicated()));
        let before = process();
        let answer = remote.call(command, self.patience + Duration::from_millis(wait_ms)).await;
        let answer = answer.ok().filter(|answer| [response::SUCCESS, negative].contains(&answer.code));
        let after = process();
        let is_clear = answer.is_some();
        let is_replicated = is_clear && self.shared.seen().terms.is_sync_master && before == after && after.1.is_some();
        let life = (is_clear && before.0 == after.0).then_some(after.0);
        let call = Call { broker, asked, answered: is_clear.then(|| world.now()), life, is_replicated };
        if !is_clear {
            self.remote = None;
        }
        (call, answer)
    }
}

impl Handle {
    fn receipt(&self) -> String {
        let Handle { queue, offset, pop_time, revive_queue, invisible_ms, .. } = self;

        format!("{offset} {pop_time} {invisible_ms} {revive_queue} 0 {} {queue} {offset}", broker_name(0))
    }
}
