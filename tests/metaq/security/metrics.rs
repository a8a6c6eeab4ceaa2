//! Who sees the names in metrics and probes.

use std::collections::BTreeSet;

use base64::prelude::{BASE64_STANDARD, Engine};

use super::teams::Site;
use crate::support::{ANY, HttpPort};

fn scrape(port: &HttpPort, login: Option<&str>) -> String {
    let header = login.map(|login| format!("Authorization: Basic {}", BASE64_STANDARD.encode(login)));
    let response = port.ask("GET /metrics", header.as_deref().as_slice(), "");
    assert_eq!(response.status, 200);
    response.body
}

/// The samples of a metric, without its name.
fn samples<'a>(text: &'a str, name: &str) -> Vec<&'a str> {
    text.lines().filter_map(|line| line.strip_prefix(name)?.strip_prefix('{')).collect()
}

#[test]
fn metrics_name_topics_groups_and_users_only_for_a_login_with_get_on_the_cluster() {
    let site = Site::start(&["--http", ANY, "--set=metricsExporterType=PROM", "--set=metricsPromExporterPort=0"]);
    site.add_team("zebra", "");
    site.add_user("watcher", "");
    site.admin("acl grant watcher Get Cluster:*");
    site.says("zebra", "send zebraOrders one", 0, "");
    site.says("zebra", "send zebraBills two", 0, "");
    site.admin("group create zebraReaders");
    site.admin("group reset zebraReaders zebraOrders --to begin --yes");
    site.admin("group pause zebraReaders");

    for port in [site.server.http(), site.server.process.http_port("metrics")] {
        let named = scrape(&port, Some("watcher:secret of watcher"));
        for label in [r#"topic="zebraOrders""#, r#"consumer_group="zebraReaders""#, r#"user="zebra""#] {
            assert!(named.contains(label), "{label}");
        }
        assert!(samples(&named, "metaq_names_hidden")[0].ends_with(" 0"));

        for login in [None, Some("watcher:wrong"), Some("nobody:"), Some("zebra:secret of zebra")] {
            let hidden = scrape(&port, login);
            assert_eq!(hidden.lines().find(|line| line.contains("zebra")), None, "{login:?}");
            assert!(samples(&hidden, "metaq_names_hidden")[0].ends_with(" 1"));
            // Alerts still tell the series apart, and join a group's lag with its pause.
            let topics = |text| BTreeSet::from_iter(samples(text, "rocketmq_messages_in_total")).len();
            assert_eq!(topics(&hidden), topics(&named));
            let (_, paused) = samples(&hidden, "metaq_consumer_paused")[0].split_once("consumer_group=").unwrap();
            let group = paused.split('}').next().unwrap();
            let lags = samples(&hidden, "rocketmq_consumer_lag_messages");
            assert!(lags.iter().any(|lag| lag.contains(group) && lag.ends_with(" 1")), "{lags:?}");
        }
        assert_eq!(["/healthz", "/readyz"].map(|path| port.get(path).status), [200; 2]);
    }
}

#[test]
fn a_broker_that_is_not_ready_leaves_its_findings_to_health() {
    let site = Site::start(&["--http", ANY]);
    site.admin("cluster config set broker-a startAcceptSendRequestTimeStamp=9999999999999");
    let probe = site.server.http().get("/readyz");
    assert_eq!((probe.status, probe.body.trim()), (503, "the broker has a fault; `metaq cluster health` names it"));
}
