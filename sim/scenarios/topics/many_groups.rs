//! More subscription groups than are written whole for each change.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::proto::body::{
    from_slice, to_vec, SubscriptionGroupConfig, SubscriptionGroupList, SubscriptionGroupWrapper,
};
use metaq::proto::remoting::requests::{DeleteSubscriptionGroup, UpdateAndGetGroupForbidden};
use metaq::proto::remoting::{request, Command};

use crate::checkers::Violation;
use crate::cluster::Cluster;
use crate::faults;
use crate::plan::Plan;
use crate::random::Stream;
use crate::scenarios::{Scenario, Verdict};
use crate::stage::begin_faults;
use crate::world::World;

/// Single groups change while changes go to the journal.
pub const MANY_GROUPS: Scenario = Scenario {
    name: "many_groups",
    mark: "",
    story: "a broker has so many groups that changes of single ones go to the journal; they are created, changed, forbidden \
            a topic and deleted through power cuts and kills, and every acknowledged change holds",
    draft: |d| {
        d.nameservers(1..=1).brokers(1..=1);
        d.faults(1..=4, &["power_cut", "power_cut", "kill"]);
        let mut random = d.random("when");
        d.each_fault(|timed| timed.at_us = 2_000_000 + random.below(50_000_000));
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// Enough for the journal to be used.
const GROUPS: u64 = 300;
/// Those that change.
const CHANGING: u64 = 20;
/// How long groups change at least.
const SPAN: Duration = Duration::from_secs(60);

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let mut operator = Operator { cluster: &cluster, random: world.random("operator"), known: BTreeMap::new() };
    operator.update((0..GROUPS).map(name).collect(), 16).await?;
    begin_faults(&world, &plan);
    let end = (world.began() + plan.faults_end()).max(world.now() + SPAN);
    while world.now() < end {
        operator.act().await?;
        if operator.random.below(10) == 0 {
            operator.compare().await?;
        }
    }
    faults::heal(&world);
    world.sleep(Duration::from_secs(10)).await;
    operator.compare().await
}

fn name(number: u64) -> String {
    format!("many-{number:04}")
}

/// What the operator sets of a group.
#[derive(Debug, Default, PartialEq)]
struct Group {
    retries: i32,
    forbidden: bool,
}

/// Changes groups one after the other; each request is repeated until it is answered.
struct Operator<'a> {
    cluster: &'a Cluster,
    random: Stream,
    known: BTreeMap<String, Group>,
}

impl Operator<'_> {
    async fn act(&mut self) -> Verdict {
        // Now and then long enough for the journal to be folded into the file.
        let most = *self.random.pick(&[5, 50, 500, 500, 8_000]);
        self.cluster.world.sleep(Duration::from_millis(self.random.below(most))).await;
        let name = name(GROUPS - CHANGING / 2 + self.random.below(CHANGING));
        let command = match (self.known.get_mut(&name), self.random.below(3)) {
            (Some(_), 0) => {
                self.known.remove(&name);
                let delete = DeleteSubscriptionGroup { group_name: name.as_str().into(), clean_offset: false };
                Command::request(request::DELETE_SUBSCRIPTIONGROUP).with_ext(&delete)
            }
            (Some(group), 1) => {
                group.forbidden = !group.forbidden;
                let readable = Some(!group.forbidden);
                let forbid = UpdateAndGetGroupForbidden { group: name.as_str().into(), topic: "T".into(), readable };
                Command::request(request::UPDATE_AND_GET_GROUP_FORBIDDEN).with_ext(&forbid)
            }
            _ => {
                let retries = self.random.below(16) as i32;
                return self.update(vec![name], retries).await;
            }
        };
        self.cluster.ask(0, command).await.map(drop)
    }

    async fn update(&mut self, names: Vec<String>, retries: i32) -> Verdict {
        let mut list = SubscriptionGroupList::default();
        for name in names {
            self.known.entry(name.clone()).or_default().retries = retries;
            let config = SubscriptionGroupConfig { retry_max_times: retries, ..SubscriptionGroupConfig::new(name) };
            list.group_config_list.push(config);
        }
        let command = Command::request(request::UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST).with_body(to_vec(&list));
        self.cluster.ask(0, command).await.map(drop)
    }

    /// The broker has what it acknowledged.
    async fn compare(&self) -> Verdict {
        let answer = self.cluster.ask(0, Command::request(request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG)).await?;
        let all: SubscriptionGroupWrapper =
            from_slice(&answer.body).map_err(|error| Violation::new("tables can be read", error.to_string()))?;
        for name in (0..GROUPS + CHANGING).map(name) {
            let forbidden = all.forbidden_table.contains_key(&name);
            let there = all.subscription_group_table.get(&name);
            let there = there.map(|config| Group { retries: config.retry_max_times, forbidden });
            let known = self.known.get(&name);
            if there.as_ref() != known {
                return Err(Violation::new(
                    "groups are kept",
                    format!("{name} is {there:?}, acknowledged was {known:?}"),
                ));
            }
        }
        Ok(())
    }
}
