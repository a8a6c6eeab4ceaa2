//! Settings of a NameServer.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::apache::Server;
use super::keys::{self, SetError};
use super::{controller, properties, rows, security, used, values};

settings! {
    /// Settings of a NameServer, with RocketMQ's keys where it has them.
    NameServerSettings;

    /// Port to listen on.
    listen_port: u16 = 9876;
    /// Address to listen on.
    bind_address: String = "0.0.0.0".into();
    /// File that stores the KV config, including the queue lists of ordered topics. A relative path starts at the data
    /// directory.
    kv_config_path: PathBuf = "namesrv/kvConfig.json".into(), path;
    /// File that run-time changes are saved to; the `-c` file if there is one. A relative path starts at the data
    /// directory.
    config_store_path: PathBuf = "namesrv/namesrv.properties".into(), path;
    /// Interval between scans for brokers whose heartbeat has expired, in ms.
    scan_not_active_broker_interval: u64 = 5_000, floor(100), unit("ms");
    /// Include the key queues of an ordered topic in its route.
    order_message_enable: bool = false, live;
    /// Return the configuration of ordered topics to brokers when they register.
    return_order_topic_config_to_broker: bool = true, live;
    /// If a replica group has no master and its brokers opt in, list the slave with the lowest id as the master.
    support_acting_master: bool = false, live;
    /// Serve the list of all topics (`GET_ALL_TOPIC_LIST_FROM_NAMESERVER`).
    enable_all_topic_list: bool = true, live;
    /// Serve the other topic lists, such as the topics of one cluster.
    enable_topic_list: bool = true, live;
    /// Notify the brokers of a broker name when its lowest registered id changes.
    notify_min_broker_id_changed: bool = false, live;
    /// Refuse route queries for `waitSecondsForService` after the start.
    need_wait_for_service: bool = false, live;
    /// How long `needWaitForService` refuses route queries, in seconds.
    wait_seconds_for_service: u64 = 45, live, unit("s");
    /// Delete the routes of topics that are missing from any master's registration. If off, this applies only to
    /// brokers that mark their topic table as complete, as metaq's do.
    delete_topic_with_broker_registration: bool = false, live;
    /// Keys that cannot be changed at run time, separated by `;`.
    config_black_list: String = "configBlackList;configStorePath;kvConfigPath".into();
    /// Maximum number of registered broker processes. metaq only.
    max_brokers: usize = 10_000, live, min(1);
    /// Maximum number of route entries, one per topic and broker name. metaq only.
    max_route_entries: usize = 2_000_000, live, min(1);
    /// Maximum number of namespaces and keys in the KV config together. metaq only.
    max_kv_config_entries: usize = 100_000, live, min(1);

    // Automatic failover and the outside port.
    /// Run a controller. The value lists the NameServers that run one, this one included, separated by `;`. `--peers`
    /// overrides it. metaq only.
    controller_peers: String = String::new(), fixed;
    /// How long a broker may be silent before the controller considers it dead, in ms.
    controller_heart_beat_timeout_mills: u64 = 2_000, fixed, unit("ms");
    /// Add a write-only broker name `NAME@standby` to routes, which leads to a slave. Producers whose master is dead
    /// retry there. metaq only.
    standby_routes: bool = false, fixed;
    /// Close the idle connections of Java clients while an elected master runs on this machine, so that they do not lose
    /// their NameServer together with it. A request that crosses the close fails. metaq only.
    close_clients_beside_master: bool = false, fixed;
    /// Move masters, one at a time, until no host has two more than another. Each move holds the sends of one replica group for
    /// a moment. metaq only.
    spread_masters: bool = true, fixed;
    /// A second port, whose routes give each broker's `outsideAddress`. 0: none. `--outside-port` sets it. metaq only.
    outside_port: u16 = 0, fixed;
}

/// Why a request could not change the settings. Nothing is changed then.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ChangeError {
    /// The request names a key that cannot be changed at run time.
    #[error("Can not update config in black list.")]
    Protected,
    /// A value is invalid.
    #[error(transparent)]
    Illegal(#[from] SetError),
}

