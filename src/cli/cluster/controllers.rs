//! `metaq cluster controllers`: the NameServers that elect masters.

use std::process::ExitCode;

use anyhow::Result;
use clap::Args;

use crate::cli::connect::{Cluster, ClusterArgs};
use crate::cli::console::tell;
use crate::cli::fail::Failure;
use crate::cli::show::{confirmed, Cell, ConfirmArgs, ListArgs, Listing, Plan};
use crate::client::Controllers;
use crate::config::controller::check_peer;
use crate::proto::controller::{ControllerChange, ControllerReport};

/// List the controllers of automatic failover, or add or remove one
///
/// A controller runs in each NameServer that has --peers. Start a new one, with the whole new list as its --peers, before
/// you add it.
#[derive(Debug, Args)]
pub struct ControllersArgs {
    /// Add the controller of the NameServer at this address
    #[arg(long, value_name = "HOST:PORT", value_parser = address, conflicts_with = "remove")]
    add: Option<String>,
    /// Remove the controller at this address
    #[arg(long, value_name = "HOST:PORT", value_parser = address)]
    remove: Option<String>,
    #[command(flatten)]
    pub cluster: ClusterArgs,
    #[command(flatten)]
    confirm: ConfirmArgs,
    #[command(flatten)]
    list: ListArgs,
}

fn address(text: &str) -> Result<String, String> {
    check_peer(text).map(|()| text.to_owned())
}

/// `metaq cluster controllers`
pub async fn controllers(cluster: Cluster, args: ControllersArgs) -> Result<ExitCode> {
    let mut found = cluster.admin.controllers().await?;
    if let Some(address) = args.add.as_ref().or(args.remove.as_ref()) {
        if !change(&cluster, &found.ok_or_else(no_controller)?, address, &args).await? {
            return Ok(ExitCode::SUCCESS);
        }
        found = cluster.admin.controllers().await?;
    }
    let columns = [("address", "ADDRESS"), ("role", "ROLE"), ("id", "ID"), ("state", "STATE")];
    let mut listing = Listing::new(&columns, "no NameServer runs a controller");
    if let Some(all) = &found {
        for controller in &all.overview.controllers {
            let id = if controller.id == 0 { Cell::None } else { Cell::Number(controller.id as i64) };
            let state = all.reaches(controller).map_or("unknown", |reached| if reached { "up" } else { "down" });
            listing.push(vec![
                Cell::text(&controller.address),
                Cell::text(role(all, controller)),
                id,
                Cell::text(state),
            ]);
        }
    }
    cluster.screen.list(&listing, &args.list)?;
    let trouble = |all: Controllers| if all.have_majority() { all.overview.trouble } else { Some(no_majority(&all)) };
    if let Some(trouble) = found.and_then(trouble) {
        tell!("warning: {trouble}");
    }
    Ok(ExitCode::SUCCESS)
}

/// Returns whether anything was changed.
async fn change(cluster: &Cluster, all: &Controllers, address: &str, args: &ControllersArgs) -> Result<bool> {
    let (leader, adds) = (leader(cluster, all)?, args.add.is_some());
    if !adds && all.overview.controllers.iter().all(|controller| controller.address != address) {
        let failure = Failure::refused(format!("there is no controller at {address}"));
        return Err(failure.hint(format!("list them with {}", cluster.command("cluster controllers"))).into());
    }
    let voters = all.voters().filter(|voter| voter.address != address).count() + usize::from(adds);
    let (verb, done) = if adds { ("add", "added") } else { ("remove", "removed") };
    let mut changes = Listing::new(&[("change", "CHANGE"), ("address", "ADDRESS"), ("voters", "VOTERS THEN")], "");
    changes.push(vec![Cell::text(verb), Cell::text(address), Cell::Number(voters as i64)]);
    let what = format!("{verb} the controller at {address}; elections then need {} of {voters}", voters / 2 + 1);
    if !confirmed(&cluster.screen, &Plan { what, changes }, args.confirm, &args.list)? {
        return Ok(false);
    }
    let change = if adds { ControllerChange::Add } else { ControllerChange::Remove };
    cluster.admin.change_controllers(leader, &change(address.to_owned())).await?;
    tell!("{done} the controller at {address}");
    tell!("note: restart the other nodes with the new list, one at a time, and give it to the clients");
    Ok(true)
}

pub(super) fn role(all: &Controllers, controller: &ControllerReport) -> &'static str {
    match controller.votes {
        _ if all.is_leader(controller) => "leader",
        true => "voter",
        false if controller.id == 0 => "peer",
        false => "learner",
    }
}

/// Why nothing can be elected, and what helps.
pub(super) fn no_majority(all: &Controllers) -> String {
    let listed: Vec<&str> = all.overview.controllers.iter().map(|controller| controller.address.as_str()).collect();
    let why = match (&all.overview.trouble, all.voters().count()) {
        (Some(trouble), _) => format!("{} reports: {trouble}", all.asked),
        (None, 0) => format!("the first start needs all of {}", listed.join(", ")),
        (None, voters) => format!("{} of {} have to run", voters / 2 + 1, listed.join(", ")),
    };
    format!("no controller leads a majority, so no master can be elected; {why}")
}

pub(super) fn no_controller() -> Failure {
    Failure::refused("no NameServer runs a controller")
        .hint("automatic failover needs NameServers that run with `--peers`")
}

/// The address that takes orders.
pub(super) fn leader<'a>(cluster: &Cluster, all: &'a Controllers) -> Result<&'a str, Failure> {
    if all.have_majority() {
        return Ok(&all.asked);
    }
    let hint =
        format!("an election takes up to 3 s; {} shows which NameServers respond", cluster.command("cluster health"));
    Err(Failure::unreachable(no_majority(all)).hint(hint))
}
