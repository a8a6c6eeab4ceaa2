//! An ordered producer and a consumer that lags, with the checkers of INV-OP-3 and 5.
//!
//! Both ask for a route before each step, so a pause can settle in less than a second.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Result, ensure};
use metaq::proto::body::TopicRouteData;
use metaq::proto::body::permission::{is_readable, is_writable};
use metaq::proto::message::record::{BodyCrc, iterate};

use super::servers::{Servers, master_of};
use super::testbed::{eventually, finding_of};
use super::{FINISHES, KEYS_STAY, NOT_STRANDED};
use crate::checkers::Violation;
use crate::client::requests::{self, Pull, SendMessage};
use crate::kit::hosts::Hosts;
use crate::world::{NodeId, Verdict, World};

pub(super) const FIFO: &str = "Fifo";
pub(super) const PLAIN: &str = "Plain";
pub(super) const READERS: &str = "readers";

const SEND_EVERY: Duration = Duration::from_millis(150);
const SENDS_PER_ROUND: usize = 3;
/// Longer than the table's pauses settle, so that they have to wait for the consumer.
const LAG: Duration = Duration::from_millis(900);

/// A broker name and a queue id.
pub(super) type Queue = (String, u32);

/// The acknowledged messages that are not consumed. A message's number is also its key.
#[derive(Default)]
struct Book {
    may_move_keys: bool,
    /// The key queues of the last acknowledged send.
    queues: Vec<Queue>,
    /// With the queue and the time of each send.
    unread: BTreeMap<u64, (Queue, Duration)>,
    violation: Option<Violation>,
}

impl Book {
    /// The producer could as well have sent any other key with these queues, so no key with an unread message may have moved.
    fn on_acknowledged(&mut self, number: u64, queues: Vec<Queue>, now: Duration) {
        let has_moved = !self.queues.is_empty() && self.queues != queues;
        let overtaken = self.unread.iter().find(|(key, (queue, _))| queue_of(**key, &queues) != queue);
        let objection = match overtaken {
            Some((key, _)) => Some(format!("ahead of the unread #{key}")),
            None => (has_moved && !self.may_move_keys).then(|| "without `--ordered`".to_owned()),
        };
        if let Some(objection) = objection {
            let finding = format!("with #{number}, keys have moved from {:?} to {queues:?} {objection}", self.queues);
            self.violation.get_or_insert(Violation::new(KEYS_STAY, finding));
        }
        self.unread.insert(number, (queue_of(number, &queues).clone(), now));
        self.queues = queues;
    }
}

fn queue_of(key: u64, queues: &[Queue]) -> &Queue {
    &queues[key as usize % queues.len()]
}

/// As the Java producer has them: the route's list, or else its writable queues.
fn key_queues(route: &TopicRouteData) -> Vec<Queue> {
    let counts: BTreeMap<&str, u32> = match route.order_topic_conf.as_deref().filter(|list| !list.is_empty()) {
        Some(list) => {
            let entries = list.split(';').filter_map(|entry| entry.split_once(':'));
            entries.map(|(broker, count)| (broker, count.parse().unwrap_or(0))).collect()
        }
        None => {
            let writable = route.queue_datas.iter().filter(|it| is_writable(it.perm));
            writable.map(|it| (it.broker_name.as_str(), it.write_queue_nums as u32)).collect()
        }
    };
    counts.into_iter().flat_map(|(broker, count)| (0..count).map(move |id| (broker.to_owned(), id))).collect()
}

pub(super) struct Traffic {
    world: World,
    servers: Servers,
    book: Book,
}

impl Traffic {
    pub fn new(hosts: &Hosts, node: NodeId, may_move_keys: bool) -> Traffic {
        let book = Book { may_move_keys, ..Book::default() };
        Traffic { world: hosts.world.clone(), servers: Servers::new(hosts, node), book }
    }

    /// Returns once a message is acknowledged.
    pub async fn insist_on_send(&mut self) -> Result<()> {
        let world = self.world.clone();
        eventually(&world, async || self.send().await).await
    }

    /// Sends and consumes for ever. Requests may fail.
    pub async fn run(&mut self) {
        loop {
            for _ in 0..SENDS_PER_ROUND {
                let _ = self.send().await;
                self.world.sleep(SEND_EVERY).await;
            }
            let _ = self.consume(FIFO, LAG).await;
        }
    }

