//! The `--delay` option of a send. It becomes a delay level if all of the topic's brokers have a matching one, and
//! otherwise a delivery time.

use std::time::Duration;

use anyhow::Result;
use futures::future::join_all;

use crate::admin::text::{duration_of, span};
use crate::admin::{Cluster, Failure, note};
use crate::client::{Error, Message};
use crate::config::properties;
use crate::proto::message::DelayLevels;
use crate::proto::remoting::request;

/// Applies `--delay` to a message. It uses a delay level if all brokers have the same level for that delay, since
/// RocketMQ 4 knows only levels. Otherwise it sets a delivery time.
pub async fn delayed(cluster: &Cluster, message: Message, text: &str) -> Result<Message> {
    if let Ok(level @ 1..) = text.parse::<u8>() {
        explain(cluster, level, &tables(cluster, message.topic()).await?.pop().unwrap_or_default())?;
        return Ok(message.delay_level(level));
    }
    let Some(delay) = duration_of(text).filter(|delay| *delay >= 0) else {
        let failure = Failure::usage(format!("`{text}` is not a valid delay"));
        return Err(failure.hint("write a duration such as `10s`, `5m` or `36h`, or a delay level number").into());
    };
    let mut tables = tables(cluster, message.topic()).await?;
    let is_assumed = tables.is_empty();
    if is_assumed {
        tables.push(DelayLevels::default());
    }
    let fits = |level: &u8| tables.iter().all(|table| table.delay_ms((*level).into()) == Some(delay));
    let Some(level) = (1..=u8::MAX).find(fits) else { return Ok(message.delay(Duration::from_millis(delay as u64))) };
    if is_assumed {
        note!(
            cluster,
            "note: cannot read the brokers' delay levels; sending level {level}, which is {text} by default"
        );
    }
    Ok(message.delay_level(level))
}

/// Says what a level stands for. Refuses one above the last, which a broker would take for the last.
fn explain(cluster: &Cluster, level: u8, table: &DelayLevels) -> Result<(), Failure> {
    let whose = if *table == DelayLevels::default() { "by default" } else { "in this cluster" };
    if i32::from(level) > table.max() {
        let failure =
            Failure::usage(format!("{level} is read as a delay level, and brokers have {} {whose}", table.max()));
        return Err(failure.hint(format!("write `{level}s` for seconds")));
    }
    if let Some(delay) = table.delay_ms(level.into()) {
        note!(cluster, "note: {level} is a delay level, {whose} {}; write `--delay {level}s` for seconds", span(delay));
    }
    Ok(())
}

/// The delay levels of the brokers that may get the message, as far as this user may read them. A broker whose new
/// levels wait for its restart has two tables, and the one in effect comes last.
async fn tables(cluster: &Cluster, topic: &str) -> Result<Vec<DelayLevels>> {
    let admin = &cluster.admin;
    let brokers = match admin.brokers_of(topic).await {
        Err(Error::NoRoute { .. }) => admin.brokers().await.unwrap_or_default(),
        brokers => brokers?,
    };
    let masters = brokers.iter().filter_map(|broker| broker.broker_addrs.get(&0));
    let table = |settings: String| {
        let (_, table) = properties::parse(&settings).into_iter().find(|(key, _)| key == "messageDelayLevel")?;
        DelayLevels::parse(&table).ok()
    };
    let shown = join_all(masters.map(|master| admin.shown_settings(master, request::GET_BROKER_CONFIG))).await;
    Ok(shown.into_iter().flatten().flat_map(|it| [it.saved, it.in_effect]).filter_map(table).collect())
}
