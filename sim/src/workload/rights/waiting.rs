//! Checks that a user without the right gets no message from a waiting long poll and no back-check, and cannot change a
//! NameServer.

use std::time::Duration;

use futures::future::join4;
use metaq::proto::remoting::{Command, own_request, request, response};
use serde_json::json;

use super::probes::{self, BROKER};
use super::{CALL_LIMIT, RIGHTS};
use crate::checkers::Violation;
use crate::client::Remote;
use crate::client::requests::{self, Pop, Pull, SendMessage};
use crate::client::sdk::Sdk;
use crate::kit::{calls, users};
use crate::payload::body_of;
use crate::random::Stream;
use crate::security;
use crate::stage::Stage;
use crate::world::Verdict;

pub(super) const TOPIC: &str = "alerts";
/// A user that may consume [`TOPIC`] at first, and loses that right while its long polls wait.
const WAITER: &str = "waiter";
/// A user without any rights.
const NOBODY: &str = "nobody";
/// How long the long polls wait. This is longer than a change of rights waits for slaves, and than the interval between
/// back-checks.
const HOLD_MS: u64 = 4_000;

pub(super) async fn gets_nothing_without_the_right(stage: &Stage, random: &mut Stream) -> Verdict {
    let world = &stage.world;
    let hold = Duration::from_millis(HOLD_MS);
    let resources = [format!("Topic:{TOPIC}"), "Group:waiting-*".to_owned()];
    for request in [users::create(NOBODY), users::create(WAITER), users::decide(WAITER, "Allow", &["Sub"], &resources)]
    {
        stage.insist_everywhere(request).await?;
    }
    let connect = |address: String, user| {
        let mut remote = Remote::new(world.env(stage.clients.admin), address);
        remote.user = security::credentials(user);
        remote
    };
    let mut producer = connect(stage.address(stage.present_master(0)), NOBODY);
    let heartbeat = requests::producer_heartbeat(probes::TOPIC, NOBODY);
    let _ = producer.call(heartbeat.clone(), CALL_LIMIT).await;

    let member = if stage.plan.failover.is_some() { *random.pick(&stage.members[0]) } else { stage.present_master(0) };
    let gets = async |request| {
        let answer = connect(stage.address(member), WAITER).call(request, hold + CALL_LIMIT).await;
        answer.is_ok_and(|answer| !answer.body.is_empty())
    };
    let mut sdk = Sdk::new(world, stage.clients.admin, WAITER, &[*random.pick(&stage.members.concat())]);
    sdk.user = security::credentials(WAITER);
    let revocation = match random.below(4) {
        0 => users::decide(WAITER, "Deny", &["Sub"], &resources[..1]),
        1 => users::decide(WAITER, "Deny", &["Sub"], &resources[1..]),
        2 => users::about(WAITER, request::AUTH_UPDATE_USER, &json!({ "password": "another" })),
        _ => users::about(WAITER, request::AUTH_UPDATE_USER, &json!({ "userStatus": "disable" })),
    };
    let revoke = async {
        world.sleep(hold / 8).await;
        stage.insist(0, revocation).await?;
        stage.insist(0, SendMessage::new(TOPIC, 0).command(body_of(world.next_message(), 8))).await?;
        world.sleep(hold * 3 / 4).await;
        Verdict::Ok(())
    };
    let pull = gets(Pull { hold: Some(hold), ..Pull::new("waiting-0", TOPIC, 0, 0) }.command());
    let pop = gets(Pop { poll_ms: HOLD_MS, ..Pop::new("waiting-1", TOPIC, 1_000) }.command());
    let receive = calls::receive("waiting-2", TOPIC, BROKER, Some(1_000), HOLD_MS);
    let (revoked, pulled, popped, received) = join4(revoke, pull, pop, sdk.receive(&receive)).await;
    revoked?;
    let _ = producer.call(heartbeat, CALL_LIMIT).await;
    let mut leaks = vec![
        (pulled, "a waiting pull got a message"),
        (popped, "a waiting POP request got a message"),
        (received.is_some_and(|all| !all.is_empty()), "a waiting gRPC receive got a message"),
        (!producer.take_back_checks().is_empty(), "a producer got a back-check"),
    ];

    let mut nameserver = connect(random.pick(&stage.nameservers()).clone(), NOBODY);
    nameserver.user.take_if(|_| random.chance(500));
    for code in
        [request::PUT_KV_CONFIG, request::DELETE_TOPIC_IN_NAMESRV, request::BROKER_HEARTBEAT, own_request::ORDER_GROUP]
    {
        let fields = ["namespace", "key", "value", "topic", "clusterName", "brokerAddr", "brokerName"];
        let request = fields.iter().fold(Command::request(code), |request, field| request.with(field, "none"));
        let Ok(answer) = nameserver.call(request, CALL_LIMIT).await else { break };
        leaks.push((answer.code == response::SUCCESS, "a NameServer took a change"));
    }
    let leak = leaks.into_iter().find(|(has_leaked, _)| *has_leaked);
    leak.map_or(Ok(()), |(_, what)| Err(Violation::new(RIGHTS, format!("{what}, and the user lacks the right"))))
}
