//! An operator stops one host after the other, each as soon as `cluster may-stop` allows it.

use std::time::Duration;

use anyhow::{Result, ensure};

use super::servers::master;
use super::testbed::{Testbed, eventually, finding_of};
use super::traffic::PLAIN;
use super::{ONE_TIME_OUT, SAFE_TO_STOP, WORKS};
use crate::checkers::Violation;
use crate::client::requests::SendMessage;
use crate::kit::hosts::GROUPS;
use crate::sometimes;
use crate::world::{NodeId, Verdict};

/// The manual's bound for health and lists while one host is silent.
const SILENT_HOST_COST: Duration = Duration::from_secs(5);

pub(super) async fn restart_all(mut testbed: Testbed) -> Verdict {
    let world = testbed.hosts.world.clone();
    let mut random = world.random("rolling");
    let mut hosts = testbed.hosts.nodes.clone();
    hosts.rotate_left(random.below(3) as usize);

    for (at, &host) in hosts.iter().enumerate() {
        let next = hosts[(at + 1) % hosts.len()];
        may_stop(&testbed, host, " --wait 60s").await.map_err(finding_of(WORKS))?;
        let is_silent = at == 1;
        if is_silent {
            world.pause(host);
            costs_one_time_out(&testbed, random.below(2_000)).await.map_err(finding_of(ONE_TIME_OUT))?;
        }
        world.kill(host);
        // The controllers may not have noticed yet.
        world.sleep(Duration::from_millis(random.below(1_500))).await;
        refuses(&testbed, next, "another host is down").await?;
        let sends = eventually(&world, async || send_to_all(&mut testbed, next).await).await;
        sends.map_err(finding_of(SAFE_TO_STOP))?;
        world.boot(host);
    }
    sometimes!("all hosts were restarted in turn");

    // The controllers are whole, and only one in-sync set needs the next host.
    testbed.await_whole(GROUPS).await.map_err(finding_of(WORKS))?;
    testbed.hosts.wanted()[1].stopped_at = Some(hosts[0]);
    world.sleep(Duration::from_secs(3)).await;
    refuses(&testbed, hosts[1], "a member of broker-1 is stopped").await?;
    may_stop(&testbed, hosts[0], " --wait 60s").await.map_err(finding_of(WORKS))
}

async fn may_stop(testbed: &Testbed, host: NodeId, flags: &str) -> Result<()> {
    testbed.run(&format!("cluster may-stop {}{flags}", testbed.hosts.world.ip(host))).await.map(drop)
}

async fn refuses(testbed: &Testbed, host: NodeId, why: &str) -> Verdict {
    match may_stop(testbed, host, "").await {
        Ok(()) => {
            Err(Violation::new(SAFE_TO_STOP, format!("{} may stop, although {why}", testbed.hosts.world.name(host))))
        }
        Err(_) => Ok(()),
    }
}

async fn costs_one_time_out(testbed: &Testbed, after_ms: u64) -> Result<()> {
    let world = &testbed.hosts.world;
    world.sleep(Duration::from_millis(after_ms)).await;
    let timed = async |line: &str| {
        let began = world.now();
        testbed.run(line).await?;
        let took = world.now() - began;
        ensure!(took <= SILENT_HOST_COST, "`{line}` takes {took:.1?}");
        Ok(())
    };
    let lines = ["cluster health", "cluster list", "cluster stats", "cluster groups", "topic list", "group list"];
    futures::future::try_join_all(lines.map(timed)).await.map(drop)
}

/// With the routes of the NameServer on `host`.
async fn send_to_all(testbed: &mut Testbed, host: NodeId) -> Result<()> {
    let route = testbed.servers.route_at(testbed.hosts.world.ip(host), PLAIN).await?;
    ensure!(route.broker_datas.len() == GROUPS, "the route lacks a replica group");
    for broker in &route.broker_datas {
        testbed.servers.ask(master(broker)?, SendMessage::new(PLAIN, 0).command("rolling")).await?;
    }
    Ok(())
}
