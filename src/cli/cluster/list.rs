//! `metaq cluster list`: the registered brokers, and the members of groups with failover that are absent.

use std::process::ExitCode;

use anyhow::Result;

use super::seats::{find_cut_off, Seat, Unlisted};
use super::{none_registered, survey, Broker, BrokersArgs, Survey};
use crate::cli::connect::Cluster;
use crate::cli::console::tell;
use crate::cli::show::{Cell, Listing};

/// `metaq cluster list`
pub async fn list(cluster: Cluster, args: BrokersArgs) -> Result<ExitCode> {
    let Survey { all, mut unlisted, controllers } = survey(&cluster).await?;
    find_cut_off(&cluster, &all, &mut unlisted).await;
    let has_seats = !unlisted.is_empty() || all.iter().any(|broker| broker.seat.is_some());
    let if_seats = |title| if has_seats { title } else { "" };
    let columns = [
        ("cluster", "CLUSTER"),
        ("broker", "BROKER"),
        ("id", "ID"),
        ("role", "ROLE"),
        ("memberId", if_seats("MEMBER")),
        ("epoch", if_seats("EPOCH")),
        ("inSet", ""),
        ("doubted", ""),
        ("awaited", ""),
        ("address", "ADDRESS"),
        ("inSync", "IN SYNC"),
        ("slavesInSync", ""),
        ("slaves", ""),
        ("isInSync", ""),
        ("lagBytes", ""),
        ("lagMillis", ""),
        ("lag", "LAG"),
        ("version", "VERSION"),
        ("inPerSecond", "IN/S"),
        ("outPerSecond", "OUT/S"),
        ("state", "STATE"),
    ];
    let groups = controllers.map(|controllers| controllers.overview.groups).unwrap_or_default();
    let awaited = |name: &str| Cell::maybe(groups.get(name).and_then(|report| report.awaited.as_deref()));
    let registered = all.iter().map(|broker| (&broker.name, registered_row(broker, &all, awaited(&broker.name))));
    let mut rows: Vec<_> =
        registered.chain(unlisted.iter().map(|it| (&it.name, unlisted_row(it, awaited(&it.name))))).collect();
    rows.sort_by_key(|(name, _)| *name);
    let mut listing = Listing::new(&columns, "no broker is registered");
    rows.into_iter().for_each(|(_, row)| listing.push(row));
    cluster.screen.list(&listing, &args.list)?;
    if args.list.json.json {
        return Ok(ExitCode::SUCCESS);
    }
    for (name, awaited) in groups.iter().filter_map(|(name, report)| Some((name, report.awaited.as_ref()?))) {
        tell!("note: {name} waits for {awaited}");
    }
    if listing.rows.is_empty() {
        none_registered(&cluster);
    }
    Ok(ExitCode::SUCCESS)
}

fn registered_row(broker: &Broker, all: &[Broker], awaited: Cell) -> Vec<Cell> {
    let rate = |key: &str| broker.number(key).map_or(Cell::None, Cell::Rate);
    let [in_sync, bytes, millis, lag] = broker.replicated(all);
    let role = if broker.id == 0 { "master" } else { "slave" };
    let mut row =
        vec![Cell::text(&broker.cluster), Cell::text(&broker.name), Cell::Number(broker.id), Cell::text(role)];
    row.extend(Seat::cells(broker.seat.as_ref()));
    row.extend([awaited, Cell::text(&broker.address), in_sync]);
    row.extend(broker.in_sync_values(all));
    row.extend([
        bytes,
        millis,
        lag,
        Cell::maybe(broker.text("brokerVersionDesc")),
        rate("putTps"),
        rate("getTransferredTps"),
    ]);
    row.push(Cell::text(if broker.state.is_ok() { "up" } else { broker.silence() }));
    row
}

/// It has neither an id nor a role in the routes, and no figures.
fn unlisted_row(broker: &Unlisted, awaited: Cell) -> Vec<Cell> {
    let seat = broker.seat.as_ref();
    let mut row = vec![Cell::maybe(broker.cluster.as_deref()), Cell::text(&broker.name), Cell::None, Cell::None];
    row.extend(Seat::cells(seat));
    row.extend([awaited, Cell::text(&broker.address), Cell::text(seat.map_or("no", Seat::in_sync))]);
    row.extend([Cell::None, Cell::None, Cell::Flag(false)]);
    row.extend(std::iter::repeat_n(Cell::None, 6));
    row.push(Cell::text(match broker {
        Unlisted { is_joining: true, .. } => "joining",
        Unlisted { is_cut_off: true, .. } => "cut off",
        _ => "down",
    }));
    row
}
