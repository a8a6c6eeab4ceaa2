//! Sends, receives and acks over the remoting protocol, by the client library.

use anyhow::Result;

use super::{GROUP, INVISIBLE, POLL, PopArgs, Protocol, RESPONSE_LIMIT};
use crate::admin::messages::send::SentMessage;
use crate::client::{Client, ConsumeFrom, Leased, Message, Producer, SimpleConsumer};

pub(super) struct Remoting {
    topic: String,
    producer: Producer,
    consumer: SimpleConsumer,
}

impl Remoting {
    pub(super) async fn start(client: &Client, args: &PopArgs) -> Result<Remoting> {
        let topic = args.common.topic.clone();
        let producer = client.producer(GROUP).timeout(RESPONSE_LIMIT).compress_above(None).start()?;
        let consumer = client.simple_consumer(GROUP).subscribe(&topic, "*").consume_from(ConsumeFrom::First);
        let consumer = consumer.invisible_for(INVISIBLE).batch_size(args.batch.into()).start().await?;
        Ok(Remoting { topic, producer, consumer })
    }
}

impl Protocol for Remoting {
    type Message = Leased;

    async fn send(&self, body: Vec<u8>) -> Result<()> {
        SentMessage::of(self.producer.send(Message::new(&self.topic, body)).await)?.check_durability()
    }

    async fn receive(&self) -> Result<Vec<Leased>> {
        Ok(self.consumer.receive(POLL).await?)
    }

    async fn ack(&self, messages: &[Leased]) -> Result<()> {
        match messages {
            [message] => Ok(self.consumer.ack(message).await?),
            _ => Ok(self.consumer.ack_all(messages).await?),
        }
    }

    fn body(message: &Leased) -> &[u8] {
        &message.body
    }
}
