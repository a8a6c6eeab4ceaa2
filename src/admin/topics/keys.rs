//! Changes the key queues of ordered topics: the list of queues over which their keys are hashed. No other code does
//! that (INV-CL-3). A command states the desired list of each topic, and makes its own changes inside
//! [`KeyPlan::carry_out`].

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Result;
use clap::Args;
use futures::future::join_all;

use super::order::{is_ordered, store_lists};
use crate::admin::moving::pause::readers::Readers;
use crate::admin::moving::pause::stored::StoredTopic;
use crate::admin::moving::{Ordered, named, pause};
use crate::admin::text::seconds;
use crate::admin::{Cluster, Failure, Needs, note};
use crate::client::Error;
use crate::env::Canary;
use crate::maps::CollectMap;
use crate::proto::body::permission::{WRITE, is_writable};
use crate::proto::body::{BrokerData, TopicConfig, TopicRouteData, TopicStatsTable};
use crate::proto::key_queues::{self, KeyQueues};

#[derive(Clone, Debug, Default, Args)]
pub struct OrderedArgs {
    /// What to do with ordered topics whose keys move to other queues. With it, their keys also use the brokers that have none yet, and
    /// leave those that are drained
    #[arg(long, value_name = "HOW")]
    pub ordered: Option<Ordered>,
    /// With `--ordered pause` or `cancel`: the shortest wait before sends go on. Clients refresh their routes every 30 s (default: 60s)
    #[arg(long, value_name = "DURATION", value_parser = seconds, requires = "ordered")]
    pub settle: Option<Duration>,
    /// With `--ordered pause`: do not wait for this group; repeatable
    #[arg(long, value_name = "GROUP", requires = "ordered")]
    pub ignore_group: Vec<String>,
    /// Without `ordered`, no keys move, not even those of an empty topic. A broker that cannot say whether a group consumes
    /// a changed topic in order is an error too.
    #[arg(skip)]
    pub is_strict: bool,
}

impl OrderedArgs {
    pub fn pauses(&self) -> bool {
        self.ordered == Some(Ordered::Pause)
    }

    /// Whether `--ordered cancel` was given. The command then only cancels the pauses of its topics.
    pub fn cancels(&self) -> bool {
        self.ordered == Some(Ordered::Cancel)
    }
}

/// The state that a command wants for one topic, as far as it affects the key queues.
#[derive(Clone, Debug, Default)]
pub struct DesiredTopic {
    pub was_ordered: bool,
    pub is_ordered: bool,
    /// Whether the NameServers must store the key queues too, as `--order` requests.
    pub stores_at_nameservers: bool,
    /// The write queues at each broker that the command changes.
    pub queues: KeyQueues,
    /// The brokers in `queues` at which the topic will not be writable.
    pub closed: BTreeSet<String>,
    /// The key queues, if the command states them explicitly.
    pub list: Option<KeyQueues>,
    /// Whether the command changes the queues of just this topic. Its keys then use all of them, and `--ordered pause`
    /// pauses it whatever its type.
    pub is_named: bool,
    /// Whether any broker gets the topic, another number of write queues or another permission.
    pub changes_queues: bool,
}

impl DesiredTopic {
    /// Adds a broker at which the topic changes from `old` to `new`. Their attribute keys have no `+` or `-` sign.
    pub fn add(&mut self, broker: &str, old: Option<&TopicConfig>, new: &TopicConfig) {
        self.was_ordered |= old.is_some_and(is_ordered);
        self.is_ordered |= is_ordered(new);
        self.changes_queues |=
            old.is_none_or(|old| (old.write_queue_nums, old.perm) != (new.write_queue_nums, new.perm));
        self.queues.insert(broker.to_owned(), new.write_queue_nums);
        if !is_writable(new.perm) {
            self.closed.insert(broker.to_owned());
        }
    }

    /// Whether the topic is unordered before and after, and the command states no key queues.
    fn is_plain(&self) -> bool {
        !self.is_ordered && !self.was_ordered && self.list.is_none()
    }

    /// Whether the command is consistent with these key queues.
    fn agrees_with(&self, list: &KeyQueues) -> bool {
        match &self.list {
            Some(named) => named == list,
            None => self.queues.iter().all(|(broker, queues)| list.get(broker).is_none_or(|listed| listed == queues)),
        }
    }

