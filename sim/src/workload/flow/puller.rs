//! A flow's pull consumers. The two members divide the queues between them, or compete for the queue locks if they are
//! orderly.

use std::time::Duration;

use futures::future::join_all;
use metaq::proto::body::{LockBatchResponseBody, from_slice};
use metaq::proto::message::record::{self, BodyCrc, RecordView};
use metaq::proto::remoting::response;

use super::content::{Content, always_fails};
use super::{ATTEMPTS, App, PAUSE, QUEUES};
use crate::checkers::Violation;
use crate::client::LOCK_TRUST;
use crate::client::requests::{self, Pull};
use crate::client::stubborn::Stubborn;
use crate::history::{Event, Queue};
use crate::plan::{Consumes, Phase, broker_name};
use crate::trace::What;
use crate::workload::pop::checkers::ATTEMPTS as COUNTED;

const HOLD: Duration = Duration::from_secs(5);

/// Consumes as member number `index` of the group, until the flow ends or switches to POP.
pub(super) async fn pull(app: &App, index: usize) {
    let topic = &app.flow.topic;
    let consumes = app.flow.consumes;
    let mut queues = Vec::new();
    for broker in (0..app.stage.members.len()).map(broker_name) {
        let own = (0..QUEUES).filter(|id| consumes == Consumes::Orderly || *id as usize % 2 == index);
        queues.extend(own.map(|id| Queue::new(&broker, topic, id)));
        queues.extend(
            (consumes == Consumes::Pull && index == 0).then(|| Queue::new(&broker, &format!("%RETRY%{topic}"), 0)),
        );
    }
    join_all(queues.into_iter().map(|queue| Puller { app, client: app.stubborn(), queue, next: None }.run())).await;
}

struct Puller<'a> {
    app: &'a App,
    client: Stubborn,
    queue: Queue,
    /// The offset of the next pull. `None` if the committed offset has to be fetched from the broker first.
    next: Option<u64>,
}

impl Puller<'_> {
    async fn run(mut self) {
        let app = self.app;
        let consumes = self.app.flow.consumes;
        let mut random = app.random(&self.queue.to_string());
        while !app.is_over() && (consumes != Consumes::PullThenPop || app.stage.phase() == Phase::Faults) {
            let may_pull = consumes != Consumes::Orderly || self.lock().await.is_some();
            if !may_pull || self.step().await.is_none() {
                app.sleep(PAUSE * 2).await;
            } else if consumes == Consumes::Orderly && random.chance(150) {
                self.hand_over().await;
            }
        }
    }

    async fn step(&mut self) -> Option<()> {
        let group = &self.app.flow.topic;
        let Queue { broker, topic, id } = self.queue.clone();
        if self.next.is_none() {
            let answer = self.client.ask(&broker, requests::query_offset(group, &topic, id, true)).await?;
            self.next = answer.ext("offset")?.parse().ok();
        }
        let (kind, text) = if *topic == **group { self.app.flow.expression() } else { ("TAG", "*") };
        let pull = Pull { commit: self.next, hold: Some(HOLD), ..Pull::new(group, &topic, id, self.next?) };
        let pull = Pull { tags: Some(text), expression_type: Some(kind), ..pull };
        let answer = self.client.call(&broker, pull.command(), HOLD).await?;
        for record in record::iterate(&answer.body, BodyCrc::Verify).flatten() {
            self.consume(&record).await?;
            self.next = Some(record.queue_offset().0 + 1);
        }
        self.next = Some(answer.ext("nextBeginOffset")?.parse().ok()?);
        if answer.code != response::SUCCESS {
            self.app.sleep(PAUSE / 4).await;
        }
        Some(())
    }

    /// Consumes one message, or fails it and sends it back for a retry. Returns `None` if that send-back request
    /// failed.
    async fn consume(&mut self, record: &RecordView<'_>) -> Option<()> {
        let app = self.app;
        let content = Content::of_record(record);
        let retries = record.reconsume_times() as u32;
        let message = content.number;
        let group = &app.flow.topic;
        app.got(&content, &self.queue.to_string(), record.queue_offset().0);
        if retries >= ATTEMPTS {
            app.stage.report_violation(Err(Violation::new(COUNTED, format!("{message} came after {retries} retries"))));
        }
        let fails =
            app.flow.consumes != Consumes::Orderly && (always_fails(message) || message % 4 == 1 && retries == 0);
        app.finishing(message, !fails);
        if fails {
            let request = requests::send_back(group, group, record.physical_offset().0, 1, Some(ATTEMPTS - 1));
            let asked = app.now();
            self.client.ask(&self.queue.broker, request).await?;
            app.stage.world.note(app.node, What::HandedBack, &[message], "");
            app.stage.must_keep(asked, message, None);
        }
        Some(())
    }

    /// Takes or renews the queue's lock. On failure, forgets the next offset, because another member may advance it.
    async fn lock(&mut self) -> Option<()> {
        let app = self.app;
        let Queue { broker, topic, id } = &self.queue;
        let until = self.app.now() + LOCK_TRUST;
        let next = self.next.take();
        let request = requests::lock(topic, &app.client_id(), [requests::queue(broker, topic, *id)]);
        let answer = self.client.ask(broker, request).await?;
        from_slice::<LockBatchResponseBody>(&answer.body).ok().filter(|body| !body.lock_ok_mq_set.is_empty())?;
        let locked = Event::Locked(topic.clone(), app.client_id().into(), self.queue.clone(), until);
        app.stage.world.history().add(app.node, locked);
        self.next = next;
        Some(())
    }

    /// Commits, unlocks, and gives the other member time to take the queue.
    async fn hand_over(&mut self) {
        let app = self.app;
        let Queue { broker, topic, id } = &self.queue;
        let Some(next) = self.next.take() else { return };
        self.client.ask(broker, requests::commit(topic, topic, *id, next)).await;
        let unlocking = Event::Unlocking(topic.clone(), app.client_id().into(), self.queue.clone());
        app.stage.world.history().add(app.node, unlocking);
        self.client.ask(broker, requests::unlock(topic, &app.client_id(), [requests::queue(broker, topic, *id)])).await;
        app.sleep(PAUSE * 3).await;
    }
}
