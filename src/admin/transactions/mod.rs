//! Admin operations on open transactions: list, show, commit and roll back.

mod end;
mod scan;

use std::collections::BTreeSet;

use anyhow::Result;
use clap::Args;

pub use self::end::{commit, rollback};
pub use self::scan::State;
pub(super) use self::scan::{Open, scan};
use super::messages::merge::Merge;
use super::messages::range::Range;
use super::messages::records::MessageDetails;
use super::moving::named;
use crate::admin::{Cluster, Failure, record};
use crate::env::Millis;
use crate::proto::message::properties;

#[derive(Debug, Args)]
pub struct ListTransactions {
    /// Only transactions of this producer group
    #[arg(short = 'g', long)]
    group: Option<String>,
}

#[derive(Clone, Debug, Args)]
pub struct OneTransaction {
    /// Transaction id, which is the half message's msgId
    pub id: String,
    /// Which of several transactions with this id, as `metaq txn list --json` names them
    #[arg(long)]
    variant: Option<String>,
}

record! {
    Transaction, "no unresolved transactions";
    /// `open` or `given up`.
    state: String, "STATE";
    /// The producer group.
    group: Option<String>, "GROUP";
    id: String, "ID";
    /// Tells apart transactions with the same id.
    variant: String, "";
    topic: Option<String>, "TOPIC";
    keys: Vec<String>, "";
    broker: String, "BROKER";
    /// The number of back-checks so far.
    asked: i64, "CHECKS";
    sent: Millis, "SENT";
}

impl Transaction {
    fn of(open: &Open) -> Transaction {
        let Open { message, state, .. } = open;
        Transaction {
            state: state.to_string(),
            group: message.property(properties::PRODUCER_GROUP).map(str::to_owned),
            id: message.message_id(),
            variant: open.variant(),
            topic: message.property(properties::REAL_TOPIC).map(str::to_owned),
            keys: message.keys().map(str::to_owned).collect(),
            broker: message.queue.broker_name.clone(),
            asked: message
                .property(properties::TRANSACTION_CHECK_TIMES)
                .and_then(|times| times.parse().ok())
                .unwrap_or(0),
            sent: message.born_at.into(),
        }
    }
}

pub async fn list(cluster: Cluster, args: ListTransactions) -> Result<Vec<Transaction>> {
    let group = args.group.as_deref();
    let found = scan(&cluster, |half| group.is_none() || half.property(properties::PRODUCER_GROUP) == group).await?;
    Ok(found.iter().map(Transaction::of).collect())
}

/// Finds the one transaction that the arguments name.
async fn find(cluster: &Cluster, OneTransaction { id, variant }: &OneTransaction) -> Result<Open> {
    let mut found = scan(cluster, |half| half.message_id() == *id).await?;
    found.retain(|open| variant.as_ref().is_none_or(|variant| *variant == open.variant()));
    let variants = BTreeSet::from_iter(found.iter().map(Open::variant));
    if variants.len() > 1 {
        let failure = Failure::usage(format!("{} transactions have the id `{id}`", variants.len()));
        return Err(failure.hint(format!("choose one with `--variant`: {}", named(variants))).into());
    }
    found.into_iter().next().ok_or_else(|| {
        let list = cluster.command("txn list");
        let what = format!("no transaction `{id}` is open or given up");
        Failure::not_found(what)
            .hint(format!("committed and rolled-back transactions are not listed; {list} shows the unresolved ones"))
            .into()
    })
}

/// Returns a transaction's half message and its state.
pub async fn show(cluster: Cluster, args: OneTransaction) -> Result<(MessageDetails, State)> {
    let Open { message, state, .. } = find(&cluster, &args).await?;
    let whole = Merge::all(&cluster, &message.queue.topic, vec![Range::of(&message)]).await?.next().await?;
    let whole = whole.ok_or_else(|| Failure::refused(format!("the half message of `{}` has expired", args.id)))?;
    Ok((MessageDetails::of(&cluster, whole)?, state))
}
