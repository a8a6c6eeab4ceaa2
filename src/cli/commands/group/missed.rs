//! Prints the results of `metaq group missed`.

use anyhow::Result;

use crate::admin::groups::missed::redeliver::redeliver;
use crate::admin::groups::missed::{MissedArgs, MissedRange, dismiss, list};
use crate::admin::record::{Listing, Record};
use crate::admin::{Cluster, Partial, Plan};
use crate::cli::support::show::ConfirmArgs;

pub(super) async fn run(cluster: Cluster, args: MissedArgs, confirm: ConfirmArgs) -> Result<()> {
    if args.redeliver {
        return apply(&confirm, redeliver(cluster, args.of).await?).await;
    }
    if args.dismiss {
        return apply(&confirm, dismiss(cluster, args.of).await?).await;
    }
    let may_lack_some = cluster.accepts_partial() || cluster.is_narrowed();
    let mut listing = table(list(cluster, args.of).await?);
    if may_lack_some {
        listing.empty = "no missed messages at the masters that were read";
    }
    confirm.list.print(listing)
}

async fn apply<R: Record>(confirm: &ConfirmArgs, plan: Plan<Vec<MissedRange>, Partial<R>>) -> Result<()> {
    let Some(Partial { data, outcome }) = confirm.apply(plan, table).await? else { return Ok(()) };
    if confirm.list.json.json {
        confirm.list.json.print(data, &[]);
    }
    outcome
}

fn table(ranges: Vec<MissedRange>) -> Listing {
    let has_lite_topics = ranges.iter().any(|range| range.lite_topic.is_some());
    let listing = Listing::from(ranges);
    if has_lite_topics { listing } else { listing.titled("liteTopic", "") }
}
