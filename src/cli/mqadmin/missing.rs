//! The commands of RocketMQ's tool that have no equivalent, and why.

/// Command names, separated by spaces, and the hint for them.
const MISSING: &[(&str, &str)] = &[
    ("updateStaticTopic remappingStaticTopic", "metaq has no static topics"),
    ("exportPopRecord", "metaq keeps the state of POP consumers in its commit log, not in RocksDB"),
    ("getSyncStateSet getBrokerEpoch", "`metaq cluster list` shows each group's epoch and in-sync set"),
    ("getControllerMetaData", "use `metaq cluster controllers`"),
    ("electMaster", "`metaq broker promote` makes a new master"),
    ("cleanBrokerMetadata", "use `metaq broker forget NAME --id ID`"),
    (
        "getControllerConfig updateControllerConfig",
        "a controller takes its settings from its NameServer's start: `metaq nameserver -p` lists them",
    ),
    ("addBroker removeBroker", "metaq has no broker container: start each broker with `metaq broker`"),
    ("checkRocksdbCqWriteProgress exportMetadataInRocksDB rocksDBConfigToJson", "metaq has no RocksDB store"),
    ("dumpCompactionLog", "metaq has no compacted topics"),
    (
        "getColdDataFlowCtrInfo updateColdDataFlowCtrGroupConfig removeColdDataFlowCtrGroupConfig \
         setCommitLogReadAheadMode resetMasterFlushOffset",
        "metaq's brokers do not serve its request",
    ),
    ("sendMsgStatus checkMsgSendRT clusterRT", "measure sends with `metaq bench produce`"),
    ("startMonitoring", "watch with `metaq cluster health --watch` and `metaq group lag GROUP --watch`"),
    ("allocateMQ", "`metaq group lag GROUP` shows which client has which queue"),
    ("exportMetadata", "use `metaq cluster export`, which also works with Apache's brokers"),
    ("exportConfigs", "use `metaq cluster config BROKER --json` and `metaq cluster config nameserver --json`"),
    ("exportMetrics", "use `metaq cluster stats --json`"),
    ("copyUser copyAcl", "repeat `metaq user create` and `metaq acl grant` with `--broker NAME`"),
    (
        "updateAclConfig deleteAclConfig updateGlobalWhiteAddr clusterAclConfigVersion getAclConfig",
        "it belongs to ACL 1.0: edit plain_acl.yml, or use `metaq user` and `metaq acl`",
    ),
];

/// The hint for an `mqadmin` command that metaq lacks; `None` for any other word.
pub fn why_missing(name: &str) -> Option<String> {
    let (_, why) =
        MISSING.iter().find(|(names, _)| names.split(' ').any(|listed| listed.eq_ignore_ascii_case(name)))?;
    Some(format!("RocketMQ's `{name}` is not available here; {why}"))
}
