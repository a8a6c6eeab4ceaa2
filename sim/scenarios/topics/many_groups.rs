//! More subscription groups than are written whole for each change.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::proto::body::{
    SubscriptionGroupConfig, SubscriptionGroupList, SubscriptionGroupWrapper, from_slice, to_vec,
};
use metaq::proto::remoting::requests::UpdateAndGetGroupForbidden;
use metaq::proto::remoting::{Command, request, response};

use super::journal::{ACKNOWLEDGED, CHANGES, crashes, has_restarted, reach_mark};
use crate::checkers::Violation;
use crate::client::{Asker, Remote, requests};
use crate::cluster::{Cluster, START_LIMIT};
use crate::model::{Answer, Request};
use crate::plan::Plan;
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::stage::begin_faults;
use crate::well_known::{BROKER_PORT, TOPIC};
use crate::world::{Verdict, World};
use crate::{faults, triggers};

/// Single groups change while changes go to the journal.
pub const MANY_GROUPS: Scenario = Scenario {
    name: "many_groups",
    mark: "a broker restarted with changes in a journal",
    story: "a broker has so many groups that changes of single ones go to the journal; they are created, changed, forbidden \
            a topic and deleted through power cuts and kills, and every acknowledged change holds",
    draft: |d| crashes(d.draw("autoCreateSubscriptionGroup", &[true, false]).draw("groupsMax", &[320, 330]), FILE),
    play: |world, plan| play(world, plan).boxed_local(),
};

/// Enough for the journal to be used.
const GROUPS: u64 = 300;
/// Those that change.
const CHANGING: u64 = 10;
const FILE: &str = "subscriptionGroup.json";

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let mut changes = Changes { cluster: &cluster, random: world.random("operator"), known: BTreeMap::new() };
    changes.update((0..GROUPS).map(name).collect(), 16).await?;
    begin_faults(&world, &plan);
    let mut life = world.incarnation(cluster.brokers[0]);
    for _ in 0..CHANGES {
        changes.act().await?;
        world.step(ACKNOWLEDGED);
        if has_restarted(&cluster, &mut life) {
            changes.compare().await?;
        }
    }
    triggers::end(&world).await;
    faults::heal(&world);
    reach_mark(&cluster, FILE);
    changes.compare().await?;
    changes.delete_with_offsets().await?;
    changes.limits().await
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
struct Changes<'a> {
    cluster: &'a Cluster,
    random: Stream,
    known: BTreeMap<String, Group>,
}

impl Changes<'_> {
    async fn act(&mut self) -> Verdict {
        // Now and then long enough for the journal to be folded into the file.
        let most = *self.random.pick(&[5, 50, 500, 500, 8_000]);
        self.cluster.world.sleep(Duration::from_millis(self.random.below(most))).await;
        let name = name(GROUPS - CHANGING / 2 + self.random.below(CHANGING));
        let command = match (self.known.get_mut(&name), self.random.below(3)) {
            (Some(_), 0) => {
                self.known.remove(&name);
                requests::delete_group(&name, false)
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

    /// A deleted group keeps its offsets unless the request says otherwise.
    async fn delete_with_offsets(&self) -> Verdict {
        let cluster = self.cluster;
        let queue = (TOPIC.to_owned(), 0);
        let address = format!("{}:{BROKER_PORT}", cluster.world.ip(cluster.brokers[0]));
        let mut asker = Asker::new(&cluster.world, cluster.admin, &address, &cluster.broker_name(0));
        for (group, clean_offset) in [(name(0), false), (name(1), true)] {
            asker.ask(&Request::Commit(group.clone(), "tool".to_owned(), queue.clone(), 0), "tool").await;
            cluster.ask(0, requests::delete_group(&group, clean_offset)).await?;
            let told = asker.ask(&Request::Offset(group.clone(), queue.clone(), false), "tool").await;
            if matches!(told, Some(Answer::Offset(Some(_)))) == clean_offset {
                let finding = format!("{group} was deleted with cleanOffset={clean_offset}, and has {told:?}");
                return Err(Violation::new("a group's offsets are deleted on request only", finding));
            }
        }
        Ok(())
    }

    /// A group that is asked for is created only if the settings allow it, and never above `groupsMax`.
    async fn limits(&mut self) -> Verdict {
        let world = &self.cluster.world;
        let creates = self.cluster.config.auto_create_subscription_group;
        let room = self.cluster.config.groups_max - self.table().await?.subscription_group_table.len();
        self.update((1..room).map(|number| format!("filler-{number}")).collect(), 16).await?;
        let address = format!("{}:{BROKER_PORT}", world.ip(self.cluster.brokers[0]));
        let mut remote = Remote::new(world.env(self.cluster.admin), address);
        let get = |group| Command::request(request::GET_SUBSCRIPTIONGROUP_CONFIG).with("group", group);
        let create = requests::make_group;
        for (what, command, succeeds) in [
            ("asking for a new group", get("last"), creates),
            ("creating the last group", create("last"), true),
            ("asking for one too many", get("extra"), false),
            ("creating one too many", create("extra"), false),
        ] {
            let code = remote.call(command, START_LIMIT).await.map(|answer| answer.code).ok();
            if (code == Some(response::SUCCESS)) != succeeds {
                return Err(Violation::new("groups are created as the settings allow", format!("{what} got {code:?}")));
            }
        }
        Ok(())
    }

    async fn table(&self) -> Result<SubscriptionGroupWrapper, Violation> {
        let answer = self.cluster.ask(0, Command::request(request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG)).await?;
        from_slice(&answer.body).map_err(|error| Violation::new("tables can be read", error.to_string()))
    }

    /// The broker has what it acknowledged.
    async fn compare(&self) -> Verdict {
        let all = self.table().await?;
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
