//! Automatic batching: combines single sends into batches.

use std::sync::Arc;

use tokio::sync::oneshot;

use super::result::{SendError, Sent};
use super::{Inner, Producer, Target};
use crate::client::Message;
use crate::client::error::Error;
use crate::client::rules::accumulator::Accumulator;
use crate::env::spawn;
use crate::proto::message::{batch::ITEM_OVERHEAD, properties};

/// The key of a batch: its messages have the same topic and the same `WAIT` property.
type Kind = (String, Option<String>);

/// A message in an open batch, and the channel for its send result.
pub(super) struct Waiting {
    message: Message,
    reply: oneshot::Sender<Result<Sent, SendError>>,
}

/// The open batches of one producer.
pub(super) type Gathering = Accumulator<Kind, Waiting>;

impl Producer {
    /// Adds a message to an automatic batch, and waits for the result of that batch's send.
    pub(super) async fn gather(&self, message: Message) -> Result<Sent, SendError> {
        let settings = &self.inner.settings;
        message.check(settings.body_max)?;
        let kind = (message.topic.clone(), message.properties.get(properties::WAIT).cloned());
        let bytes = size_of(&message);
        let (reply, answer) = oneshot::channel();
        let pushed = {
            let mut gathering = self.inner.gathering.lock();
            gathering.push(&kind, Waiting { message, reply }, bytes)
        };
        for full in pushed.full {
            let inner = Arc::clone(&self.inner);
            spawn(async move { inner.send_gathered(full).await });
        }
        if let Some(number) = pushed.opened {
            let inner = Arc::clone(&self.inner);
            let hold = settings.auto_batch.unwrap_or_default().hold;
            spawn(async move {
                inner.client.env.clock.sleep(hold).await;
                let batch = inner.gathering.lock().take(&kind, number);
                if let Some(batch) = batch {
                    inner.send_gathered(batch).await;
                }
            });
        }
        answer.await.unwrap_or_else(|_| Err(Error::Closed.into()))
    }
}

impl Inner {
    async fn send_gathered(&self, batch: Vec<Waiting>) {
        let (mut messages, replies): (Vec<_>, Vec<_>) =
            batch.into_iter().map(|waiting| (waiting.message, waiting.reply)).unzip();
        let sent = match messages.len() {
            1 => self.send_one(messages.remove(0), Target::Any, self.deadline()).await.map(|sent| vec![sent]),
            _ => self.send_batch(messages).await,
        };
        // A caller may have been cancelled meanwhile, so a closed channel is ignored.
        match sent {
            Ok(sent) => {
                for (reply, sent) in replies.into_iter().zip(sent) {
                    let _ = reply.send(Ok(sent));
                }
            }
            Err(mut error) => {
                let mut unconfirmed = std::mem::take(&mut error.unconfirmed).into_iter();
                for reply in replies {
                    let _ =
                        reply.send(Err(SendError { unconfirmed: Vec::from_iter(unconfirmed.next()), ..error.clone() }));
                }
            }
        }
    }
}

/// The estimated size of a message in an encoded batch, including its message id.
fn size_of(message: &Message) -> usize {
    const KEY_LEN: usize = 64;
    let properties: usize = message.properties.iter().map(|(name, value)| name.len() + value.len() + 2).sum();
    message.body.len() + properties + ITEM_OVERHEAD + KEY_LEN
}
