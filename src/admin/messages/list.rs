//! Collects messages for a list, within the operation's limits.

use anyhow::Result;
use bytes::Bytes;

use super::bodies::{BodyArg, Excerpt, unpack, warn_if_packed};
use super::records::Message;
use crate::admin::Cluster;
use crate::client::{Allowance, Received};
use crate::env::Millis;

/// The least heap memory that a string is assumed to take.
const TEXT_BYTES_MIN: usize = 32;

pub struct MessageList {
    cluster: Cluster,
    body: BodyArg,
    allowance: Allowance,
    messages: Vec<((Millis, i64), Message)>,
    texts: usize,
    bytes: usize,
}

impl MessageList {
    pub fn new(cluster: &Cluster, body: BodyArg) -> MessageList {
        let allowance = Allowance::of_list(cluster.limits.result_bytes);
        MessageList { cluster: cluster.clone(), body, allowance, messages: Vec::new(), texts: 0, bytes: 0 }
    }

    /// Adds a message. Fails as soon as the list exceeds the operation's limit.
    pub fn push(&mut self, message: Received) -> Result<()> {
        self.push_excerpt(self.body.excerpt(&self.cluster, message))
    }

    /// Adds a message whose body is already cut.
    pub fn push_excerpt(&mut self, mut excerpt: Excerpt) -> Result<()> {
        let cluster = &self.cluster;
        let message = &mut excerpt.message;
        unpack(cluster, message, &mut self.allowance)?;
        warn_if_packed(cluster, message);
        if message.body.len() > cluster.limits.listed_body_bytes {
            // Unlike `truncate`, a copy frees the rest.
            message.body = Bytes::copy_from_slice(&message.body[..cluster.limits.listed_body_bytes]);
        }
        self.bytes += message.body.len() + message.properties.len();
        self.texts += 8 + message.keys().count() + 2 * message.all_properties().count();
        self.messages.push((message.order(), Message::of(excerpt)));
        cluster.limits.check(self.bytes.max(self.texts * TEXT_BYTES_MIN))
    }

    /// Adds a dead letter, with its state and its pagination cursor.
    pub fn push_dead(&mut self, letter: Received, state: &'static str, cursor: Option<String>) -> Result<()> {
        self.push(letter)?;
        if let Some((_, last)) = self.messages.last_mut() {
            last.state = Some(state);
            last.cursor = cursor;
        }
        Ok(())
    }

    /// Adds a waiting message, shown under its destination topic instead of the system topic that stores it.
    pub fn push_waiting(
        &mut self,
        message: Received,
        topic: &str,
        state: &'static str,
        due: Option<Millis>,
    ) -> Result<()> {
        self.push(message)?;
        if let Some((_, last)) = self.messages.last_mut() {
            last.topic = topic.to_owned();
            last.state = Some(state);
            last.due = due;
        }
        Ok(())
    }

    pub fn len(&self) -> usize {
        self.messages.len()
    }

    /// Puts the oldest first.
    pub fn sort(&mut self) {
        self.messages.sort_by_key(|(order, _)| *order);
    }

    pub fn into_messages(self) -> Vec<Message> {
        self.messages.into_iter().map(|(_, message)| message).collect()
    }
}
