//! Runs admin operations from their command lines, for the simulator.

use std::future::Future;
use std::rc::Rc;

use anyhow::{Result, bail};
use clap::{Args, Command, FromArgMatches};
use serde::Serialize;
use serde_json::Value;

use super::brokers::{
    clean, drain, health, import, inspect, kv, list, may_stop, promote, replica_groups, retire, settings, standbys,
    stats, tier, vacate,
};
use super::cluster::{Caller, Limits, ScopeArgs, Session};
use super::definition::{self, ApplyArgs};
use super::failure::{self, Kind};
use super::messages::{self, read, search};
use super::users::Secret;
use super::{Cluster, Plan, dead_letters, groups, moving, offsets, rights, topics, transactions, users};
use crate::client::ClientOptions;
use crate::env::Env;

struct Notes<F>(F);

impl<F: Fn(&str)> Caller for Notes<F> {
    fn note(&self, text: &str) {
        (self.0)(text);
    }
}

/// One command line, and where it runs.
struct Line<'a> {
    env: Env,
    nameservers: String,
    options: ClientOptions,
    words: &'a [&'a str],
    caller: Rc<dyn Caller>,
}

#[derive(Args)]
struct ApplyText {
    /// The definition itself, in place of its file
    text: String,
    #[command(flatten)]
    args: ApplyArgs,
}

#[derive(Args)]
struct WithSecret<A: Args> {
    #[command(flatten)]
    args: A,
    /// The secret itself, in place of its file
    secret: String,
}

#[derive(Args)]
struct Rotation {
    #[command(flatten)]
    user: users::OneUser,
    /// The new secret itself, in place of its file
    secret: Option<String>,
    #[arg(long)]
    finish: bool,
}

/// Runs a command such as `topic create` with these arguments, without a confirmation prompt, and returns its result as
/// JSON. `note` receives its warnings, hints and other notes.
///
/// # Errors
/// If the command fails.
pub async fn run(
    env: Env,
    (nameservers, options): (String, ClientOptions),
    (command, words): (&str, &[&str]),
    note: impl Fn(&str) + 'static,
) -> Result<Value> {
    dispatch(command, Line { env, nameservers, options, words, caller: Rc::new(Notes(note)) }).await
}

/// Whether this error makes a command exit with code 1.
pub fn is_refusal(error: &anyhow::Error) -> bool {
    matches!(failure::kind(error), Kind::Refused | Kind::NotFound)
}

async fn dispatch(command: &str, line: Line<'_>) -> Result<Value> {
    match command {
        "acl check" => line.run(rights::check::check).await,
        "acl create" => line.run(rights::create).await,
        "acl delete" => line.apply(rights::delete).await,
        "acl grant" => line.run(rights::grant).await,
        "acl list" => line.run(rights::list).await,
        "acl revoke" => line.run(rights::revoke).await,
        "broker clean" => line.apply(clean::clean).await,
        "broker drain" => line.run(drain::drain).await,
        "broker init" => line.apply(|it, args| moving::init::init(it, args, Default::default())).await,
        "broker lag" => line.run(inspect::lag).await,
        "broker producers" => line.run(inspect::producers).await,
        "broker promote" => line.apply(promote::promote).await,
        "broker remaining" => line.run(async |it, args| moving::remaining::remaining(&it, &args).await).await,
        "broker replace" => line.apply(moving::replace::replace).await,
        "broker retire" => line.apply(retire::retire).await,
        "broker undrain" => line.run(drain::undrain).await,
        "cluster apply" => {
            line.apply(async |it, ApplyText { text, args }| definition::apply_text(it, "the text", &text, args).await)
                .await
        }
        "cluster changes" => line.run(super::changes::list).await,
        "cluster config" => line.run(settings::show).await,
        "cluster config set" => line.run(settings::set::set).await,
        "cluster export" => line.run(definition::export::export).await,
        "cluster groups" => line.run(replica_groups::list).await,
        "cluster health" => line.run(async |it, args| Ok(health::check(&it, &args).await)).await,
        "cluster import" => {
            line.apply(async |it, args: import::ImportArgs| import::import(it.clone(), args.read(&it)?).await).await
        }
        "cluster kv delete" => line.apply(kv::delete).await,
        "cluster kv put" => line.run(kv::put).await,
        "cluster list" => line.run(list::list).await,
        "cluster may-stop" => line.run(may_stop::may_stop).await,
        "cluster stats" => line.run(stats::stats).await,
        "cluster vacate" => line.run(vacate::vacate).await,
        "dlq discard" => line.apply(dead_letters::discard::discard).await,
        "dlq list" => line.run(dead_letters::list).await,
        "dlq redrive" => line.run(redrive).await,
        "dlq show" => line.run(dead_letters::show).await,
        "group clone" => line.apply(groups::reset::clone).await,
        "group create" => line.run(groups::change::create).await,
        "group delete" => line.apply(groups::remove::delete).await,
        "group explain" => line.run(groups::explain::explain).await,
        "group forget" => line.apply(groups::remove::forget).await,
        "group lag" => line.run(async |it, args| Ok(groups::lag::lag(it, args).await?.queues)).await,
        "group list" => line.run(groups::list).await,
        "group missed" => line.run(missed).await,
        "group mode" => line.run(groups::mode::mode).await,
        "group pause" => line.run(groups::limit::pause).await,
        "group resume" => line.run(groups::limit::resume).await,
        "group reset" => line.apply(groups::reset::reset).await,
        "group show" => line.run(groups::show).await,
        "group skip" => line.apply(groups::skip::skip).await,
        "group update" => line.run(groups::change::update).await,
        "message explain" => line.run(messages::explain::explain).await,
        "message waiting" => line.run(messages::waiting::list).await,
        "message find" => line.run(async |it, args| messages::find(it, args).await?.complete()).await,
        "message search" => line.run(search::search).await,
        "offset search" => line.run(offsets::search).await,
        "standby forget" => line.apply(standbys::forget).await,
        "standby list" => line.run(standbys::list).await,
        "standby wait" => line.run(standbys::wait).await,
        "tail" => line.run(tail).await,
        "tier check" => line.run(async |it, args| tier::check(it, args).await?.complete()).await,
        "tier flush" => line.run(tier::flush).await,
        "tier status" => line.run(tier::status).await,
        "topic brokers" => line.run(topics::brokers).await,
        "topic create" => line.run(topics::change::create).await,
        "topic delete" => line.apply(topics::delete::delete).await,
        "topic list" => line.run(topics::list).await,
        "topic lite" => line.run(topics::lite::show).await,
        "topic order" => line.run(topics::order::order).await,
        "topic show" => line.run(topics::show).await,
        "topic stats" => line.run(topics::stats).await,
        "topic update" => line.run(topics::change::update).await,
        "txn commit" => line.apply(transactions::commit).await,
        "txn list" => line.run(transactions::list).await,
        "txn rollback" => line.apply(transactions::rollback).await,
        "user create" => {
            line.run(async |it, WithSecret { args, secret }| users::create(&it, args, Secret::Given(secret)).await)
                .await
        }
        "user delete" => line.apply(users::delete).await,
        "user list" => line.run(users::list).await,
        "user rotate" => line.run(rotate).await,
        "user top" => line.run(super::usage::top).await,
        "user update" => {
            line.run(async |it, WithSecret { args, secret }| {
                users::update(&it, args, Some(Secret::Given(secret))).await
            })
            .await
        }
        _ => bail!("the simulator has no command `{command}`"),
    }
}