    /// The topic has to take a send, and to deliver all that it has acknowledged.
    pub async fn finish(&mut self) -> Verdict {
        self.servers.disconnect();
        self.insist_on_send().await.map_err(finding_of(FINISHES))?;
        self.drain(FIFO).await?;
        self.book.violation.take().map_or(Ok(()), Err)
    }

    /// Sends to a queue of the plain topic, whatever the routes say by now.
    pub async fn send_stale(&mut self, master: &str, queue: &Queue) -> Result<()> {
        let number = self.world.next_message();
        self.servers.ask(master, SendMessage::new(PLAIN, queue.1 as i32).command(number.to_string())).await?;
        self.book.unread.insert(number, (queue.clone(), self.world.now()));
        Ok(())
    }

    /// Consumes a topic to its end. No acknowledged message may be left.
    pub async fn drain(&mut self, topic: &str) -> Verdict {
        let world = self.world.clone();
        eventually(&world, async || self.check_drained(topic).await).await.map_err(finding_of(NOT_STRANDED))
    }

    async fn check_drained(&mut self, topic: &str) -> Result<()> {
        self.consume(topic, Duration::ZERO).await?;
        ensure!(self.book.unread.is_empty(), "no route of {topic} leads to {:?}", self.book.unread);
        Ok(())
    }

    async fn send(&mut self) -> Result<()> {
        let route = self.servers.route(FIFO).await?;
        let queues = key_queues(&route);
        ensure!(!queues.is_empty(), "{FIFO} has no writable queue");
        let number = self.world.next_message();
        let (broker, id) = queue_of(number, &queues);
        let message = SendMessage::new(FIFO, *id as i32).with("__SHARDINGKEY", &number.to_string());
        self.servers.ask(master_of(&route.broker_datas, broker)?, message.command(number.to_string())).await?;
        self.book.on_acknowledged(number, queues, self.world.now());
        Ok(())
    }

    async fn consume(&mut self, topic: &str, lag: Duration) -> Result<()> {
        let route = self.servers.route(topic).await?;
        for queues in route.queue_datas.iter().filter(|it| is_readable(it.perm)) {
            let master = master_of(&route.broker_datas, &queues.broker_name)?;
            for id in 0..queues.read_queue_nums as u32 {
                self.consume_queue(master, topic, id, lag).await?;
            }
        }
        Ok(())
    }

    /// Consumes the messages that are at least `lag` old.
    async fn consume_queue(&mut self, master: &str, topic: &str, id: u32, lag: Duration) -> Result<()> {
        let reply = self.servers.call(master, requests::query_offset(READERS, topic, id, false)).await?;
        let committed = reply.ext("offset").and_then(|offset| offset.parse::<u64>().ok());
        let mut next = committed.unwrap_or(0);
        let pulled = self.servers.call(master, Pull::new(READERS, topic, id, next).command()).await?;
        if pulled.body.is_empty() {
            next = pulled.ext("nextBeginOffset").and_then(|offset| offset.parse().ok()).unwrap_or(next);
        }
        for record in iterate(&pulled.body, BodyCrc::Verify).flatten() {
            if let Ok(number) = String::from_utf8_lossy(record.body()).parse::<u64>() {
                if self.book.unread.get(&number).is_some_and(|(_, sent)| self.world.now() < *sent + lag) {
                    break;
                }
                self.book.unread.remove(&number);
            }
            next += 1;
        }
        if committed != Some(next) {
            self.servers.ask(master, requests::commit(READERS, topic, id, next)).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_may_move_only_when_asked_and_consumed() {
        for (may_move_keys, is_consumed, broker, is_allowed) in
            [(false, false, "a", true), (true, true, "b", true), (true, false, "b", false), (false, true, "b", false)]
        {
            let mut book = Book { may_move_keys, ..Book::default() };
            book.on_acknowledged(1, vec![("a".to_owned(), 0)], Duration::ZERO);
            if is_consumed {
                book.unread.clear();
            }
            book.on_acknowledged(2, vec![(broker.to_owned(), 0)], Duration::ZERO);
            assert_eq!(book.violation.is_none(), is_allowed, "{may_move_keys} {is_consumed} {broker}");
        }
    }
}
