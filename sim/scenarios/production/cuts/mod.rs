//! No single link stops a replica group (INV-FO-12). Each seed plays one row of [`table`] on three hosts behind a balancer.

mod front;
mod table;
mod traffic;

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use futures::FutureExt;
use futures::future::{Either, select};
use serde_json::Value;

use self::table::{Front, Machine, Row, Ways, client_port};
use self::traffic::{Traffic, USER};
use crate::checkers::Violation;
use crate::draft::Draft;
use crate::kit::hosts::Hosts;
use crate::kit::operator::{repeat, work_on};
use crate::net::{LinkState, PortFilter};
use crate::plan::{Plan, broker_name};
use crate::scenarios::Scenario;
use crate::security::{self, Security};
use crate::trace::What;
use crate::world::{NodeId, Verdict, World};
use crate::{manual, sometimes};

pub(crate) const GOES_ON: &str = "sends and receives go on beside a cut link";
pub(crate) const NAMED: &str = "health names a cut link";
const KEPT: &str = "no message is lost beside a cut link";
const IN_ORDER: &str = "a send that was given up is not stored after the repair of its link";
const WHOLE: &str = "a cluster without a cut is called healthy";
const STOPPED: &str = "a host was stopped beside a cut link";
const REPAIRED: &str = "a cut link was repaired while TCP still retransmitted";
const NARROWED: &str = "clients went on beside a link that loses large packets";

/// The manual's bound for health to notice a cut.
const NAMED_WITHIN: Duration = Duration::from_secs(10);
/// Longer than the servers take to act on a cut, and than a NameServer keeps a silent broker.
const SHORT_WAIT: Duration = Duration::from_secs(7);
const LONG_WAIT: Duration = Duration::from_secs(130);
/// Clients have gone another way by then, and the simulated TCP has not given up yet.
const BRIEF_CUT_MS: (u64, u64) = (5_000, 11_000);
const DOWN_FOR: Duration = Duration::from_secs(5);
/// For the first election, and for leases that a lost response has left.
const WAIT_TIMEOUT: Duration = Duration::from_secs(60);
const LOOK_EVERY: Duration = Duration::from_millis(500);

pub(super) const SINGLE_CUT: Scenario = Scenario {
    name: "single_cut",
    mark: STOPPED,
    story: "one link is cut, and each host that may stop is stopped; the seed is the row of the table",
    draft,
    play: |world, plan| play(world, plan, Story::Lasting).boxed_local(),
};

pub(super) const BRIEF_CUT: Scenario = Scenario {
    name: "brief_cut",
    mark: REPAIRED,
    story: "one link is cut for some seconds, and the sends that were given up on it must not arrive afterwards",
    draft,
    play: |world, plan| play(world, plan, Story::Brief).boxed_local(),
};

pub(super) const LARGE_PACKETS: Scenario = Scenario {
    name: "large_packets",
    mark: NARROWED,
    story: "one link loses only its large packets, as with a wrong MTU",
    draft,
    play: |world, plan| play(world, plan, Story::LargePackets).boxed_local(),
};

/// What happens to the row's link.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Story {
    Lasting,
    Brief,
    LargePackets,
}

fn draft(d: &mut Draft) {
    d.lan().usual().in_memory().security(Security::Users).failover();
}

async fn play(world: World, plan: Arc<Plan>, story: Story) -> Verdict {
    let row = if story == Story::Lasting { table::row(plan.seed) } else { table::row_of_whole_link(plan.seed) };
    let balancer = world.add_node("balancer");
    let hosts = Hosts::start(&world, &plan);
    for (group, wanted) in hosts.wanted().iter_mut().enumerate().take(row.groups) {
        wanted.runs = true;
        wanted.service_address = Some((world.ip(balancer), client_port(group)).into());
    }
    hosts.nodes.iter().for_each(|node| front::serve_checks(&hosts, *node, row.groups));
    front::start(&hosts, balancer, row.front, row.groups);
    let node = world.add_node("client");
    work_on(&world, node, move || async move {
        let mut trial = Trial { world: hosts.world.clone(), places: Vec::new(), hosts, node, balancer, row, story };
        let played = trial.play().await;
        played.map_err(|it| Violation::new(it.checker, format!("{}; {row:?}", it.finding)))
    })
    .await
}

struct Trial {
    world: World,
    hosts: Hosts,
    /// The hosts as the table numbers them.
    places: Vec<NodeId>,
    /// The machine of the clients and the operator.
    node: NodeId,
    balancer: NodeId,
    row: Row,
    story: Story,
}