    /// The key queues before and after. Keys spread to another broker only if the topic is new or `spreads` is set, and
    /// never to a drained one.
    fn lists(&self, route: &TopicRouteData, spreads: bool, drained: &BTreeSet<String>) -> (KeyQueues, KeyQueues) {
        let is_listed = self.was_ordered || route.order_topic_conf.is_some();
        let from = if is_listed { key_queues::in_route(route) } else { KeyQueues::new() };
        let mut to = if from.is_empty() { key_queues::in_route(route) } else { from.clone() };
        for (broker, queues) in &self.queues {
            let present = route.queue_datas.iter().find(|it| it.broker_name == *broker).map(|it| it.write_queue_nums);
            let is_open =
                !drained.contains(broker) && (!self.closed.contains(broker) || self.closed.len() == self.queues.len());
            let takes_keys = if to.contains_key(broker) {
                spreads || self.is_named || present != Some(*queues)
            } else {
                is_open && (spreads || from.is_empty())
            };
            if takes_keys {
                to.insert(broker.clone(), *queues);
            }
        }
        if spreads {
            let open =
                route.queue_datas.iter().filter(|it| is_writable(it.perm) && !self.closed.contains(&it.broker_name));
            for queues in open {
                to.entry(queues.broker_name.clone()).or_insert(queues.write_queue_nums);
            }
            if to.keys().any(|broker| !drained.contains(broker)) {
                to.retain(|broker, _| !drained.contains(broker));
            }
        }
        to.retain(|_, queues| *queues > 0);
        (from, self.list.clone().unwrap_or(to))
    }
}

/// The change of one topic's key queues.
#[derive(Clone, Debug)]
pub struct Move {
    pub topic: String,
    /// Empty if the topic had no keys.
    pub from: KeyQueues,
    pub to: KeyQueues,
    pub desired: DesiredTopic,
    /// The key queues that the NameServers currently store.
    pub at_nameservers: Option<KeyQueues>,
    /// No broker takes sends for the topic, as after a pause that its brokers could not record.
    is_closed: bool,
    /// Whether the topic's brokers must store the key queues.
    pub is_stored: bool,
    /// A broker has other key queues than `to`. If no key moves, they were left by an interrupted command.
    has_other_list: bool,
    /// Whether `from` and `to` come from an unfinished pause.
    pub is_resumed: bool,
    /// A broker has already ended the unfinished pause, so the keys have moved.
    pub has_reopened: bool,
}

impl Move {
    pub fn moves_keys(&self) -> bool {
        !self.from.is_empty() && self.from != self.to
    }
}

#[derive(Default)]
pub struct KeyPlan {
    args: OrderedArgs,
    moves: Vec<Move>,
    /// Topics that are no longer ordered.
    freed: Vec<String>,
}

impl KeyPlan {
    /// Plans the changes of key queues, and refuses to move keys without `--ordered`. It changes nothing.
    pub async fn of(
        cluster: &Cluster,
        mut desired: BTreeMap<String, DesiredTopic>,
        args: &OrderedArgs,
    ) -> Result<KeyPlan> {
        if args.pauses() {
            pause::refuse_over_http(cluster)?;
        }
        desired.retain(|_, it| !it.is_plain() || it.changes_queues || it.is_named || args.ordered.is_some());
        if desired.is_empty() {
            return Ok(KeyPlan::default());
        }
        let plan = at_all_brokers(cluster, async |all| Box::pin(KeyPlan::survey(all, desired, args)).await).await?;
        plan.warn_of_effects(cluster);
        Ok(plan)
    }