async fn tail(cluster: Cluster, args: read::ReadMessages) -> Result<Vec<messages::records::Message>> {
    let mut all = Vec::new();
    let take = |message| {
        all.push(message);
        Ok(())
    };
    read::each(&cluster, &args, take).await?;
    Ok(all)
}

async fn rotate(cluster: Cluster, Rotation { user, secret, finish }: Rotation) -> Result<()> {
    let secret = if finish { None } else { secret.map(Secret::Given) };
    users::rotate(&cluster, user, secret).await
}

async fn redrive(cluster: Cluster, args: dead_letters::redrive::RedriveArgs) -> Result<()> {
    let done = dead_letters::redrive::redrive(cluster, args).await?.apply.await?;
    done.map_or(Ok(()), |done| done.outcome)
}

async fn missed(cluster: Cluster, args: groups::missed::MissedArgs) -> Result<Value> {
    use groups::missed::{dismiss, list, redeliver::redeliver};
    Ok(if args.redeliver {
        serde_json::to_value(redeliver(cluster, args.of).await?.apply.await?.complete()?)?
    } else if args.dismiss {
        serde_json::to_value(dismiss(cluster, args.of).await?.apply.await?.complete()?)?
    } else {
        serde_json::to_value(list(cluster, args.of).await?)?
    })
}

impl Line<'_> {
    async fn run<A: Args, R: Serialize, F: Future<Output = Result<R>>>(
        self,
        operation: impl FnOnce(Cluster, A) -> F,
    ) -> Result<Value> {
        let (cluster, matches) = self.open(A::augment_args(Command::new("metaq")))?;
        let args = A::from_arg_matches(&matches)?;
        let outcome = Box::pin(operation(cluster.clone(), args)).await.inspect(|_| cluster.finish());
        cluster.client.close().await;
        Ok(serde_json::to_value(outcome?)?)
    }

    async fn apply<A: Args, C, D: Serialize, F: Future<Output = Result<Plan<C, D>>>>(
        self,
        operation: impl FnOnce(Cluster, A) -> F,
    ) -> Result<Value> {
        self.run(async |cluster, args| operation(cluster, args).await?.apply.await).await
    }

    fn open(self, command: Command) -> Result<(Cluster, clap::ArgMatches)> {
        let Line { env, nameservers, options, words, caller } = self;
        let matches = ScopeArgs::augment_args(command).no_binary_name(true).try_get_matches_from(words)?;
        let scope = ScopeArgs::from_arg_matches(&matches)?;
        let hint_flags = String::new();
        let limits = Limits { plan_rows: 0, ..Limits::NONE };
        let session = Session { nameservers, options, scope, awaits_brokers: false, hint_flags, limits, caller };
        Ok((session.open(env)?, matches))
    }
}