fn finding_of(checker: &'static str) -> impl Fn(anyhow::Error) -> Violation {
    move |error| Violation::new(checker, format!("{error:#}"))
}

impl Trial {
    async fn play(&mut self) -> Verdict {
        let Row { front, groups, .. } = self.row;
        let is_spread = |is_so| if is_so || front == Front::Service { 3 } else { 1 };
        let traffic =
            Traffic::new(&self.world, self.node, self.balancer, groups, [is_spread(false), is_spread(groups > 1)]);
        self.prepare(&traffic).await.map_err(finding_of(WHOLE))?;
        let clients = pin!(traffic.run());
        let judged = pin!(async {
            match select(pin!(self.disturb(&traffic)), pin!(self.find_pause(&traffic))).await {
                Either::Left((verdict, _)) => verdict?,
                Either::Right((pause, _)) => return Err(pause),
            }
            self.finish(&traffic).await
        });
        match select(clients, judged).await {
            Either::Left(_) => unreachable!("consumers run for ever"),
            Either::Right((verdict, _)) => verdict,
        }
    }

    /// Runs a command as the administrator, and returns its rows.
    async fn metaq(&self, command: &str, words: &[&str]) -> Result<Vec<Value>> {
        self.world.note(self.node, What::History, &[], &format!("metaq {command} {}", words.join(" ")));
        let result =
            self.hosts.operator(self.node).run(command, words).await.with_context(|| format!("`{command}` fails"))?;
        Ok(result.as_array().cloned().unwrap_or_default())
    }

    async fn within(&self, limit: Duration, check: impl AsyncFn() -> Result<()>) -> Result<()> {
        repeat(&self.world, limit, |_| 2 * LOOK_EVERY, check).await
    }

    async fn check_whole(&self) -> Result<()> {
        let expected = (3 * self.row.groups).to_string();
        let rows = self.metaq("cluster health", &["--expect-brokers", &expected]).await?;
        let findings =
            Vec::from_iter(rows.iter().filter(|row| row["state"] != "ok").map(|row| row["what"].to_string()));
        ensure!(findings.is_empty(), "health says {}", findings.join(", "));
        Ok(())
    }

    fn is_on(&self, row: &Value, host: NodeId) -> bool {
        row["address"].as_str().is_some_and(|address| address.starts_with(&format!("{}:", self.world.ip(host))))
    }

    /// Puts the masters where the row has them, and creates what the clients need.
    async fn prepare(&mut self, traffic: &Traffic) -> Result<()> {
        self.world.sleep(Duration::from_secs(4)).await;
        self.within(WAIT_TIMEOUT, async || self.check_whole().await).await?;
        let health = self.metaq("cluster health", &[]).await?;
        let leader = health.iter().find(|row| row["what"] == "leader").context("no controller leads")?;
        let mut places = self.hosts.nodes.clone();
        places.sort_by_key(|host| !self.is_on(leader, *host));
        self.places = places;
        for member in self.metaq("cluster list", &[]).await? {
            let group =
                (0..self.row.groups).find(|group| member["broker"] == broker_name(*group)).context("a stranger")?;
            if self.is_on(&member, self.places[(self.row.first_master + group) % 3]) && member["id"] != 0 {
                self.metaq("broker promote", &[&broker_name(group), "--id", &member["memberId"].to_string()]).await?;
            }
        }
        self.within(WAIT_TIMEOUT, async || self.check_whole().await).await?;
        self.metaq("user create", &[USER, &security::secret_of(USER)]).await?;
        self.metaq("acl grant", &[USER, "Pub,Sub", "Topic:*", "Group:*"]).await?;
        for lane in &traffic.lanes {
            self.metaq("topic create", &[&lane.topic, "-q", "1", "--broker", &broker_name(lane.group)]).await?;
        }
        Ok(())
    }

    /// The machines at the ends of the row's link.
    fn ends(&self) -> [NodeId; 2] {
        match self.row.link {
            (Machine::Balancer, second) => [self.balancer, self.places[second]],
            (Machine::Host(first), second) => [self.places[first], self.places[second]],
        }
    }

