//! Creates and updates topics.

use std::time::Duration;

use anyhow::Result;
use clap::{Args, ValueEnum};
use serde::{Deserialize, Serialize};

use super::keys::{DesiredTopic, KeyPlan, OrderedArgs, at_all_brokers};
use super::order::{configs_at, is_ordered_anywhere};
use super::present::{self, Configs};
use super::removal::Removal;
use super::retention::warn_if_without_effect;
use super::shrink::{Backlog, warn_of_hidden_messages, warn_of_unread_queues};
use super::unfinished::refuse_existing;
use crate::admin::brokers::tier_orders::{on_reserve_time_set, reserve_hours};
use crate::admin::definition::checks::{refusal, stored_value};
use crate::admin::moving::pause;
use crate::admin::text::{count, flag, option, words};
use crate::admin::unfinished::{Note, Progress};
use crate::admin::{Cluster, Failure, note};
use crate::broker::attributes::SETTABLE_TOPIC_ATTRIBUTES;
use crate::broker::lite::{EXPIRATION, is_lite_parent};
use crate::broker::topics::QUEUES_MAX;
use crate::maps::CollectMap;
use crate::proto::body::topic::ATTRIBUTE_MESSAGE_TYPE;
use crate::proto::body::{BrokerData, QueueData, TopicConfig, permission};
use crate::proto::marks::{Edit, KeptFields, Row};
use crate::proto::{key_pause, key_queues};

/// How long to wait for the NameServers' routes to show a change.
const ROUTE_LIMIT: Duration = Duration::from_secs(10);

#[derive(Debug, Args)]
pub struct CreateTopic {
    /// Name: letters, digits, `_`, `-`, `%` and `|`
    pub topic: String,
    /// Queues per broker (partitions, in Kafka). Each queue is read by one consumer of a group at a time
    #[arg(short = 'q', long, default_value_t = 8, value_parser = queue_count())]
    pub queues: i32,
    /// Read queues per broker (readQueueNums), if different from the write queues
    #[arg(long, value_name = "N", value_parser = queue_count())]
    pub read_queues: Option<i32>,
    /// Permission (perm)
    #[arg(long, default_value = "rw")]
    pub perm: Permission,
    /// Ordered topic: give it key queues, which favours order over availability (see `metaq topic order`)
    #[arg(short = 'o', long)]
    pub order: bool,
    /// Kind of messages (the attribute `message.type`); without one, a topic takes `normal`, `delay` and `transaction`
    #[arg(long = "type", value_name = "TYPE", ignore_case = true)]
    pub message_type: Option<MessageType>,
    /// Topic attribute; repeatable. For example, `deduplication.window=600000` drops duplicate sends for ten minutes
    #[arg(short = 'a', long = "attribute", value_name = "KEY=VALUE", value_delimiter = ',', value_parser = attribute)]
    pub attributes: Vec<(String, String)>,
    /// Overwrite an existing topic's settings, even if removed queues hold unconsumed messages
    #[arg(long)]
    pub replace: bool,
}

#[derive(Debug, Args)]
pub struct UpdateTopic {
    /// Topic name
    pub topic: String,
    /// Queues per broker. Removed queues that hold unconsumed messages become read-only; repeat the command once they
    /// are drained
    #[arg(short = 'q', long, value_parser = queue_count())]
    pub queues: Option<i32>,
    /// Read queues per broker (readQueueNums), if different from the write queues
    #[arg(long, value_name = "N", value_parser = queue_count())]
    pub read_queues: Option<i32>,
    /// Remove queues even if they hold unconsumed messages
    #[arg(long)]
    pub force: bool,
    /// Permission (perm)
    #[arg(long)]
    pub perm: Option<Permission>,
    /// Kind of messages (the attribute `message.type`)
    #[arg(long = "type", value_name = "TYPE", ignore_case = true)]
    pub message_type: Option<MessageType>,
    /// Add or change a topic attribute; repeatable
    #[arg(short = 'a', long = "attribute", value_name = "KEY=VALUE", value_delimiter = ',', value_parser = attribute)]
    pub attributes: Vec<(String, String)>,
    /// Let a shorter `reserve.time` take effect in the bucket now, and not after a day
    #[arg(long)]
    pub expire_now: bool,
    #[command(flatten)]
    pub keys: OrderedArgs,
}

