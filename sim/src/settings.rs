//! The broker settings for which plans pick random values, and a report of which settings a set of plans has varied.

use std::collections::{BTreeMap, BTreeSet};

use metaq::config::broker::BrokerSettings;
use metaq::config::nameserver::NameServerSettings;

use crate::plan::{BUCKET_HOURS, Plan, Work};
use crate::random::Stream;

/// The settings that every plan picks at random, each with its possible values. A broker must work with any
/// combination. The first value is the simulator's usual one, which applies if a plan omits the key. Files are small,
/// so that they roll over soon.
pub(crate) const DRAWN: &[(&str, &[&str])] = &[
    ("mappedFileSizeCommitLog", &["32768", "16384", "65536", "1048576"]),
    ("mappedFileSizeConsumeQueue", &["1280", "320", "10240"]),
    ("maxHashSlotNum", &["64", "16"]),
    ("maxIndexNum", &["256", "64"]),
    ("maxMessageSize", &["8192", "4096"]),
    ("flushIntervalCommitLog", &["500", "10", "100", "2000"]),
    ("maxTransferBytesOnMessageInDisk", &["262144", "1", "4096"]),
    ("flushConsumerOffsetInterval", &["5000", "100", "1000", "20000"]),
    ("flushDelayOffsetInterval", &["10000", "100", "1000"]),
    ("cleanResourceInterval", &["10000", "1000"]),
    ("registerNameServerPeriod", &["30000", "10000", "60000"]),
    ("maxTransferCountOnMessageInMemory", &["32", "1", "3"]),
    ("maxTransferBytesOnMessageInMemory", &["262144", "1", "4096"]),
    ("maxTransferCountOnMessageInDisk", &["32", "1"]),
    ("inFlightBytesPerSession", &["67108864", "65536", "16384"]),
    ("accessMessageInMemoryMaxRatio", &["40", "0"]),
    ("compressedRegister", &["false", "true"]),
    ("consumerOffsetUpdateVersionStep", &["500", "1", "7"]),
    ("delayOffsetUpdateVersionStep", &["200", "1"]),
    ("haTransferBatchSize", &["262144", "32768", "700"]),
];

/// Whether every plan picks a random value for this setting. Other settings are set by the scenario on purpose.
pub fn is_drawn(key: &str) -> bool {
    DRAWN.iter().any(|(drawn, _)| *drawn == key)
}

/// The broker settings that apply unless a plan overrides them.
pub fn usual_settings() -> impl Iterator<Item = (&'static str, String)> {
    let fixed = [
        // A full disk must not make the broker delete unexpired messages.
        ("cleanFileForciblyEnable", "false".to_owned()),
        // The checkers need to know from the start whether sends wait for slaves. `default_role` tells them later.
        ("brokerRole", "ASYNC_MASTER".to_owned()),
    ];
    fixed.into_iter().chain(DRAWN.iter().map(|(key, values)| (*key, values[0].to_owned())))
}

/// The object storage settings of a plan's brokers, as lines of `broker.conf`. Empty if the plan has no bucket.
pub(crate) fn tier_settings(plan: &Plan) -> String {
    let retention = match plan.settings.get(BUCKET_HOURS) {
        Some(hours) => hours,
        None if plan.workloads.iter().any(|work| matches!(work, Work::Tier(_))) => "1",
        None => return String::new(),
    };
    let mut random = Stream::new(plan.seed, "tier settings");
    let interval = *random.pick(&[300, 1_000, 5_000]);
    let hours = *random.pick(&[0, 3, 24]);
    let cache = *random.pick(&[1, 1, 20_000, 64 << 20]);
    format!(
        "tieredStoreUrl=http://bucket/metaq\n{BUCKET_HOURS}={retention}\ntieredBackupInterval={interval}\n\
         tieredBackupHours={hours}\ntieredStoreCacheBytes={cache}"
    )
}