    fn cut(&self) {
        let [first, second] = self.ends();
        let ways = match self.row.ways {
            Ways::Both => vec![(first, second), (second, first)],
            Ways::FromFirst => vec![(first, second)],
            Ways::FromSecond => vec![(second, first)],
        };
        let mut random = self.world.random("cut");
        for (from, to) in ways {
            if self.story == Story::LargePackets {
                self.world.network().lose_large_packets(from, to);
                continue;
            }
            let Some(port) = self.row.port else {
                self.world.shut_link(from, to, LinkState::Cut, "cut");
                continue;
            };
            self.world.network().add_filter(match to == self.balancer {
                true => PortFilter { client: to, server: from, port, drops_responses: true },
                false => {
                    let drops_responses = from != self.balancer && random.chance(500);
                    PortFilter { client: from, server: to, port, drops_responses }
                }
            });
        }
    }

    async fn disturb(&self, traffic: &Traffic) -> Verdict {
        let world = &self.world;
        let mut random = world.random("story");
        world.sleep(Duration::from_millis(random.between(2_000, 3_000))).await;
        self.cut();
        if self.story == Story::Brief {
            world.sleep(Duration::from_millis(random.between(BRIEF_CUT_MS.0, BRIEF_CUT_MS.1))).await;
            world.open_all_links();
            sometimes!("a cut link was repaired while TCP still retransmitted");
            world.sleep(NAMED_WITHIN).await;
            return Ok(());
        }
        world.sleep(NAMED_WITHIN).await;
        self.check_named().await.map_err(finding_of(NAMED))?;
        world.sleep(if random.chance(30) { LONG_WAIT } else { SHORT_WAIT }).await;
        self.all_go_on(traffic).await;
        sometimes!(self.story == Story::LargePackets, "clients went on beside a link that loses large packets");
        for &host in &self.places {
            if self.metaq("cluster may-stop", &[&world.ip(host).to_string()]).await.is_err() {
                continue;
            }
            sometimes!("a host was stopped beside a cut link");
            world.kill(host);
            world.sleep(DOWN_FOR).await;
            self.all_go_on(traffic).await;
            world.boot(host);
            front::serve_checks(&self.hosts, host, self.row.groups);
            world.sleep(NAMED_WITHIN).await;
        }
        self.all_go_on(traffic).await;
        Ok(())
    }

    /// Health has to name this link, and no other.
    async fn check_named(&self) -> Result<()> {
        let rows = self.metaq("cluster health", &[]).await?;
        let links =
            Vec::from_iter(rows.iter().filter(|row| row["kind"] == "link").map(|row| row["address"].to_string()));
        let is_it = |link: &String| self.ends().iter().all(|end| link.contains(&self.world.ip(*end).to_string()));
        ensure!(matches!(&links[..], [link] if is_it(link)), "health names the links {links:?}");
        let failed = rows.iter().find(|row| row["state"] == "FAILED");
        ensure!(failed.is_none(), "clients are served, and health says {}", failed.unwrap_or(&Value::Null)["what"]);
        Ok(())
    }

    /// Waits until each client has succeeded once more.
    async fn all_go_on(&self, traffic: &Traffic) {
        let began = self.world.now();
        while traffic.book.borrow().succeeded.values().any(|at| *at < began) {
            self.world.sleep(LOOK_EVERY).await;
        }
    }

    /// Completes when a client has paused for too long.
    async fn find_pause(&self, traffic: &Traffic) -> Violation {
        loop {
            self.world.sleep(LOOK_EVERY).await;
            let book = traffic.book.borrow();
            if let Some((name, at)) = book.succeeded.iter().find(|(_, at)| self.world.now() > **at + manual::RECOVERY) {
                return Violation::new(GOES_ON, format!("{name} has not succeeded since {at:.1?}"));
            }
        }
    }

    async fn finish(&self, traffic: &Traffic) -> Verdict {
        traffic.book.borrow_mut().has_stopped = true;
        self.world.open_all_links();
        self.within(WAIT_TIMEOUT, async || self.check_whole().await).await.map_err(finding_of(WHOLE))?;
        let is_delivered = async || {
            let lacking = traffic.book.borrow().undelivered();
            ensure!(lacking.is_empty(), "consumers lack {lacking:?}");
            Ok(())
        };
        self.within(WAIT_TIMEOUT, is_delivered).await.map_err(finding_of(KEPT))?;
        // The other stories kill hosts, whose kernels go on sending.
        match traffic.book.borrow().overtaken().filter(|_| self.story == Story::Brief) {
            Some((late, ahead)) => Err(Violation::new(IN_ORDER, format!("#{late} is stored behind #{ahead}"))),
            None => Ok(()),
        }
    }
}
