//! One DNS name stands for all NameServers, and its addresses come and go, as those of a headless Service do.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::proto::remoting::{Command, request};

use crate::checkers::Violation;
use crate::cluster::Cluster;
use crate::kit::library::client_in;
use crate::plan::Plan;
use crate::routes::STAYS;
use crate::scenarios::Scenario;
use crate::well_known::NAMESERVER_PORT;
use crate::world::{Verdict, World};

pub const REACHES_ALL: &str = "a shared name reaches all its NameServers";

pub const SHARED_NAME: Scenario = Scenario {
    play: |world, plan| play(world, plan).boxed_local(),
    ..Scenario::new("shared_name", "one name leads to one NameServer, to all, and to some", |draft| {
        draft.lan().nameservers(3..=3);
    })
}
.reaches("a NameServer's name came to stand for several");

const NAME: &str = "nameservers";
/// A broker has followed a change of the name after this.
const FOLLOWED: Duration = Duration::from_secs(4);
/// By then it has also closed the connection that it made by the name alone.
const SETTLED: Duration = Duration::from_secs(65);

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let address = format!("{NAME}:{NAMESERVER_PORT}");
    let first = world.random("shared name").below(3) as usize;
    let last = (first + 1) % 3;
    lead_to(&cluster, &[first]);
    cluster.ask(0, Command::request(request::UPDATE_BROKER_CONFIG).with_body(format!("namesrvAddr={address}"))).await?;
    world.sleep(FOLLOWED).await;
    is_registered_at(&cluster, &[first]).await?;

    for (behind_name, staying) in [(&[0, 1, 2][..], first), (&[last], last), (&[0, 1, 2], last)] {
        lead_to(&cluster, behind_name);
        route_stays(&cluster, staying, FOLLOWED, Duration::from_millis(5)).await?;
        is_registered_at(&cluster, behind_name).await?;
        route_stays(&cluster, staying, SETTLED, Duration::from_millis(400)).await?;
    }
    client_asks_all(&cluster, address).await
}

fn lead_to(cluster: &Cluster, nameservers: &[usize]) {
    let nodes = Vec::from_iter(nameservers.iter().map(|index| cluster.nameservers[*index]));
    cluster.world.network().share_name(NAME, &nodes);
}

async fn has_route(cluster: &Cluster, nameserver: usize) -> bool {
    cluster.brokers_known_to(nameserver).await.is_some_and(|known| !known.is_empty())
}

async fn is_registered_at(cluster: &Cluster, expected: &[usize]) -> Verdict {
    for nameserver in 0..cluster.nameservers.len() {
        if has_route(cluster, nameserver).await != expected.contains(&nameserver) {
            let finding = format!("the name leads to {expected:?}, and the routes of NameServer {nameserver} disagree");
            return Err(Violation::new(REACHES_ALL, finding));
        }
    }
    Ok(())
}

async fn route_stays(cluster: &Cluster, nameserver: usize, time: Duration, every: Duration) -> Verdict {
    let end = cluster.world.now() + time;
    while cluster.world.now() < end {
        if !has_route(cluster, nameserver).await {
            return Err(Violation::new(STAYS, format!("NameServer {nameserver} kept its name, and lost the broker")));
        }
        cluster.world.sleep(every).await;
    }
    Ok(())
}

async fn client_asks_all(cluster: &Cluster, address: String) -> Verdict {
    let env = cluster.world.env(cluster.admin);
    let asking = cluster.world.spawn(cluster.admin, async move {
        let client = client_in(&env, &address);
        let answers = client.admin().each_nameserver().await;
        client.close().await;
        answers.iter().filter(|(_, answer)| answer.is_ok()).count()
    });
    match asking.await.unwrap_or_default() {
        asked if asked == cluster.nameservers.len() => Ok(()),
        asked => Err(Violation::new(REACHES_ALL, format!("a client has reached {asked} of them"))),
    }
}
