//! A NameServer, a master and a slave with access control and inner credentials, and a stranger that tries to replicate.

use std::future::pending;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use metaq::actors::broker::BrokerHandle;
use metaq::actors::nameserver::NameServerHandle;
use metaq::config::broker::BrokerSettings;
use metaq::config::nameserver::NameServerSettings;
use metaq::env::OpenMode;

use super::checker::RIGHTS;
use crate::checkers::Violation;
use crate::cluster::{BROKER_PORT, HA_PORT, NAMESERVER_PORT, STORE};
use crate::plan::Plan;
use crate::world::{NodeId, World};

/// A certificate and its key, which all servers share. With Ed25519, a handshake's lengths do not vary.
const IDENTITY: &[u8] = include_bytes!("../../src/identity.pem");
const TLS: &str = "tls.enable=true\ntls.server.certPath=/data/identity.pem\ntls.server.keyPath=/data/identity.pem\n";
const PROTECTED: &str = r#"
innerClientAuthenticationCredentials={"accessKey":"inner","secretKey":"of the cluster"}
initAuthenticationUser={"username":"admin","password":"of the admin"}
authenticationEnabled=true
authorizationEnabled=true
slaveReadEnable=true
"#;
const STRANGER: &str = r#"innerClientAuthenticationCredentials={"accessKey":"inner","secretKey":"a guess"}"#;

/// Starts them, in half of the runs with TLS between the servers. Returns the master and the slave.
pub(super) fn start(world: &World, plan: &Plan) -> [NodeId; 2] {
    let roster = plan.roster();
    let machine = |name: &str| {
        let node = world.add_node(name);
        let disk = world.env(node).disk;
        disk.create_dir_all(Path::new("/data")).expect("the disk is empty");
        let file = disk.open(Path::new("/data/identity.pem"), OpenMode::CreateNew);
        file.and_then(|file| file.write_at(0, IDENTITY)).expect("the disk is empty");
        world.disk(node).settle();
        node
    };
    let [nameserver, master, slave, stranger] =
        [&roster.nameservers[0], &roster.brokers[0], &roster.slaves[0], "stranger"].map(machine);
    let settings = |lines: &str| {
        let mut settings = BrokerSettings::from(plan.config().expect("a plan has good settings"));
        settings
            .apply(&format!("brokerName=broker-a\nstorePathRootDir={STORE}\n{lines}"))
            .expect("these are good settings");
        settings
    };
    let tls = if world.random("tls").chance(500) { TLS } else { "" };
    let member = format!("{tls}{PROTECTED}namesrvAddr={}:{NAMESERVER_PORT}\n", world.ip(nameserver));
    let security = settings(&member).security;
    world.set_program(nameserver, move |world| {
        let (world, env, security) = (world.clone(), world.env(nameserver), security.clone());
        let address = SocketAddr::new(world.ip(nameserver).into(), NAMESERVER_PORT);
        world.clone().spawn(nameserver, async move {
            match NameServerHandle::start_with(
                &env,
                NameServerSettings::default(),
                &security,
                address,
                Path::new("/data"),
            )
            .await
            {
                Ok(_running) => pending().await,
                Err(error) => world.violated(Violation::new("a NameServer starts", format!("{error:#}"))),
            }
        });
    });
    world.run_program(nameserver);
    let intruding = format!("{STRANGER}\nbrokerRole=SLAVE\nbrokerId=2\nhaMasterAddress={}:{HA_PORT}", world.ip(master));
    for (node, lines) in
        [(master, member.clone()), (slave, member + "brokerRole=SLAVE\nbrokerId=1"), (stranger, intruding)]
    {
        let settings = settings(&lines);
        world.set_program(node, move |world| {
            world.spawn(node, run_broker(world.clone(), node, settings.clone(), node == stranger));
        });
        world.run_program(node);
    }
    [master, slave]
}

async fn run_broker(world: World, node: NodeId, settings: BrokerSettings, is_stranger: bool) {
    let address = SocketAddr::new(world.ip(node).into(), BROKER_PORT);
    let broker = match BrokerHandle::start_with(&world.env(node), settings, address).await {
        Ok(broker) => broker,
        Err(error) => return world.violated(Violation::new("a broker starts", format!("{error:#}"))),
    };
    if !is_stranger {
        return world.violated(Violation::new("a broker keeps running", broker.failed().await));
    }
    while broker.ha_status().end == 0 {
        world.sleep(Duration::from_secs(1)).await;
    }
    world.violated(Violation::new(RIGHTS, "a broker with other inner credentials has copied the log"));
}