impl UpdateTopic {
    /// The note for an interrupted change of queue counts. `cluster health` needs it because it tolerates different
    /// counts at different brokers; it detects other half-made changes by itself.
    fn note(&self, keys: &KeyPlan, brokers: usize) -> Option<Note> {
        self.queues.or(self.read_queues)?;
        let pauses = !keys.paused().is_empty();
        let options = [
            option("queues", &self.queues),
            option("read-queues", &self.read_queues),
            flag("force", self.force),
            option("ordered", &pauses.then_some("pause")),
        ];
        let line = words!("topic update {}", self.topic) + &options.concat();
        // A pause has its own record.
        Some(Note { subject: format!("queues:{}", self.topic), line, steps: if pauses { 1 } else { brokers } })
    }

    fn kept_fields(&self) -> KeptFields {
        KeptFields {
            read_queues: self.read_queues.or(self.queues).is_none(),
            write_queues: self.queues.is_none(),
            // A pause changes the permission too.
            permission: self.perm.is_none() && self.keys.ordered.is_none(),
        }
    }
}

/// What clients may do with a topic.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Permission {
    /// Read and write
    #[value(alias = "6")]
    #[default]
    Rw,
    /// Read only
    #[value(alias = "4")]
    R,
    /// Write only
    #[value(alias = "2")]
    W,
    /// No access
    #[value(alias = "0")]
    None,
}

/// The kind of messages that a topic is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum MessageType {
    /// Plain messages
    Normal,
    /// Messages that are ordered by a message group
    Fifo,
    /// Delayed messages
    Delay,
    /// Transactional messages
    Transaction,
    /// Messages with a priority; each queue holds one priority
    Priority,
    /// Messages of lite topics: many small ordered queues, each with a name
    Lite,
    /// Plain, delayed and transactional messages, and with key queues ordered ones
    Mixed,
}

impl MessageType {
    fn attribute(self) -> (String, String) {
        ("message.type".to_owned(), format!("{self:?}").to_uppercase())
    }
}

/// Parses a number of queues, within the range that a broker accepts.
fn queue_count() -> clap::builder::RangedI64ValueParser<i32> {
    clap::value_parser!(i32).range(1..=i64::from(QUEUES_MAX))
}

fn attribute(text: &str) -> Result<(String, String), String> {
    let pair = text.strip_prefix('+').unwrap_or(text).split_once('=').ok_or("expected KEY=VALUE")?;
    Ok((pair.0.to_owned(), stored_value(pair.0, pair.1)))
}

impl Permission {
    pub fn of(bits: i32) -> Permission {
        let all = [Permission::Rw, Permission::R, Permission::W];
        all.into_iter().find(|it| bits & it.bits() == it.bits()).unwrap_or(Permission::None)
    }

    /// Returns `bits` with its read and write bits replaced by this permission.
    pub fn applied_to(self, bits: i32) -> i32 {
        bits & !Permission::Rw.bits() | self.bits()
    }

    fn bits(self) -> i32 {
        match self {
            Permission::Rw => permission::READ | permission::WRITE,
            Permission::R => permission::READ,
            Permission::W => permission::WRITE,
            Permission::None => 0,
        }
    }
}