impl NameServerSettings {
    /// Applies all keys of a properties text at start-up, including protected ones. Returns the unknown keys, for
    /// warnings. An invalid value is an error.
    pub fn apply(&mut self, text: &str) -> Result<Vec<SetError>, SetError> {
        let mut unknown = Vec::new();
        let mut ignored = Vec::new();
        for (key, value) in keys::pairs(Server::NameServer, text)? {
            match self.set(&key, &value).map_err(|error| super::near_miss::at_start(&key, error)) {
                Ok(()) => {}
                Err(error @ SetError::UnknownKey { .. }) => {
                    unknown.push(error);
                    ignored.push((key, value));
                }
                Err(error) => return Err(error),
            }
        }
        ignored.iter().try_for_each(|(key, value)| super::near_miss::check_keeping(self, key, value))?;
        Ok(unknown)
    }

    /// Sets one key from text.
    pub fn set(&mut self, key: &str, value: &str) -> Result<(), SetError> {
        if let Some(changed) = keys::changed(self, Server::NameServer, key, value)? {
            changed.check().map_err(|reason| SetError::bad_value(key, value, reason))?;
            *self = changed;
        }
        Ok(())
    }

    /// Validates the controller's values. The error is the reason.
    pub(crate) fn check(&self) -> Result<(), String> {
        controller::check_peers(&self.controller_peers)?;
        if !(500..=600_000).contains(&self.controller_heart_beat_timeout_mills) {
            return Err("the heartbeat time-out has to be between 500 and 600000 ms".to_owned());
        }
        Ok(())
    }

    /// The addresses in `controllerPeers`, sorted.
    pub(crate) fn peers(&self) -> Vec<String> {
        controller::peers(&self.controller_peers)
    }

    /// These settings with the defaults of all keys for failover and the outside port.
    pub(crate) fn without_failover(&self) -> Self {
        let fixed = rows::OF_NAME_SERVER.iter().filter(|(_, row)| row.is_fixed).map(|(key, _)| key.as_str());
        keys::merged(self, &NameServerSettings::default(), &Vec::from_iter(fixed))
    }

    /// The effective settings, with a warning for each value that was replaced. Start-up, `-p` and run-time changes all
    /// use this.
    pub(crate) fn in_effect(mut self) -> (Self, Vec<String>) {
        let mut warnings = Vec::new();
        used::replace(&mut self, &mut warnings);
        (self, warnings)
    }

    /// Whether a change of `key` by request takes effect at once.
    pub(crate) fn is_live(key: &str) -> bool {
        rows::OF_NAME_SERVER.get(key).is_some_and(|row| row.is_live)
    }

    /// Whether `key` concerns failover or the outside port. Only a start sets these keys.
    pub(crate) fn is_fixed(key: &str) -> bool {
        rows::OF_NAME_SERVER.get(key).is_some_and(|row| row.is_fixed)
    }

    /// True if no request may change `key`.
    pub fn protects(&self, key: &str) -> bool {
        let listed = || self.config_black_list.split(';').any(|listed| listed.trim() == key);
        key == "rocketmqHome"
            || key == "configBlackList"
            || values::is_path(key)
            || listed()
            || security::default_of(key).is_some()
            || NameServerSettings::is_fixed(key)
    }

    /// Applies the properties text of an UPDATE_NAMESRV_CONFIG request. Returns the new settings, and the keys and
    /// values that were accepted. Unknown keys are ignored, as in RocketMQ.
    pub fn changed_by(&self, text: &str) -> Result<(Self, Vec<(String, String)>), ChangeError> {
        let mut changed = self.clone();
        let mut changes = Vec::new();
        for (key, value) in keys::requested_pairs(Server::NameServer, text)? {
            if self.protects(&key) {
                return Err(ChangeError::Protected);
            }
            match keys::changed(&changed, Server::NameServer, &key, &value) {
                Ok(None) => {}
                Ok(Some(with)) => {
                    if with != changed {
                        values::check_requested(&key, &value)
                            .map_err(|reason| SetError::bad_value(&key, &value, reason))?;
                    }
                    changed = with;
                    changes.push((key, value));
                }
                Err(error @ SetError::UnknownKey { .. }) => tracing::warn!("ignored: {error}"),
                Err(error) => return Err(error.into()),
            }
        }
        used::replace_changes(&mut changes);
        Ok((changed.in_effect().0, changes))
    }

