//! Moves messages of POP consumers to their group's dead-letter topic.
//!
//! A task of its own does it, because a message that was set aside must not stay so when its request is cancelled.

use std::sync::Arc;

use tokio::sync::oneshot;

use super::handles::confirm_stale;
use super::read::Candidate;
use super::PopContext;
use crate::actors::address::Stopping;
use crate::actors::state::{store_failure, DeadLetter, Lane, Log, Node, Tables};
use crate::broker::groups::GroupView;
use crate::broker::pop::{Burial, Handle, Validity};
use crate::broker::send_back::dead_letter;
use crate::broker::{BrokerError, Effect, QueueKey, Report};
use crate::env::{pause_point, spawn, Canary};
use crate::ops::send::tags_code;
use crate::proto::message::receipt::Origin;
use crate::proto::message::{encode_record, ids, parse, BodyCrc, NewRecord, Parsed};
use crate::proto::QueueOffset;
use crate::store::{Presence, Wait};

/// A consumer gives up on a message that it holds. Its dead letter is stored when this returns `Valid`.
pub(crate) async fn give_up(
    pop_context: PopContext<'_>,
    lane: &Lane,
    group: &str,
    handle: &Handle,
) -> Result<Validity, BrokerError> {
    pop_context.check_journal()?;
    let ledgers = &pop_context.tables.ledgers;
    match ledgers.change(|book| book.give_up(group, handle, pop_context.node.now()))? {
        Ok(Some(burial)) => {
            let done = Mover::new(pop_context, lane, group.into()).spawn(vec![(handle.queue.clone(), burial)]);
            done.await.map_err(|_| Stopping)?.map(|()| Validity::Valid)
        }
        Ok(None) => Err(BrokerError::Overload),
        Err(Validity::Stale) => confirm_stale(pop_context, handle).await.map(|()| Validity::Stale),
        Err(validity) => ledgers.saved().await.map(|()| validity),
    }
}

/// Begins to move the messages that have had their last delivery (INV-POP-5).
pub(super) fn bury_exhausted(
    pop_context: PopContext<'_>,
    lane: &Lane,
    group: &GroupView,
    candidates: &[Candidate],
    attempts_max: u32,
) -> Result<(), BrokerError> {
    let now = pop_context.node.now();
    let burials: Vec<_> = pop_context.tables.ledgers.change(|book| {
        let all = candidates
            .iter()
            .flat_map(|candidate| candidate.offer.exhausted.iter().map(move |offset| (candidate, *offset)));
        let begun = all.filter_map(|(candidate, offset)| {
            Some((candidate.source.key.clone(), book.exhaust(candidate.number, offset, attempts_max, now)?))
        });
        begun.collect()
    })?;
    if !burials.is_empty() {
        drop(Mover::new(pop_context, lane, Arc::clone(group.name())).spawn(burials));
    }
    Ok(())
}

/// What came of copying a message for its dead letter.
enum Copied {
    Letter(DeadLetter),
    /// The message is not confirmed, so it stays open.
    NotYet,
    /// The message has expired or is corrupt.
    Never,
}

struct Mover {
    node: Arc<Node>,
    log: Arc<Log>,
    tables: Arc<Tables>,
    lane: Lane,
    group: Arc<str>,
}

impl Mover {
    fn new(PopContext { node, log, tables, .. }: PopContext<'_>, lane: &Lane, group: Arc<str>) -> Mover {
        Mover { node: Arc::clone(node), log: Arc::clone(log), tables: Arc::clone(tables), lane: lane.clone(), group }
    }

    /// One message at a time, so that one is in memory. The result is that of the last.
    fn spawn(self, burials: Vec<(QueueKey, Burial)>) -> oneshot::Receiver<Result<(), BrokerError>> {
        let (done, result) = oneshot::channel();
        spawn(async move {
            let mut last = Ok(());
            for (queue, burial) in burials {
                last = self.bury(&queue, burial).await;
            }
            let _ = done.send(last);
        });
        result
    }