pub async fn create(cluster: Cluster, args: CreateTopic) -> Result<()> {
    let mut config = TopicConfig::new(&args.topic, args.queues, args.perm.bits());
    config.read_queue_nums = args.read_queues.unwrap_or(args.queues);
    config.order = args.order;
    config.attributes.extend(args.attributes);
    config.attributes.extend(args.message_type.map(MessageType::attribute));
    check_expiration(&config)?;
    warn_of_unread_queues(&cluster, "each broker", &config);
    let ordered = if args.replace { OrderedArgs::default() } else { refuse_existing(&cluster, &config).await? };
    let keys =
        KeyPlan::of(&cluster, [(args.topic.clone(), desired_by_create(&cluster, &config).await?)].into(), &ordered)
            .await?;
    warn_of_removed_queues(&cluster, &config).await;
    let edits = vec![(Row::Topic(args.topic.clone()), if args.replace { Edit::Replace } else { Edit::Add })];
    let put =
        async |_: &BrokerData, master: &str| Ok(cluster.admin.put_topic_on(master, &config).await.map(|()| true)?);
    let brokers = keys.carry_out(&cluster, async || cluster.change_every_group(edits, put).await).await?;
    wait_for_routes(&cluster, &config, &Vec::from_iter(brokers)).await;
    note!(
        cluster,
        "created topic {}{} with {} on each broker",
        args.topic,
        cluster.place(),
        count(args.queues.into(), "queue")
    );
    warn_if_without_effect(&cluster, &args.topic, reserve_hours(&config)).await;
    let name = if is_lite_parent(&config) { " --lite NAME" } else { "" };
    cluster.hint("send to it with", &(words!("send {} 'a first message'", args.topic) + name));
    Ok(())
}

/// Refuses an expiration that a broker would refuse without saying the range, or that would have no effect.
fn check_expiration(config: &TopicConfig) -> Result<(), Failure> {
    let Some(minutes) = config.attributes.get(EXPIRATION) else { return Ok(()) };
    let why = refusal(&SETTABLE_TOPIC_ATTRIBUTES, None, EXPIRATION, minutes)
        .or_else(|| (!is_lite_parent(config)).then(|| "it needs `--type lite`".to_owned()));
    why.map_or(Ok(()), |why| Err(Failure::usage(format!("{EXPIRATION}: {why}"))))
}

/// The desired key queues for `topic create`. An existing topic keeps the attributes that the command does not name,
/// including its type.
async fn desired_by_create(cluster: &Cluster, config: &TopicConfig) -> Result<DesiredTopic> {
    let was_ordered = at_all_brokers(cluster, async |all| is_ordered_anywhere(all, &config.topic_name).await).await?;
    let names_type = config.attributes.contains_key(ATTRIBUTE_MESSAGE_TYPE);
    let mut desired = DesiredTopic {
        was_ordered,
        is_ordered: was_ordered && !names_type,
        stores_at_nameservers: config.order,
        ..DesiredTopic::default()
    };
    for (name, listed) in &cluster.admin.known_groups().await?.roster {
        // Include a group that is electing its master, since the plan of an ordered topic waits for the election.
        if listed.routed_master().is_some() || listed.managed.is_some() && listed.routed.is_some() {
            desired.add(name, None, config);
        }
    }
    Ok(desired)
}

/// Warns of unconsumed messages in the queues that `--replace` removes, as far as this user may see them.
async fn warn_of_removed_queues(cluster: &Cluster, config: &TopicConfig) {
    let topic = &config.topic_name;
    let mut abandoned = Backlog::default();
    let now = cluster.admin.route(topic).await.map(|route| route.queue_datas).unwrap_or_default();
    for larger in now.iter().filter(|now| now.read_queue_nums > config.read_queue_nums) {
        let removed = config.read_queue_nums..larger.read_queue_nums;
        abandoned.extend(Backlog::of(cluster, topic, &larger.broker_name, removed).await.unwrap_or_default());
        warn_of_hidden_messages(cluster, &larger.broker_name, larger.read_queue_nums, config).await;
    }
    if !abandoned.is_empty() {
        note!(cluster, "warning: the removed queues were not drained: {abandoned}");
    }
}

/// An update that has been checked, and has changed nothing yet.
pub(super) struct Update {
    pub before: Configs,
    /// The topic at the same brokers after the update.
    pub configs: Configs,
    /// The backlog for which removed queues stay readable.
    kept: Backlog,
    pub keys: KeyPlan,
}