    async fn survey(
        cluster: &Cluster,
        mut desired: BTreeMap<String, DesiredTopic>,
        args: &OrderedArgs,
    ) -> Result<KeyPlan> {
        if args.ordered.is_some() || desired.values().any(|it| !it.is_plain()) {
            cluster.await_elections(|_| true).await?;
        }
        let topics = Vec::from_iter(desired.keys());
        let brokers = brokers_of(cluster, &topics).await?;
        let stored = match args.ordered {
            // Without `--ordered`, the change also works while a master is lost.
            None => StoredTopic::read_available(cluster, &brokers, &topics).await,
            Some(_) => StoredTopic::read(cluster, &brokers, &topics).await?,
        };
        mark_keyed(cluster, &brokers, &stored, &mut desired, args).await?;
        desired.retain(|_, it| !it.is_plain());
        let (ordered, freed): (BTreeMap<_, _>, BTreeMap<_, _>) =
            desired.into_iter().partition(|(_, it)| it.is_ordered || it.list.is_some());
        let mut plan = KeyPlan { args: args.clone(), moves: Vec::new(), freed: freed.into_keys().collect() };
        if !ordered.is_empty() {
            plan.moves = moves_of(cluster, ordered, &stored, args).await?;
        }
        if args.ordered.is_none() {
            let moving = plan.moves.iter().filter(|it| it.moves_keys()).map(|it| it.topic.clone());
            refuse_moves(cluster, moving.collect(), args).await?;
        }
        let awaited = plan.paused().into_iter().filter(|it| args.pauses() && !it.has_reopened);
        let awaited = Vec::from_iter(awaited.map(|it| &it.topic));
        if let Some(objection) = Readers::of(cluster, &brokers, &awaited).await?.objection(&awaited, &args.ignore_group)
        {
            return Err(Failure::refused(objection).into());
        }
        let begun = plan.moves.iter().filter(|it| args.pauses() && it.moves_keys() && !it.is_resumed);
        let begun = Vec::from_iter(begun.map(|it| &it.topic));
        if let Some(objection) = pause::unread::objection(cluster, &begun, &args.ignore_group).await? {
            return Err(Failure::refused(objection).into());
        }
        Ok(plan)
    }

    fn warn_of_effects(&self, cluster: &Cluster) {
        if self.args.ordered.is_some() {
            let stays_closed = |it: &&Move| it.is_closed && it.desired.closed.len() == it.desired.queues.len();
            let closed = named(self.moves.iter().filter(stays_closed).map(|it| &it.topic));
            if !closed.is_empty() {
                note!(
                    cluster,
                    "warning: {closed} stay closed to sends; if a pause has closed them, `metaq topic update TOPIC --perm rw --ordered pause` finishes it"
                );
            }
            return;
        }
        let leaves_out = |it: &&Move| {
            it.desired.list.is_none()
                && !it.from.is_empty()
                && it.desired.queues.keys().any(|broker| !it.to.contains_key(broker))
        };
        let staying = named(self.moves.iter().filter(leaves_out).map(|it| &it.topic));
        if !staying.is_empty() {
            note!(
                cluster,
                "warning: the keys of {staying} stay in their queues, and do not use every broker; `--ordered pause` spreads them"
            );
        }
    }

    /// The topics whose keys move, or whose move is unfinished.
    pub fn moving(&self) -> impl Iterator<Item = &Move> {
        self.moves.iter().filter(|it| it.moves_keys() || it.is_resumed || it.has_other_list)
    }

    /// The topics that the plan pauses. Each broker in their new key queues must have the topic before
    /// [`KeyPlan::carry_out`].
    pub fn paused(&self) -> Vec<&Move> {
        let reopens = |it: &Move| it.is_closed && it.desired.closed.len() < it.desired.queues.len();
        let is_paused = |it: &&Move| it.is_resumed || self.args.pauses() && (it.moves_keys() || reopens(it));
        self.moves.iter().filter(is_paused).collect()
    }

