//! Apache RocketMQ's keys that metaq does not serve.
//!
//! Each of Apache's keys is in one of three lists. A served key is a field of a settings struct. A key in [`harmless`] is
//! accepted with any value. A key in the tables here is refused unless it has its default, because access, roles, file
//! formats or delivery depend on it.

mod harmless;

/// The server whose settings are read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Server {
    Broker,
    NameServer,
}

/// An Apache RocketMQ key that enables a feature that metaq lacks.
pub(super) struct Refused {
    pub key: &'static str,
    /// The values that leave the feature off, Apache's default first.
    pub accepted: &'static [&'static str],
    /// The missing feature, worded to follow "metaq has no" in the error.
    pub feature: &'static str,
}

impl Refused {
    pub(super) fn accepts(&self, value: &str) -> bool {
        self.accepted.iter().any(|accepted| accepted.eq_ignore_ascii_case(value.trim()))
    }
}

const fn unless(key: &'static str, accepted: &'static [&'static str], feature: &'static str) -> Refused {
    Refused { key, accepted, feature }
}

/// Java reads an empty value as `false`.
const OFF: &[&str] = &["false", ""];
const ON: &[&str] = &["true"];
const EMPTY: &[&str] = &[""];
const PLUGINS: &str = "plugins for access control";

const BOTH: &[Refused] = &[unless("socksProxyConfig", &["{}", ""], "SOCKS client")];

const PROXY_TLS: &str = "separate TLS settings for gRPC (set tls.server.certPath and tls.server.keyPath)";

/// The security keys of Apache's proxy (`rmq-proxy.json`). Both servers refuse them.
pub(super) const PROXY_SECURITY: &[Refused] = &[
    unless("enableACL", OFF, "separate access control for gRPC (set aclEnable=true, which covers all ports)"),
    unless("tlsTestModeEnable", ON, PROXY_TLS),
    unless("tlsCertPath", EMPTY, PROXY_TLS),
    unless("tlsKeyPath", EMPTY, PROXY_TLS),
    unless("grpcTlsTestModeEnable", ON, PROXY_TLS),
    unless("grpcTlsCertPath", EMPTY, PROXY_TLS),
    unless("grpcTlsKeyPath", EMPTY, PROXY_TLS),
];

const NAME_SERVER: &[Refused] = &[
    unless("enableControllerInNamesrv", OFF, "controller for Apache's brokers (`--peers` starts its own)"),
    unless("metricsExporterType", &["DISABLE", ""], "controller metrics; `--http` serves the NameServer's"),
    unless("clusterTest", OFF, "route lookup in another environment"),
];

const BROKER: &[Refused] = &[
    // Access.
    unless(
        "authenticationProvider",
        &["", "org.apache.rocketmq.auth.authentication.provider.DefaultAuthenticationProvider"],
        PLUGINS,
    ),
    unless(
        "authenticationMetadataProvider",
        &["", "org.apache.rocketmq.auth.authentication.provider.LocalAuthenticationMetadataProvider"],
        PLUGINS,
    ),
    unless(
        "authenticationStrategy",
        &[
            "",
            "org.apache.rocketmq.auth.authentication.strategy.StatelessAuthenticationStrategy",
            "org.apache.rocketmq.auth.authentication.strategy.StatefulAuthenticationStrategy",
        ],
        PLUGINS,
    ),
    unless(
        "authorizationProvider",
        &["", "org.apache.rocketmq.auth.authorization.provider.DefaultAuthorizationProvider"],
        PLUGINS,
    ),
    unless(
        "authorizationMetadataProvider",
        &["", "org.apache.rocketmq.auth.authorization.provider.LocalAuthorizationMetadataProvider"],
        PLUGINS,
    ),
    unless(
        "authorizationStrategy",
        &[
            "",
            "org.apache.rocketmq.auth.authorization.strategy.StatelessAuthorizationStrategy",
            "org.apache.rocketmq.auth.authorization.strategy.StatefulAuthorizationStrategy",
        ],
        PLUGINS,
    ),
    unless("enableRegisterProducer", ON, "switch to reject new producers"),
    unless("enableCreateSysGroup", ON, "switch to reject new system groups"),
    unless("allowRecallWhenBrokerNotWriteable", ON, "switch to reject recalls on a read-only broker"),
    // Roles and replication.
    unless("enableControllerMode", OFF, "controller mode of Apache's kind (use enableFailover, or --failover)"),
    unless("enableDLegerCommitLog", OFF, "DLedger replication"),
    unless("enableSlaveActingMaster", OFF, "mode in which a slave acts as master"),
    unless("allAckInSyncStateSet", OFF, "sync state set without enableFailover (see inSyncReplicas)"),
    unless("duplicationEnable", OFF, "external replication"),
    unless("lockInStrictMode", OFF, "queue locks that a quorum of replicas grants"),
    unless("brokerConfigPaths", EMPTY, "broker container"),
    unless("fetchNamesrvAddrByAddressServer", OFF, "NameServer discovery (list the NameServers in namesrvAddr)"),
    unless("fetchNameSrvAddrByDnsLookup", OFF, "NameServer discovery (list the NameServers in namesrvAddr)"),
    // File formats.
    unless("storeType", &["default"], "RocksDB store"),
    unless("configManagerVersion", &["v1"], "RocksDB store"),
    unless("rocksdbCQDoubleWriteEnable", OFF, "RocksDB store"),
    unless("timerRocksDBEnable", OFF, "RocksDB store"),
    unless("transRocksDBEnable", OFF, "RocksDB store"),
    unless("indexRocksDBEnable", OFF, "RocksDB store"),
    unless("messageStorePlugIn", EMPTY, "store plugins or tiered storage"),
    unless("readOnlyCommitLogStorePaths", EMPTY, "commit log in several folders"),
    unless("enableLmq", OFF, "light message queues"),
    unless("enableMultiDispatch", OFF, "light message queues"),
    unless("enableConsumeQueueExt", OFF, "consume queue extension files"),
    unless("forceVerifyPropCRC", OFF, "refusal of records without a checksum over their properties"),
    unless("timerPrecisionMs", &["1000"], "timer precision other than one second"),
    // Delivery.
    unless("timerStopEnqueue", OFF, "switch that pauses the timer"),
    unless("timerStopDequeue", OFF, "switch that pauses the timer"),
    unless("filterServerNums", &["0"], "filter servers"),
    // Apache's proxy.
    unless("enableMessageBodyEmptyCheck", ON, "switch that allows empty bodies"),
    unless("enableProxyAutoRenew", ON, "switch that stops renewals for push consumers"),
    unless("renewMaxTimeMillis", &["10800000"], "limit for renewals other than three hours"),
    unless(
        "maxTransactionRecoverySecond",
        &["3600"],
        "limit for a gRPC transaction's recovery time other than an hour",
    ),
    unless("useDelayLevel", OFF, "rounding of delivery times to delay levels"),
    unless("namesrvDomain", EMPTY, "NameServer discovery (list the NameServers in namesrvAddr)"),
    unless("remotingAccessAddr", EMPTY, "proxy for remoting clients (see serviceAddress)"),
];

/// Whether a key and value of Apache's controller mode only request what `enableFailover` does anyway: the controllers
/// choose the broker id, and a send waits for the whole in-sync set.
pub(crate) fn is_implied_by_failover(key: &str, value: &str) -> bool {
    matches!((key, &*value.trim().to_ascii_lowercase()), ("brokerId", "-1") | ("allAckInSyncStateSet", "true"))
}

impl Server {
    /// The keys that are refused unless they have their default.
    pub(super) fn refused(self) -> impl Iterator<Item = &'static Refused> {
        let own = match self {
            Server::Broker => BROKER,
            Server::NameServer => NAME_SERVER,
        };
        own.iter().chain(BOTH).chain(PROXY_SECURITY)
    }

    /// The keys that are accepted with any value and have no effect.
    pub(super) fn harmless(self) -> impl Iterator<Item = &'static str> {
        let own = match self {
            Server::Broker => harmless::BROKER,
            Server::NameServer => harmless::NAME_SERVER,
        };
        own.iter().chain(harmless::BOTH).flat_map(|group| group.split_ascii_whitespace())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::config::broker::BrokerSettings;
    use crate::config::keys;
    use crate::config::nameserver::NameServerSettings;
    use crate::config::security::SecurityConfig;

    #[test]
    fn no_key_is_in_two_lists() {
        for (server, served) in [
            (Server::Broker, keys::list(&BrokerSettings::default())),
            (
                Server::NameServer,
                [keys::list(&NameServerSettings::default()), keys::list(&SecurityConfig::default())].concat(),
            ),
        ] {
            let mut seen: BTreeSet<&str> = served.iter().map(|(key, _)| key.as_str()).collect();
            for key in server.refused().map(|refused| refused.key) {
                assert!(seen.insert(key), "{key}");
            }
            for key in server.harmless() {
                assert!(seen.insert(key), "{key}");
            }
        }
    }
}
