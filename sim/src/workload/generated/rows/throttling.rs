//! The steps that pause and resume a consumer group, and set its rate. The group has no other use.

use metaq::proto::remoting::response;

use super::super::client::{Client, Taken};
use super::super::intent::Intent;
use super::super::model::{ABSENT, Fact};
use super::reading::{records, somewhere};
use crate::client::requests::{self, Pull};

const THROTTLED: &str = "throttled";
/// The group's `retryMaxTimes`, which is the default.
const RETRIES: i64 = 16;

/// Runs one of the three commands, and then reads the settings back and pulls.
pub async fn throttle_group(c: &mut Client) -> Taken {
    let group = c.group(&[THROTTLED]);
    c.ask(Intent::new().sets(Fact::Retries(group), RETRIES), requests::make_group(THROTTLED)).await?;
    let intent = Intent::new().assumes_group(group);
    match c.dice.below(3) {
        0 => c.command(intent.sets(Fact::IsPaused(group), true), "group pause", THROTTLED).await?,
        1 => c.command(intent.sets(Fact::IsPaused(group), false), "group resume", THROTTLED).await?,
        _ => {
            let rate = *c.dice.pick(&[0, 1, 5_000]);
            let words = format!("{THROTTLED} --rate {rate}");
            c.command(intent.sets(Fact::Rate(group), rate), "group update", &words).await?
        }
    };

    let (call, shown) = c.command(Intent::new().assumes_group(group), "group show", THROTTLED).await?;
    c.model(|model| {
        model.saw(&call, &Fact::IsPaused(group), shown["paused"].as_bool().map_or(ABSENT, i64::from))?;
        model.saw(&call, &Fact::Rate(group), shown["rate"].as_i64().unwrap_or(0))
    })?;

    let topic = c.topic;
    let (queue, _) = somewhere(c);
    let intent = Intent::new().needs_readable(topic, group).assumes_queue(topic, queue).assumes_group(group);
    let intent =
        intent.answered_by(&[response::PULL_NOT_FOUND, response::PULL_OFFSET_MOVED, response::PULL_RETRY_IMMEDIATELY]);
    let (call, answer) = c.ask(intent, Pull::new(THROTTLED, topic.name, queue, 0).command()).await?;
    if !records(topic.broker, &answer)?.is_empty() {
        c.model(|model| model.saw(&call, &Fact::IsPaused(group), 0))?;
    }
    Ok(())
}