    /// Clears the write permission of the paused topics in a command's own change. The end of the pause restores it.
    pub fn keep_closed<'a>(&self, topics: impl IntoIterator<Item = &'a mut TopicConfig>) {
        let closed = BTreeSet::from_iter(self.paused().into_iter().filter(|it| !it.has_reopened).map(|it| &it.topic));
        for topic in topics.into_iter().filter(|topic| closed.contains(&topic.topic_name)) {
            topic.perm &= !WRITE;
        }
    }

    /// Runs `change` with the planned pauses and key queue updates around it. `change` gives the topics their queues.
    /// It must not set the key queues among their attributes, and must [keep them closed](KeyPlan::keep_closed).
    pub async fn carry_out<T>(&self, cluster: &Cluster, change: impl AsyncFnOnce() -> Result<T>) -> Result<T> {
        if self.moves.is_empty() && self.freed.is_empty() {
            return change().await;
        }
        at_all_brokers(cluster, async |all| {
            let paused = self.paused();
            let reopened = Box::pin(pause::begin(all, &paused, &self.args)).await?;
            let outcome = self.with_lists(all, change).await;
            // End the pause even if the change has failed: the key queues are final, and the old queues are consumed.
            let opened = pause::end(all, &reopened).await;
            outcome.and_then(|done| opened.map(|()| done))
        })
        .await
    }

    async fn with_lists<T>(&self, cluster: &Cluster, change: impl AsyncFnOnce() -> Result<T>) -> Result<T> {
        let stored = || self.moves.iter().filter(|it| it.is_stored && !it.to.is_empty());
        let list = |it: &Move| (it.topic.clone(), Some(it.to.clone()));
        // Store key queues before a queue is removed, or a broker is added that gets no keys. Store them after the
        // change if they use queues that it adds.
        let adds_nothing = |it: &Move| it.to.iter().all(|(broker, queues)| it.from.get(broker) >= Some(queues));
        let removes = |it: &Move| it.from.iter().any(|(broker, queues)| it.to.get(broker) < Some(queues));
        let early = stored().filter(|it| adds_nothing(it) || removes(it)).map(list);
        store_lists(cluster, early.chain(self.freed.iter().map(|topic| (topic.clone(), None))).collect_map()).await?;
        let is_due = |it: &&Move| match &it.at_nameservers {
            // A narrowed route lacks the entries of other clusters.
            Some(list) => it.from != it.to || *list != it.to && !cluster.is_narrowed(),
            None => it.desired.stores_at_nameservers,
        };
        for it in self.moves.iter().filter(|it| !it.to.is_empty()).filter(is_due) {
            cluster.admin.put_order_entry(&it.topic, &it.to).await?;
            note!(
                cluster,
                "set {} key queues of topic {}",
                it.to.values().map(|queues| i64::from(*queues)).sum::<i64>(),
                it.topic
            );
        }
        let done = change().await?;
        store_lists(cluster, stored().map(list).collect_map()).await?;
        Ok(done)
    }
}

/// Refuses to move the keys of these topics, unless they have no message that a newer one could overtake.
async fn refuse_moves(cluster: &Cluster, topics: BTreeSet<String>, args: &OrderedArgs) -> Result<(), Failure> {
    let mut used = Vec::new();
    for topic in topics {
        if args.is_strict || !is_empty(cluster, &topic).await {
            used.push(topic);
        }
    }
    if used.is_empty() {
        return Ok(());
    }
    Err(moving_keys(&used).hint(
        "`--ordered pause` keeps their order and stops sends for a minute or more, and `--ordered ignore` lets their \
         messages overtake once; `topic update`, `cluster apply` and `broker init` have this flag, and the Helm chart has \
         the value `movingKeys`",
    ))
}

pub(super) fn moving_keys<'a>(topics: impl IntoIterator<Item = &'a String>) -> Failure {
    Failure::refused(format!("nothing was changed: the keys of {} would move to other queues", named(topics)))
}

/// Whether all brokers of the topic, in any cluster, say that they have none of its messages.
pub(super) async fn is_empty(cluster: &Cluster, topic: &str) -> bool {
    let Some(route) = whole_route(cluster, topic).await else { return false };
    let is_empty = |stats: TopicStatsTable| stats.offset_table.values().all(|it| it.min_offset >= it.max_offset);
    let stats = join_all(route.broker_datas.iter().map(|it| cluster.admin.topic_stats_on(it, topic))).await;
    stats.into_iter().all(|stats| stats.is_ok_and(is_empty))
}

/// The topic's route in all clusters, from the first NameServer that responds.
async fn whole_route(cluster: &Cluster, topic: &str) -> Option<TopicRouteData> {
    for nameserver in &cluster.admin.awaited_nameservers() {
        if let Ok(whole) = cluster.admin.route_at(nameserver, topic).await {
            return whole.map(TopicRouteData::without_standbys);
        }
    }
    None
}

