//! One team floods, leaks connections and creates topics, before and after an election. Another team and the administrator go on.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{join, join_all};
use metaq::proto::remoting::{Command, request, response};
use serde_json::json;

use super::caller::{Caller, TOPIC, make_topic};
use super::cut_off::{a_slave, start, with_grpc};
use super::drafts::{cluster, kill, power_cut};
use super::owed::ensure;
use crate::checkers::Violation;
use crate::client::Remote;
use crate::client::requests::{self, SendMessage};
use crate::client::sdk::Sdk;
use crate::kit::{calls, changes, users};
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::security::{self, Security};
use crate::sometimes;
use crate::stage::Stage;
use crate::workload::generated::RECORDED;
use crate::world::{NodeId, Verdict, World};

/// INV-TEAM-2.
pub(crate) const WITHIN_LIMITS: &str = "a user gets no more than its limits";
/// INV-TEAM-1.
pub(crate) const UNHARMED: &str = "one user's excess leaves the others alone";
const RECONNECTS: &str = "the clients of a lost host can reconnect within their limit";

pub const TEAMS: Scenario = Scenario {
    name: "teams",
    mark: "limits and the record held at the next master",
    story: "one team floods, leaks connections and creates topics, at the master and through slaves, across an election",
    draft: |draft| {
        cluster(draft).security(Security::Users).set("sessionsMax", SESSIONS).set("mappedFileSizeCommitLog", 1 << 20);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

pub const LOST_LINKS: Scenario = Scenario {
    name: "teams_lost_links",
    mark: "a user at its limit reconnected after the loss of a host",
    story: "a slave loses power while it relays and forwards all the connections that a user may have",
    draft: |draft| {
        with_grpc(draft);
        draft.security(Security::Users);
    },
    play: |world, plan| lost_links(world, plan).boxed_local(),
};

const SESSIONS: usize = 40;
const RATE: usize = 20_000;
const CONNECTIONS: usize = 5;
const TOPICS: usize = 3;
const BODY_BYTES: usize = 2_000;
const FLOOD: Duration = Duration::from_secs(4);
const CALL_LIMIT: Duration = Duration::from_secs(3);
/// For a send of the team that keeps within bounds.
const PROMPT: Duration = Duration::from_millis(500);

struct Teams {
    stage: Stage,
    admin: Caller,
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    stage.servers().into_iter().for_each(|node| world.disk(node).make_steady());
    let teams = Teams { admin: Caller::start(&stage).await?, stage: stage.clone() };
    let admin = &teams.admin;
    let workload = stage.begin();
    for user in ["flood", "leak", "shop"] {
        admin.insist(users::create(user)).await?;
        admin.insist(users::decide(user, "Allow", &["Pub"], &["Topic:*".to_owned()])).await?;
    }
    let limits = json!({ "limits": { "sendRate": RATE, "connections": CONNECTIONS, "topics": TOPICS } });
    admin.insist(users::about("flood", request::AUTH_UPDATE_USER, &limits)).await?;
    admin.insist(make_topic("shared")).await?;
    let mut created = 0;
    for round in 0..2 {
        let member = *world.random("member").pick(&stage.members[0]);
        teams.flood(member).await?;
        created += teams.create_topics(member, round).await;
        ensure(
            created == TOPICS,
            WITHIN_LIMITS,
            format!("a user with a limit of {TOPICS} has created {created} topics"),
        )?;
        teams.leak(member).await?;

        let topic = format!("mistake{round}");
        admin.insist(make_topic(&topic)).await?;
        let is_promised = changes::is_recorded(&admin.insist(requests::delete_topic(&topic)).await?);
        let old = admin.master();
        kill(&world.name(old), 2_000).apply(&world);
        admin.await_successor(old).await?;
        // A group is whole without a member that is down, and the next round may call this one.
        let is_back = || world.is_alive(old).then_some(()).ok_or_else(|| "the killed master is down".to_owned());
        stage.wait(CALL_LIMIT, UNHARMED, is_back).await?;
        stage.become_whole().await?;
        // The new master shows what is confirmed, and it confirms the old master's records with its first own.
        admin.insist(make_topic("shared")).await?;
        let recorded = changes::read(&admin.insist(changes::list()).await?).count("DELETE_TOPIC_IN_BROKER", &topic);
        ensure(is_promised && recorded > 0, RECORDED, format!("the next master lacks the deletion of {topic}"))?;
        sometimes!(round == 1, "limits and the record held at the next master");
    }
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

async fn lost_links(world: World, plan: Arc<Plan>) -> Verdict {
    /// A probe's period and its time limit, and a margin.
    const NOTICED_AFTER: Duration = Duration::from_millis(2_500);
    let (stage, admin) = start(&world, &plan).await?;
    let workload = stage.begin();
    admin.insist(users::create("shop")).await?;
    admin.insist(users::decide("shop", "Allow", &["Pub"], &["Topic:*".to_owned()])).await?;
    admin.insist(users::about("shop", request::AUTH_UPDATE_USER, &json!({ "limits": { "connections": 2 } }))).await?;
    let teams = Teams { admin, stage: stage.clone() };
    let slave = a_slave(&stage);
    let mut relayed = teams.connect("shop", slave);
    let mut forwarded = Sdk::new(&world, stage.clients.admin, "producer", &[slave]);
    forwarded.user = security::credentials("shop");
    let message = calls::send([calls::message(TOPIC, world.next_message(), |_| {})]);
    let are_served = succeeds(&mut relayed, send(TOPIC, 10)).await && forwarded.is_ok(&message).await;
    ensure(are_served, RECONNECTS, "a send through a slave failed without a fault")?;

    let places_at_master = async || {
        world.sleep(NOTICED_AFTER).await;
        let mut remotes = [(); 3].map(|()| teams.connect("shop", teams.admin.master()));
        let mut places = 0;
        for remote in &mut remotes {
            // A send would wait for the lost slave.
            places += usize::from(succeeds(remote, requests::producer_heartbeat("shop", "client")).await);
        }
        places
    };
    let places = places_at_master().await;
    ensure(places == 0, WITHIN_LIMITS, format!("{places} idle links of a living slave do not count"))?;
    power_cut(&world.name(slave), 4_000).apply(&world);
    let places = places_at_master().await;
    ensure(places == 2, RECONNECTS, format!("a user with a limit of 2 got {places} new connections"))?;
    sometimes!("a user at its limit reconnected after the loss of a host");
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

fn send(topic: &str, bytes: usize) -> Command {
    SendMessage { template_queues: 1, ..SendMessage::new(topic, 0) }.command(vec![b'x'; bytes])
}

async fn succeeds(remote: &mut Remote, request: Command) -> bool {
    remote.call(request, CALL_LIMIT).await.is_ok_and(|answer| answer.code == response::SUCCESS)
}

impl Teams {
    fn connect(&self, user: &str, member: NodeId) -> Remote {
        let mut remote = self.admin.connect(member);
        remote.user = security::credentials(user);
        remote
    }

    /// Connections that were closed count until their broker has seen that, and the rate has a debt.
    async fn rest(&self) {
        self.stage.world.sleep(Duration::from_secs(2)).await;
    }

    async fn flood(&self, member: NodeId) -> Verdict {
        let world = &self.stage.world;
        let began = world.now();
        let flood = async |at| {
            let mut remote = self.connect("flood", at);
            let mut sent = 0;
            while world.now() < began + FLOOD {
                ensure(
                    succeeds(&mut remote, send("shared", BODY_BYTES)).await,
                    UNHARMED,
                    "a slowed send failed".to_owned(),
                )?;
                sent += BODY_BYTES;
            }
            Ok(sent)
        };
        let shop = async {
            let mut remote = self.connect("shop", member);
            while world.now() < began + FLOOD {
                let asked = world.now();
                let is_prompt = succeeds(&mut remote, send("shared", 10)).await && world.now() < asked + PROMPT;
                ensure(is_prompt, UNHARMED, "another user's send failed or waited during a flood")?;
                world.sleep(PROMPT).await;
            }
            Ok(())
        };
        let floods = join_all([member, member, self.admin.master()].map(flood)).map(|sent| (sent, world.now() - began));
        let ((sent, took), shop) = join(floods, shop).await;
        let sent = sent.into_iter().sum::<Result<usize, Violation>>()?;
        let allowed = (RATE as f64 * (took.as_secs_f64() + 1.0)) as usize + BODY_BYTES;
        ensure(sent <= allowed, WITHIN_LIMITS, format!("{sent} bytes were sent in {took:?}, at a rate of {RATE}"))?;
        self.rest().await;
        shop
    }

    async fn create_topics(&self, member: NodeId, round: usize) -> usize {
        let mut remote = self.connect("flood", member);
        let mut created = 0;
        for number in 0..=TOPICS {
            created += usize::from(succeeds(&mut remote, send(&format!("new{round}-{number}"), 10)).await);
        }
        drop(remote);
        self.rest().await;
        created
    }

    async fn leak(&self, member: NodeId) -> Verdict {
        let mut open = Vec::new();
        for (user, tries) in [("flood", 2 * CONNECTIONS), ("leak", 2 * SESSIONS)] {
            for number in 0..tries {
                let mut remote = self.connect(user, [member, self.admin.master()][number % 2]);
                if succeeds(&mut remote, send("shared", 10)).await {
                    open.push(remote);
                }
            }
            let is_within = user == "leak" || open.len() == CONNECTIONS;
            ensure(
                is_within,
                WITHIN_LIMITS,
                format!("a user with a limit of {CONNECTIONS} has {} connections", open.len()),
            )?;
        }
        for user in ["admin", "shop"] {
            let gets_in = succeeds(&mut self.connect(user, self.admin.master()), send("shared", 10)).await;
            ensure(gets_in, UNHARMED, format!("{user} cannot connect while another user leaks connections"))?;
        }
        Ok(())
    }
}