pub async fn update(cluster: Cluster, args: UpdateTopic) -> Result<()> {
    let update = prepare(&cluster, &args).await?;
    carry_out(cluster, args, update).await
}

/// Checks an update. Returns `None` for the cancellation of a pause, which has checks of its own.
pub(super) async fn prepare(cluster: &Cluster, args: &UpdateTopic) -> Result<Option<Update>> {
    let nothing = args.queues.is_none() && args.read_queues.is_none() && args.perm.is_none();
    if nothing && args.attributes.is_empty() && args.message_type.is_none() && args.keys.ordered.is_none() {
        return Err(Failure::usage("no change was requested")
            .hint("pass an option such as `--queues N` or `--perm rw`")
            .into());
    }
    let before = present::configs(cluster, args).await?;
    if args.keys.cancels() {
        return Ok(None);
    }
    let mut configs = before.clone();
    if args.keys.ordered.is_some() {
        pause::assume_finished(cluster, &mut configs);
    } else if args.perm.is_some() && before.iter().any(|(_, it)| it.attributes.contains_key(key_pause::ATTRIBUTE)) {
        return Err(pause::refusal(cluster, &args.topic).into());
    }
    let kept = set_queues(cluster, args, &mut configs).await?;
    let mut desired =
        DesiredTopic { is_named: args.queues.is_some() || args.keys.ordered.is_some(), ..DesiredTopic::default() };
    for ((broker, config), (_, old)) in configs.iter_mut().zip(&before) {
        config.perm = args.perm.map_or(config.perm, |perm| perm.applied_to(config.perm));
        config.attributes.remove(key_queues::ATTRIBUTE);
        config.attributes.remove(key_pause::ATTRIBUTE);
        config.attributes.extend(args.attributes.iter().cloned());
        config.attributes.extend(args.message_type.map(MessageType::attribute));
        if args.attributes.iter().any(|(key, _)| key == EXPIRATION) {
            check_expiration(config)?;
        }
        desired.add(broker, Some(old), config);
    }
    if args.expire_now && configs.iter().any(|(_, config)| reserve_hours(config).is_none()) {
        let failure = Failure::usage("--expire-now needs a `reserve.time` above 0");
        return Err(failure
            .hint(format!("after the update, use {}", cluster.command(&words!("tier shorten {}", args.topic))))
            .into());
    }
    let concerns_keys = args.queues.is_some() || args.message_type.is_some() || args.keys.ordered.is_some();
    let desired = concerns_keys.then(|| (args.topic.clone(), desired)).collect_map();
    let keys = KeyPlan::of(cluster, desired, &args.keys).await?;
    keys.keep_closed(configs.iter_mut().map(|(_, config)| config));
    for ((broker, config), (_, old)) in configs.iter().zip(&before) {
        warn_of_hidden_messages(cluster, broker, old.read_queue_nums, config).await;
    }
    Ok(Some(Update { before, configs, kept, keys }))
}