/// Runs `work` without the `--broker` restriction, because key queues concern all brokers of their topic.
pub async fn at_all_brokers<T>(cluster: &Cluster, work: impl AsyncFnOnce(&Cluster) -> Result<T>) -> Result<T> {
    if !cluster.is_one_broker() {
        return work(cluster).await;
    }
    let all = cluster.widened()?;
    let outcome = work(&all).await;
    all.client.close().await;
    outcome
}

/// The replica groups with a master that may have one of these topics.
async fn brokers_of(cluster: &Cluster, topics: &[&String]) -> Result<Vec<BrokerData>> {
    if let [topic] = topics
        && let Err(Error::NoRoute { .. }) = cluster.admin.route(topic).await
    {
        return Ok(Vec::new());
    }
    let roster = cluster.admin.known_groups().await?.roster;
    Ok(roster.into_values().filter(|it| it.routed_master().is_some()).filter_map(|it| it.routed).collect())
}

/// Marks the plain topics that must be treated as ordered anyway, and reports those whose keys may move without a
/// pause.
async fn mark_keyed(
    cluster: &Cluster,
    brokers: &[BrokerData],
    stored: &BTreeMap<String, StoredTopic>,
    desired: &mut BTreeMap<String, DesiredTopic>,
    args: &OrderedArgs,
) -> Result<()> {
    let mut keyed = BTreeSet::new();
    let mut changed = Vec::new();
    for (topic, stored) in stored {
        let it = &desired[topic];
        let is_asked = it.is_named && it.changes_queues && args.pauses();
        if stored.pause().is_some() || it.is_plain() && (is_asked || stored.lists().next().is_some()) {
            keyed.insert(topic.clone());
        } else if it.is_plain() && it.changes_queues {
            changed.push(topic);
        }
    }
    if args.pauses() {
        keyed.extend(Readers::of(cluster, brokers, &changed).await?.ordered_topics);
        let others = named(changed.iter().filter(|topic| !keyed.contains(topic.as_str())));
        if !others.is_empty() {
            note!(cluster, "note: not paused, because no connected group consumes them in order: {others}");
        }
    } else if args.ordered.is_none() {
        let readers = Readers::of(cluster, brokers, &changed).await;
        let readers = if args.is_strict { readers? } else { readers.unwrap_or_default() };
        refuse_moves(cluster, readers.ordered_topics, args).await?;
    }
    for (_, it) in desired.iter_mut().filter(|(topic, _)| keyed.contains(*topic)) {
        it.was_ordered = true;
        it.is_ordered = true;
    }
    Ok(())
}

async fn moves_of(
    cluster: &Cluster,
    desired: BTreeMap<String, DesiredTopic>,
    stored: &BTreeMap<String, StoredTopic>,
    args: &OrderedArgs,
) -> Result<Vec<Move>> {
    let known = cluster.admin.known_groups().await?;
    let at_nameservers = cluster.admin.key_queues_by_topic().await?;
    let mut masterless = BTreeSet::new();
    let drained = drained(cluster, known.roster.keys(), &mut masterless).await;
    let mut moves = Vec::new();
    for (topic, desired) in desired {
        let route = match cluster.admin.route(&topic).await {
            Err(Error::NoRoute { .. }) => TopicRouteData::default(),
            route => route?,
        };
        masterless.extend(without_master(&route));
        let stored = stored.get(&topic).cloned().unwrap_or_default();
        let recorded = if cluster.env.canary(Canary::PauseNotResumed) { None } else { stored.pause() };
        let is_resumed = recorded.is_some();
        let (from, to) = match recorded {
            Some(it) if args.ordered.is_some() && desired.agrees_with(&it.to) => (it.from, it.to),
            Some(_) => return Err(pause::refusal(cluster, &topic).into()),
            None => desired.lists(&route, args.ordered.is_some(), &drained),
        };
        let is_stored = !is_in_other_clusters(cluster, &topic, &route).await;
        let has_other_list = is_stored && stored.lists().any(|list| list != to);
        moves.push(Move {
            at_nameservers: at_nameservers.get(&topic).cloned(),
            is_closed: !route.queue_datas.is_empty() && route.queue_datas.iter().all(|it| !is_writable(it.perm)),
            is_stored,
            has_other_list,
            is_resumed,
            has_reopened: is_resumed && stored.is_open_with(&to),
            topic,
            from,
            to,
            desired,
        });
    }
    // Require every master: a group that is down would return with the old key queues. It may also have a topic that
    // seems new, and a narrowed route lacks its keys.
    if cluster.is_narrowed() || moves.iter().any(|it| it.moves_keys() || it.from.is_empty()) {
        let brokers = cluster.every_group(Needs::Master).await?;
        if let Some(elected) = brokers.iter().find(|it| masterless.contains(&it.broker_name)) {
            let what = format!("nothing was changed: {} was electing its master", elected.broker_name);
            return Err(Failure::unreachable(what).hint("repeat the command").into());
        }
    }
    Ok(moves)
}

