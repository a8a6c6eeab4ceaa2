//! A broker with other inner credentials, which tries to replicate.

use std::net::SocketAddr;
use std::time::Duration;

use metaq::server::BrokerHandle;

use crate::checkers::Violation;
use crate::security;
use crate::stage::Stage;
use crate::well_known::{BROKER_PORT, HA_PORT};
use crate::workload::rights::RIGHTS;

const SETTINGS: &str = r#"
innerClientAuthenticationCredentials={"accessKey":"inner","secretKey":"a guess"}
brokerRole=SLAVE
brokerId=2
"#;

/// It has the cluster's certificate.
pub(super) fn start(stage: &Stage) {
    let world = stage.world.clone();
    let node = stage.world.add_node("stranger");
    let mut settings = stage.clients.settings_of(0);
    security::apply(&world, node, &mut settings).expect("the disk is empty");
    let lines = format!("{SETTINGS}haMasterAddress={}:{HA_PORT}", world.ip(stage.present_master(0)));
    settings.apply(&lines).expect("these are good settings");
    settings.config.namesrv_addr.clear();
    stage.world.spawn(node, async move {
        let address = SocketAddr::new(world.ip(node).into(), BROKER_PORT);
        let broker = match BrokerHandle::start(&world.env(node), settings, address, None).await {
            Ok(broker) => broker,
            Err(error) => return world.violated(Violation::new("a broker starts", format!("{error:#}"))),
        };
        while broker.ha_status().end == 0 {
            world.sleep(Duration::from_secs(1)).await;
        }
        world.violated(Violation::new(RIGHTS, "a broker with other inner credentials has copied the log"));
    });
}