pub(super) async fn carry_out(cluster: Cluster, args: UpdateTopic, update: Option<Update>) -> Result<()> {
    let Some(Update { before, configs, kept, keys }) = update else {
        return pause::cancel::plan(&cluster, &[&args.topic], &args.keys).await?.apply.await.map(drop);
    };
    let put = async |broker: &BrokerData, master: &str| {
        let Some((name, config)) = configs.iter().find(|(name, _)| *name == broker.broker_name) else {
            // This broker was not read for the plan: it has returned since, or has just caught up.
            let has_topic = !configs_at(&cluster, broker, &[&args.topic]).await?.is_empty();
            anyhow::ensure!(
                !has_topic,
                Failure::unreachable(format!("{} was not reachable at first", broker.broker_name))
            );
            return Ok(false);
        };
        let mut config = config.clone();
        let old = before.iter().find(|(broker_name, _)| broker_name == name && !args.force);
        let removal =
            Removal::check(&cluster, name, [&mut config], |_| old.map(|(_, old)| old.read_queue_nums)).await?;
        cluster.admin.put_topic_on(master, &config).await?;
        wait_for_routes(&cluster, &config, std::slice::from_ref(name)).await;
        removal.confirm(&cluster).await?;
        Ok(true)
    };
    let edits = vec![(Row::Topic(args.topic.clone()), Edit::Update)];
    let put_all = async |progress: &Progress| {
        let put = async |broker: &BrokerData, master: &str| {
            let has_topic = put(broker, master).await?;
            if has_topic {
                progress.step_done();
            }
            Ok(has_topic)
        };
        cluster.change_every_group_keeping(edits, args.kept_fields(), put).await
    };
    let change = async || match args.note(&keys, configs.len()) {
        Some(note) => cluster.with_note(note, put_all).await,
        None => put_all(&Progress::default()).await,
    };
    let changed = keys.carry_out(&cluster, change).await?.len() as i64;
    note!(cluster, "updated topic {} on {}", args.topic, count(changed, "broker"));
    if before.iter().zip(&configs).any(|((_, old), (_, new))| is_lite_parent(old) && !is_lite_parent(new)) {
        note!(cluster, "warning: the lite groups of {} get no messages until its type is lite again", args.topic);
    }
    let hours = configs.first().and_then(|(_, config)| reserve_hours(config));
    let hours_before = before.iter().map(|(broker, old)| (broker.as_str(), reserve_hours(old))).collect_map();
    if args.expire_now || hours_before.values().any(|old| *old != hours) {
        on_reserve_time_set(&cluster, &args.topic, hours, &hours_before, args.expire_now).await?;
    }
    if args.attributes.iter().any(|(key, _)| key == "reserve.time") {
        warn_if_without_effect(&cluster, &args.topic, hours).await;
    }
    if !kept.is_empty() {
        note!(cluster, "note: the removed queues stay readable until they are drained: {kept}");
        let again =
            args.queues.map_or_else(String::new, |queues| words!("topic update {} --queues {}", args.topic, queues));
        cluster.hint("once they are drained, remove them with", &again);
        cluster.hint("to give up their messages, run", &format!("{again} --force"));
    }
    Ok(())
}

/// Sets the queue counts in `configs`. Removed queues that have a backlog stay readable, and that backlog is returned.
async fn set_queues(cluster: &Cluster, args: &UpdateTopic, configs: &mut [(String, TopicConfig)]) -> Result<Backlog> {
    let mut kept = Backlog::default();
    for (broker, config) in configs {
        let readable = config.read_queue_nums;
        config.write_queue_nums = args.queues.unwrap_or(config.write_queue_nums);
        config.read_queue_nums = args.read_queues.or(args.queues).unwrap_or(readable);
        if args.force {
            continue;
        }
        let backlog = Backlog::keep(cluster, broker, readable, config).await?;
        if !backlog.is_empty() && args.read_queues.is_some() {
            crate::sometimes!("the removal of queues with a backlog was refused");
            return Err(backlog.refusal().into());
        }
        warn_of_unread_queues(cluster, broker, config);
        kept.extend(backlog);
    }
    Ok(kept)
}

/// Waits until the routes show the created or changed topic at these brokers.
async fn wait_for_routes(cluster: &Cluster, config: &TopicConfig, brokers: &[String]) {
    let seen = cluster.until(ROUTE_LIMIT, async || {
        let Ok(route) = cluster.admin.route(&config.topic_name).await else { return false };
        let of_brokers = route.queue_datas.iter().filter(|data| brokers.contains(&data.broker_name));
        let same = |data: &QueueData| {
            (data.read_queue_nums, data.write_queue_nums) == (config.read_queue_nums, config.write_queue_nums)
                && data.perm == config.perm
        };
        of_brokers.filter(|data| same(data)).count() >= brokers.len()
    });
    if !seen.await {
        note!(cluster, "warning: the brokers applied the change, but the NameServers' routes do not show it yet");
    }
}
