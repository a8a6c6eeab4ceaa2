//! Checks that a broker expels a consumer that loses its right to consume. Otherwise it would keep its share of the
//! queues.

use std::time::Duration;

use metaq::proto::remoting::{Command, request, response};
use serde_json::{Value, json};

use super::CALL_LIMIT;
use super::waiting::TOPIC;
use crate::checkers::Violation;
use crate::client::{Remote, requests};
use crate::kit::users;
use crate::random::Stream;
use crate::stage::Stage;
use crate::world::Verdict;
use crate::{security, sometimes};

/// The name of this checker. It runs after the faults, and first makes changes that must leave the member connected.
const EXPELLED: &str = "a member loses its connection and its queues exactly when it loses its right";

const GROUP: &str = "watchers";
/// The user and the client id of the member that loses its right.
const LEAVER: &str = "leaver";
/// The user and the client id of the member that keeps its right.
const STAYER: &str = "stayer";
/// The time within which a broker closes the connection of a member that lost its right, and removes it from the group.
const DISCONNECT_DELAY: Duration = Duration::from_millis(500);

/// Whether a consumer is still connected to the broker, and still a member of its group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Presence {
    is_connected: bool,
    /// Whether the broker lists the consumer as a member. A rebalance divides the queues among the listed members.
    is_listed: bool,
}

pub(super) async fn check_expulsion(stage: &Stage, random: &mut Stream) -> Verdict {
    let resources = [format!("Topic:{TOPIC}"), format!("Group:{GROUP}")];
    let elections = stage.elections();
    stage.insist(0, requests::make_group(GROUP)).await?;
    let mut members = Vec::new();
    for user in [STAYER, LEAVER] {
        stage.insist(0, users::create(user)).await?;
        stage.insist(0, users::decide(user, "Allow", &["Sub"], &resources)).await?;
        let Some(remote) = join(stage, user).await else { return Ok(()) };
        members.push((user, remote));
    }

    let harmless = |turn| (users::decide(LEAVER, "Allow", &["Pub"], &[format!("Topic:other-{turn}")]), false);
    let changes = (0..random.between(1, 2)).map(harmless).chain([(revocation(&resources, random), true)]);
    for (change, revokes) in changes {
        stage.insist(0, change).await?;
        stage.world.sleep(DISCONNECT_DELAY).await;
        for (user, remote) in &mut members {
            let presence = presence(stage, user, remote).await?;
            // An election closes connections too, so after one the result proves nothing.
            if stage.elections() != elections {
                return Ok(());
            }
            judge(user, !(revokes && *user == LEAVER), presence)?;
        }
    }
    sometimes!("a member lost its right after other changes");
    Ok(())
}

async fn join(stage: &Stage, user: &str) -> Option<Remote> {
    let mut remote = Remote::new(stage.world.env(stage.clients.admin), stage.address(stage.present_master(0)));
    remote.user = security::credentials(user);
    let answer = remote.call(requests::consumer_heartbeat(GROUP, user, &[TOPIC]), CALL_LIMIT).await.ok()?;
    (answer.code == response::SUCCESS).then_some(remote)
}

fn revocation(resources: &[String], random: &mut Stream) -> Command {
    match random.below(4) {
        0 => users::decide(LEAVER, "Deny", &["Sub"], &resources[..1]),
        1 => users::decide(LEAVER, "Deny", &["Sub"], &resources[1..]),
        2 => users::about(LEAVER, request::AUTH_UPDATE_USER, &json!({ "password": "another" })),
        _ => users::about(LEAVER, request::AUTH_UPDATE_USER, &json!({ "userStatus": "disable" })),
    }
}

/// Checks whether `user` is still listed and connected. Sends no heartbeat, which would make the broker check its
/// rights again.
async fn presence(stage: &Stage, user: &str, remote: &mut Remote) -> Result<Presence, Violation> {
    let list = stage.insist_on(0, requests::members(GROUP), &[response::SUCCESS, response::SYSTEM_ERROR]).await?;
    let list: Value = serde_json::from_slice(&list.body).unwrap_or_default();
    let is_listed = list["consumerIdList"].as_array().is_some_and(|all| all.contains(&json!(user)));
    let is_connected = remote.call(requests::max_offset(TOPIC, 0), CALL_LIMIT).await.is_ok();
    Ok(Presence { is_connected, is_listed })
}

fn judge(user: &str, has_right: bool, presence: Presence) -> Verdict {
    if presence == (Presence { is_connected: has_right, is_listed: has_right }) {
        return Ok(());
    }
    let verb = if has_right { "has" } else { "has lost" };
    Err(Violation::new(EXPELLED, format!("{user} {verb} its right: {presence:?}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_is_wholly_there_with_its_right_and_wholly_gone_without() {
        let all = [(true, true), (true, false), (false, true), (false, false)];
        let all = all.map(|(is_connected, is_listed)| Presence { is_connected, is_listed });
        assert_eq!(all.map(|it| judge(LEAVER, true, it).is_ok()), [true, false, false, false]);
        assert_eq!(all.map(|it| judge(LEAVER, false, it).is_ok()), [false, false, false, true]);
    }
}