/// The replica groups without a master. The route shows their queues as read-only, whatever their permission is.
fn without_master(route: &TopicRouteData) -> Vec<String> {
    let brokers = route.broker_datas.iter().filter(|it| !it.broker_addrs.contains_key(&0));
    brokers.map(|it| it.broker_name.clone()).collect()
}

/// The drained ones among `brokers`, judged by the route of the topic that has each broker's name. Brokers without a
/// master may only seem drained, and are added to `masterless`.
async fn drained(
    cluster: &Cluster,
    brokers: impl Iterator<Item = &String>,
    masterless: &mut BTreeSet<String>,
) -> BTreeSet<String> {
    let mut drained = BTreeSet::new();
    for broker in brokers {
        let route = cluster.admin.route(broker).await.unwrap_or_default();
        masterless.extend(without_master(&route));
        let queues = route.queue_datas;
        if queues.iter().any(|it| it.broker_name == *broker && !is_writable(it.perm)) {
            drained.insert(broker.clone());
        }
    }
    drained
}

/// Whether the topic also exists outside the selected cluster. Key queues with only this cluster's brokers would then
/// keep all keys away from the other's.
async fn is_in_other_clusters(cluster: &Cluster, topic: &str, own: &TopicRouteData) -> bool {
    cluster.is_narrowed()
        && whole_route(cluster, topic).await.is_some_and(|whole| whole.broker_datas.len() > own.broker_datas.len())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::body::QueueData;

    fn lists(list: Option<&str>, routed: &str, desired: &str, spreads: bool, drained: &str) -> [String; 2] {
        let queues = key_queues::parse(routed).into_iter();
        let queue_datas = queues.map(|(broker_name, write_queue_nums)| QueueData {
            broker_name,
            write_queue_nums,
            perm: 6,
            ..QueueData::default()
        });
        let route = TopicRouteData {
            queue_datas: queue_datas.collect(),
            order_topic_conf: list.map(str::to_owned),
            ..Default::default()
        };
        let desired = DesiredTopic {
            was_ordered: !routed.is_empty(),
            queues: key_queues::parse(desired),
            ..DesiredTopic::default()
        };
        <[_; 2]>::from(desired.lists(&route, spreads, &[drained.to_owned()].into()))
            .map(|list| key_queues::print(&list))
    }

    #[test]
    fn keys_come_to_a_further_broker_only_when_asked() {
        assert_eq!(lists(None, "a:4", "b:4", false, ""), ["a:4", "a:4"]);
        assert_eq!(lists(None, "a:4", "b:4", true, ""), ["a:4", "a:4;b:4"]);
        assert_eq!(lists(Some("a:4"), "a:4;b:4", "a:8;b:8", false, ""), ["a:4", "a:8"]);
        assert_eq!(lists(Some("a:2"), "a:4", "a:4", false, ""), ["a:2", "a:2"]);
    }

    #[test]
    fn with_the_flag_keys_use_all_brokers_that_are_not_drained() {
        assert_eq!(lists(Some("a:2"), "a:2;b:2", "c:2", true, ""), ["a:2", "a:2;b:2;c:2"]);
        assert_eq!(lists(Some("a:2;b:2"), "a:2;b:2", "a:2;b:2", true, "b"), ["a:2;b:2", "a:2"]);
    }

    #[test]
    fn a_new_topic_has_no_keys_at_a_drained_broker() {
        assert_eq!(lists(None, "", "a:4;b:4", false, "b"), ["", "a:4"]);
    }
}