    /// The properties text for the response to GET_NAMESRV_CONFIG. It leaves out the keys for failover and the outside
    /// port while all of them have their defaults.
    pub fn to_properties(&self) -> String {
        let has_defaults = *self == self.without_failover();
        let mut text = String::new();
        for (key, value) in keys::list(self) {
            if !(has_defaults && NameServerSettings::is_fixed(&key)) {
                properties::write(&mut text, &key, &value);
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_changes_what_it_names() {
        let settings = NameServerSettings::default();
        let text = "# note\norderMessageEnable=true\nlistenPort = 9877\nnoSuchKey=1\n";
        let (changed, changes) = settings.changed_by(text).unwrap();
        let changes: Vec<&str> = changes.iter().map(|(key, _)| key.as_str()).collect();
        assert_eq!(changes, ["orderMessageEnable", "listenPort"]);
        assert_eq!(changed, NameServerSettings { order_message_enable: true, listen_port: 9877, ..settings.clone() });
        let text = changed.to_properties();
        let keys = |line: &&str| !settings.protects(line.split('=').next().unwrap());
        let free: Vec<&str> = text.lines().filter(keys).collect();
        assert_eq!(settings.changed_by(&free.join("\n")).unwrap().0, changed);
    }

    #[test]
    fn a_file_sets_protected_keys_too_and_slips_are_told() {
        let mut settings = NameServerSettings::default();
        let unknown = settings.apply("kvConfigPath=/kv.json\nlistenport=1\nlistenPort=2\n").unwrap();
        assert_eq!((settings.kv_config_path.as_path(), settings.listen_port), ("/kv.json".as_ref(), 2));
        let unknown: Vec<String> = unknown.iter().map(SetError::to_string).collect();
        assert_eq!(unknown, ["unknown setting `listenport`, did you mean `listenPort`?"]);
        assert!(settings.apply("listenPort=x").is_err());
    }

    #[test]
    fn protected_keys_and_wrong_values_change_nothing() {
        let settings = NameServerSettings::default();
        for key in ["configBlackList", "configStorePath", "kvConfigPath", "rocketmqHome"] {
            let text = format!("listenPort=1\n{key}=x");
            assert_eq!(settings.changed_by(&text), Err(ChangeError::Protected), "{key}");
        }
        for text in ["listenPort=65536", "listenPort=-1", "enableTopicList=maybe"] {
            assert!(matches!(settings.changed_by(text), Err(ChangeError::Illegal(_))), "{text}");
        }
    }

    #[test]
    fn peers_are_a_set_of_reachable_addresses() {
        let mut settings = NameServerSettings::default();
        settings.set("controllerPeers", "b:9876; a:9876,[::1]:9876;").unwrap();
        assert_eq!(settings.peers(), ["[::1]:9876", "a:9876", "b:9876"]);
        for wrong in ["a", "a:0", "a:1;a:1", "0.0.0.0:9876", "a:1;a:2;a:3;a:4;a:5;a:6;a:7;a:8"] {
            assert!(matches!(settings.set("controllerPeers", wrong), Err(SetError::BadValue { .. })), "{wrong}");
        }
        assert!(settings.set("controllerHeartBeatTimeoutMills", "0").is_err());
    }

    #[test]
    fn no_request_changes_failover_and_a_response_shows_it_once_it_is_set() {
        let mut settings = NameServerSettings::default();
        let all = keys::list(&settings);
        let fixed = Vec::from_iter(all.iter().filter(|(key, _)| NameServerSettings::is_fixed(key)));
        assert_eq!(fixed.len(), 6);
        for (key, value) in &fixed {
            assert_eq!(settings.changed_by(&format!("{key}={value}")), Err(ChangeError::Protected), "{key}");
        }
        assert_eq!(settings.to_properties().lines().count(), all.len() - fixed.len());
        settings.set("outsidePort", "9877").unwrap();
        assert_eq!(settings.to_properties(), keys::to_properties(&settings));
    }
}