    async fn bury(&self, queue: &QueueKey, burial: Burial) -> Result<(), BrokerError> {
        let Mover { node, tables, group, .. } = self;
        let (saved, result) = oneshot::channel();
        match self.copy(queue, burial, saved).await {
            Ok(Copied::Letter(letter)) => tables.ledgers.gather(|gathered| gathered.dead_letters.push(letter)),
            Ok(Copied::NotYet) => {
                crate::sometimes!("a dead letter waited for its message to be confirmed");
                tables.ledgers.change(|book| book.end_burial(&burial, false, node.now()))?;
                return Err(BrokerError::Overload);
            }
            Ok(Copied::Never) => {
                tables.ledgers.change(|book| {
                    book.end_burial(&burial, false, node.now());
                    book.finish(burial.number, burial.offset, node.now());
                })?;
                let lost = Report::OpenMessagesLost { group: Arc::clone(group), queue: queue.clone(), count: 1 };
                tables.submit(vec![Effect::Report(lost)]);
                return tables.ledgers.saved().await;
            }
            Err(error) => {
                tables.ledgers.change(|book| book.end_burial(&burial, false, node.now()))?;
                tables.submit(vec![Effect::Report(Report::NoDeadLetter {
                    group: Arc::clone(group),
                    why: error.to_string(),
                })]);
                return Err(error);
            }
        }
        result.await.map_err(|_| Stopping)??;
        node.statistics.count_dead_letter(Origin::consumed(group, &queue.topic), group);
        Ok(())
    }

    /// The dead-letter topic is saved when this returns.
    async fn copy(
        &self,
        from: &QueueKey,
        burial: Burial,
        saved: oneshot::Sender<Result<(), BrokerError>>,
    ) -> Result<Copied, BrokerError> {
        let Mover { node, log, tables, lane, group } = self;
        let Some(queue) = log.queue(&from.topic, from.queue_id) else { return Ok(Copied::Never) };
        let store = Arc::clone(&log.store);
        let read = log.read(lane, move || {
            let mut bytes = Vec::new();
            store.read_one(Wait::ForDevice, &queue, QueueOffset(burial.offset), &mut bytes).map(|read| (read, bytes))
        });
        let bytes = match read.await.map_err(|error| store_failure(&error))? {
            (Presence::Found, bytes) => bytes,
            (Presence::Unconfirmed, _) if !node.env.canary(Canary::PopUnconfirmedIsLost) => return Ok(Copied::NotYet),
            (Presence::Unconfirmed | Presence::Gone, _) => return Ok(Copied::Never),
        };
        let Ok(Parsed::Record(view)) = parse(&bytes, BodyCrc::Verify) else { return Ok(Copied::Never) };
        let id = ids::offset_message_id(view.store_host(), view.physical_offset());
        let reconsume_times = view.reconsume_times().saturating_add(burial.attempts as i32);
        let plan = dead_letter(group, &view, (Origin::consumed(group, &from.topic), &id), reconsume_times);

        let mut effects = Vec::new();
        let made = tables.topics().ensure(&plan.topic, 1, false, 0, node.wall(), &mut effects);
        tables.topics().ensure_saved(&mut effects);
        tables.apply(effects).await?;
        made?;
        pause_point!(node.env, DeadLetter);
        let queue = log.store.queue_or_create(&plan.topic, 0).map_err(|error| store_failure(&error))?;
        let copy = NewRecord {
            queue_id: 0,
            reconsume_times,
            store_host: node.advertised,
            ..NewRecord::copy_of(&view, &plan.topic, &plan.properties)
        };
        let mut record = Vec::new();
        encode_record(&mut record, &copy).map_err(|_| node.settings().send.illegal())?;
        Ok(Copied::Letter(DeadLetter { burial, record, queue, tags_code: tags_code(plan.entry_code), saved }))
    }
}