/// Settings that no plan needs to vary. Tests over TCP cover them.
const FIXED: &[&str] = &[
    // Names, addresses and paths, which the simulated cluster assigns.
    "brokerConfigPath",
    "brokerClusterName",
    "brokerName",
    "brokerId",
    "brokerIP1",
    "brokerIP2",
    "bindAddress",
    "advertisedPort",
    "serviceAddress",
    "outsideAddress",
    "metricsExporterType",
    "metricsPromExporterHost",
    "metricsPromExporterPort",
    "grpcServerPort",
    "listenPort",
    "haListenPort",
    "namesrvAddr",
    "storePathRootDir",
    "storePathCommitLog",
    "filterModulesDir",
    // Failover settings, which the failover scenarios set themselves.
    "enableFailover",
    "controllerAddr",
    "brokerHeartbeatInterval",
    "controllerHeartBeatTimeoutMills",
    "haMaxTimeSlaveNotCatchup",
    "asyncLearner",
    // Object storage settings, which the workload `tier` sets itself.
    "tieredStoreUrl",
    "tieredStorePathStyle",
    "tieredStoreRegion",
    "tieredStoreTrustCertPath",
    "tieredStoreCredentialsFile",
    "tieredStoreFileReservedTime",
    "tieredBackupInterval",
    "tieredBackupHours",
    "tieredStoreCacheBytes",
    "tieredStoreReadOnly",
    // The command `broker retire` sets this key.
    "unfinishedRetirement",
    // This key only affects the validation of one gRPC request.
    "maxDelayTimeMills",
    // No simulated client has a namespace.
    "ownNamespaces",
    // A simulation has one thread.
    "sessionThreads",
    "kvConfigPath",
    "configStorePath",
    "configBlackList",
    // Access control and TLS, which the scenario `revocation` sets for itself.
    "authenticationEnabled",
    "authorizationEnabled",
    "initAuthenticationUser",
    "authenticationWhitelist",
    "authorizationWhitelist",
    "aclEnable",
    "aclFile",
    "migrateAuthFromV1Enabled",
    "innerClientAuthenticationCredentials",
    "innerCredentialsFile",
    "innerCredentialsEnforced",
    "haAllowedAddresses",
    "haTrustCertPath",
    "haPlainText",
    "proxyProtocolAddresses",
    // Settings for queue assignment by the broker, which the client library does not use.
    "defaultMessageRequestMode",
    "defaultPopShareQueueNum",
    "serverLoadBalancerEnable",
    // The scenario `pop_rules` sets this key with an admin request.
    "popOpenMax",
    // The scenario `lite` sets `minLiteTTl` with an admin request. Tests over TCP cover the two limits after it.
    "minLiteTTl",
    "maxLmqConsumeQueueNum",
    "maxLiteSubscriptionCount",
    // Values that are only passed on to clients, and topics that are only listed.
    "regionId",
    "traceOn",
    "traceTopicEnable",
    "msgTraceTopicName",
    "clusterTopicEnable",
    "brokerTopicEnable",
    "reviveQueueNum",
];

/// The values that plans have given to each setting of brokers and NameServers.
#[derive(Clone, Debug)]
pub(crate) struct Varied {
    /// The value of each key in a plan that does not name it.
    usual: BTreeMap<String, String>,
    seen: BTreeMap<String, BTreeSet<String>>,
}

impl Default for Varied {
    fn default() -> Varied {
        let defaults = BrokerSettings::default().to_properties() + &NameServerSettings::default().to_properties();
        let defaults = defaults.lines().filter_map(|line| line.split_once('='));
        let defaults = defaults.chain(DRAWN.iter().map(|(key, values)| (*key, values[0])));
        let usual = defaults
            .filter(|(key, _)| !FIXED.contains(key) && !key.starts_with("tls."))
            .map(|(key, value)| (key.to_owned(), value.to_owned()));
        Varied { usual: usual.collect(), seen: BTreeMap::new() }
    }
}

impl Varied {
    pub(crate) fn add(&mut self, plan: &Plan) {
        for (key, usual) in &self.usual {
            let value = plan.settings.get(key).or(plan.nameserver_settings.get(key)).unwrap_or(usual);
            self.seen.entry(key.clone()).or_default().insert(value.clone());
        }
    }

    /// The keys that had the same value in all plans.
    pub(crate) fn never(&self) -> Vec<String> {
        self.usual.keys().filter(|key| self.seen.get(*key).is_none_or(|values| values.len() < 2)).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::draft::Draft;

    #[test]
    fn a_setting_counts_as_varied_once_it_had_two_values() {
        let mut draft = Draft::new("calm", 1);
        draft.usual();
        let mut plan = draft.finish();
        let mut varied = Varied::default();
        varied.add(&plan);
        plan.settings.insert("slaveTimeout".into(), "3000".into());
        plan.settings.insert("inSyncReplicas".into(), "3".into());
        plan.nameserver_settings.insert("scanNotActiveBrokerInterval".into(), "100".into());
        varied.add(&plan);
        let never = varied.never();
        let is_never = |key: &str| never.iter().any(|never| never == key);
        assert!(is_never("slaveTimeout") && is_never("maxBrokers"), "{never:?}");
        assert!(!is_never("inSyncReplicas") && !is_never("scanNotActiveBrokerInterval") && !is_never("brokerName"));
    }

    #[test]
    fn fixed_keys_exist() {
        let all = BrokerSettings::default().to_properties() + &NameServerSettings::default().to_properties();
        for key in FIXED {
            assert!(all.lines().any(|line| line.split_once('=').is_some_and(|(known, _)| known == *key)), "{key}");
        }
    }
}
