//! Applies changes to a broker's settings from a file, the command line or a request.

use super::{BrokerConfig, BrokerSettings, SetError};
use crate::config::apache::Server;
use crate::config::{keys, near_miss, rows, security, values};

/// The text before the new address in the response to a request that has changed the broker's advertised address.
pub(crate) const MOVED_TO: &str = "routes now name this broker as ";

/// A key in a properties text that was ignored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Warning {
    /// The key is unknown, perhaps misspelt.
    Unknown(SetError),
    /// The key belongs to RocketMQ and has no effect here. Only the response to a request reports it.
    WithoutEffect {
        /// The key.
        key: String,
    },
}

impl std::fmt::Display for Warning {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Warning::Unknown(error) => write!(f, "{error}"),
            Warning::WithoutEffect { key } => write!(f, "setting `{key}` has no effect here"),
        }
    }
}

/// The result of an UPDATE_BROKER_CONFIG request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Update {
    /// Keys whose new values take effect at once.
    pub now: Vec<String>,
    /// Keys whose new values need a restart.
    pub at_next_start: Vec<String>,
    /// Keys that were ignored, with the reasons.
    pub ignored: Vec<Warning>,
    /// The keys and values that were accepted.
    pub changes: Vec<(String, String)>,
}

impl std::fmt::Display for Update {
    /// Lists the keys that need a restart or were ignored. Writes nothing if all changes take effect at once.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut separator = "";
        if !self.at_next_start.is_empty() {
            write!(f, "restart required for: {}", self.at_next_start.join(", "))?;
            separator = "; ";
        }
        for warning in &self.ignored {
            write!(f, "{separator}ignored: {warning}")?;
            separator = "; ";
        }
        Ok(())
    }
}

/// Why no setting was changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UpdateError {
    /// The request names a key that cannot be changed at run time.
    #[error("Can not update config in black list.")]
    Protected,
    /// A value is invalid.
    #[error(transparent)]
    Value(#[from] SetError),
    /// The change of a path or file size would keep the existing store from opening.
    #[error(
        "the store's paths and file sizes cannot be changed by request: the broker would not find its files after a restart"
    )]
    Store,
    /// `brokerRole` and `brokerId` would contradict each other.
    #[error("{0}")]
    Role(String),
}

impl BrokerSettings {
    /// Applies all keys of a properties text. Unknown keys are returned as warnings, unless they resemble a security
    /// setting or one that would keep more. Such a key or an invalid value is an error.
    pub fn apply(&mut self, text: &str) -> Result<Vec<Warning>, SetError> {
        let mut warnings = Vec::new();
        let mut unknown = Vec::new();
        for (key, value) in keys::pairs(Server::Broker, text)? {
            match self.set(&key, &value).map_err(|error| near_miss::at_start(&key, error)) {
                Ok(()) => {}
                Err(error @ SetError::UnknownKey { .. }) => {
                    warnings.push(Warning::Unknown(error));
                    unknown.push((key, value));
                }
                Err(error) => return Err(error),
            }
        }
        unknown.iter().try_for_each(|(key, value)| near_miss::check_keeping(self, key, value))?;
        Ok(warnings)
    }

    /// Sets one key from text.
    pub fn set(&mut self, key: &str, value: &str) -> Result<(), SetError> {
        self.replace(key, value).map(drop)
    }

    /// Applies the properties text of an UPDATE_BROKER_CONFIG request: all keys or none. Unknown keys are ignored, as
    /// in RocketMQ, and listed in the result, unless they resemble a setting that would keep more.
    pub fn update(&mut self, text: &str) -> Result<Update, UpdateError> {
        let pairs = keys::requested_pairs(Server::Broker, text)?;
        let (repeated, pairs): (Vec<_>, Vec<_>) = pairs.into_iter().partition(|pair| self.repeats_security(pair));
        if pairs.iter().any(|(key, _)| self.config.is_protected(key)) {
            return Err(UpdateError::Protected);
        }
        let mut changed = self.clone();
        let mut update = Update::default();
        let mut unknown = Vec::new();
        update.ignored.extend(repeated.into_iter().map(|(key, _)| Warning::WithoutEffect { key }));
        for (key, value) in pairs {
            match changed.replace(&key, &value) {
                Ok(Some(before)) => {
                    if before != changed {
                        values::check_requested(&key, &value)
                            .map_err(|reason| SetError::bad_value(&key, &value, reason))?;
                    }
                    let key_list = if rows::of(&key).is_live { &mut update.now } else { &mut update.at_next_start };
                    key_list.push(key.clone());
                    update.changes.push((key, value));
                }
                Ok(None) => update.ignored.push(Warning::WithoutEffect { key }),
                Err(error @ SetError::UnknownKey { .. }) => {
                    update.ignored.push(Warning::Unknown(error));
                    unknown.push((key, value));
                }
                Err(error) => return Err(error.into()),
            }
        }
        for (key, value) in &unknown {
            near_miss::check_requested(&changed, key, value)?;
        }
        if keys::merged(self, &changed, &rows::broker_keys(|row| row.locates_store)) != *self {
            return Err(UpdateError::Store);
        }
        changed.config.check_role().map_err(UpdateError::Role)?;
        if let Some((key, value)) = update.changes.iter().find(|(key, _)| key == "listenPort" || key == "haListenPort")
        {
            changed.config.check_ports().map_err(|reason| SetError::bad_value(key, value, reason))?;
        }
        *self = changed;
        Ok(update)
    }

    /// A copy of these settings with `newer`'s values for the keys that change without a restart.
    pub fn with_runtime_keys_of(&self, newer: &BrokerSettings) -> BrokerSettings {
        keys::merged(self, newer, &rows::broker_keys(|row| row.is_live))
    }

    /// Sets one key, and returns the previous settings; `None` if the key has no effect in metaq.
    fn replace(&mut self, key: &str, value: &str) -> Result<Option<BrokerSettings>, SetError> {
        let Some(mut changed) = keys::changed(self, Server::Broker, key, value)? else { return Ok(None) };
        changed.carry_over(self, key);
        changed.config.check().map_err(|reason| SetError::bad_value(key, value, reason))?;
        Ok(Some(std::mem::replace(self, changed)))
    }

    /// Restores the fields that are not keys, after `self` was made from `before` by setting `key`.
    fn carry_over(&mut self, before: &Self, key: &str) {
        self.min_in_sync_is_set.0 = before.min_in_sync_is_set.0 || key == "minInSyncReplicas";
        self.segment_size_is_set.0 = before.segment_size_is_set.0 || key == super::SEGMENT_SIZE_KEY;
        self.other_stores = before.other_stores;
        self.pins.clone_from(&before.pins);
        self.note_set_budgets(before, key);
        if matches!(key, "diskMaxUsedSpaceRatio" | "diskSpaceCleanForciblyRatio" | "diskSpaceWarningLevelRatio") {
            self.config.on_disk_ratio_set();
        }
    }

    /// Whether the pair only repeats the current value of a security setting, as when a tool sends a whole file. Always
    /// false for a secret, because the response would confirm a guess.
    fn repeats_security(&self, (key, value): &(String, String)) -> bool {
        let is_same = |changed: Option<BrokerSettings>| changed.is_none_or(|changed| changed == *self);
        is_about_security(key)
            && !security::is_secret(key)
            && keys::changed(self, Server::Broker, key, value).is_ok_and(is_same)
    }
}

impl BrokerConfig {
    /// Whether requests are forbidden to change `key`.
    pub fn is_protected(&self, key: &str) -> bool {
        let listed = self.config_black_list.split(';').any(|it| it.trim() == key);
        // The store's paths are refused only if they change.
        listed
            || key == "rocketmqHome"
            || key == "configBlackList"
            || is_about_security(key)
            || (values::is_path(key) && !rows::of(key).locates_store)
    }
}

fn is_about_security(key: &str) -> bool {
    // These keys decide where messages are uploaded, which program runs, and whether a copy of the store may delete
    // messages.
    let bucket = [
        "Url",
        "PathStyle",
        "Region",
        "TrustCertPath",
        "ReadOnly",
        "RoleArn",
        "TokenFile",
        "Encryption",
        "KmsKeyId",
        "Proxy",
    ];
    let is_about_bucket =
        key.strip_prefix("tieredStore").is_some_and(|rest| bucket.contains(&rest) || rest.starts_with("Credentials"));
    security::default_of(key).is_some() || key == "metricsPlainText" || is_about_bucket
}

#[cfg(test)]
mod tests {
    use super::super::FlushDiskType;
    use super::*;

    #[test]
    fn reads_a_broker_conf() {
        let mut settings = BrokerSettings::default();
        let text = "brokerClusterName = C\nbrokerName=broker-a\nbrokerId=0\nbrokerIP1=10.0.0.1\nflushDiskType=ASYNC_FLUSH\n\
                    brokerRole=ASYNC_MASTER\nlistenPort=10921\nsendMessageThreadPoolNums=64\nbrokername=x\nqqqq=1\n";
        let warnings = settings.apply(text).unwrap();
        assert_eq!(settings.config.broker_ip1, "10.0.0.1");
        assert_eq!(settings.config.flush_disk_type, FlushDiskType::AsyncFlush);
        assert_eq!((settings.config.listen_port, settings.config.ha_port()), (10921, 10922));
        let warnings: Vec<String> = warnings.iter().map(Warning::to_string).collect();
        assert_eq!(warnings, ["unknown setting `brokername`, did you mean `brokerName`?", "unknown setting `qqqq`",]);
    }

    #[test]
    fn values_that_do_not_fit_are_errors_and_change_nothing() {
        let mut settings = BrokerSettings::default();
        for (key, value) in [
            ("listenPort", "70000"),
            ("listenPort", "x"),
            ("autoCreateTopicEnable", "yes"),
            ("flushDiskType", "NEVER_FLUSH"),
            ("messageDelayLevel", "1s 2x"),
            ("mappedFileSizeConsumeQueue", "21"),
            ("maxMessageSize", "-1"),
            ("brokerRole", "FOLLOWER"),
            ("brokerName", "a b"),
            ("brokerClusterName", ""),
            ("brokerPermission", "16"),
        ] {
            let error = settings.set(key, value).unwrap_err();
            assert!(error.to_string().starts_with(&format!("`{value}` is not a valid value for `{key}`: ")), "{error}");
        }
        assert_eq!(settings, BrokerSettings::default());
    }

    #[test]
    fn requests_change_all_or_nothing_and_no_protected_key() {
        let mut settings = BrokerSettings::default();
        let update = settings.update("brokerPermission=4\nlistenPort=10921\nnoSuchKey=1\n").unwrap();
        assert_eq!(update.now, ["brokerPermission"]);
        assert_eq!(update.at_next_start, ["listenPort"]);
        assert_eq!(update.to_string(), "restart required for: listenPort; ignored: unknown setting `noSuchKey`");
        assert_eq!(update.changes.len(), 2);
        let running = BrokerSettings::default().with_runtime_keys_of(&settings).config;
        assert_eq!((running.broker_permission, running.listen_port), (4, 10911), "the port counts at the next start");
        assert!(settings.config.is_readable() && !settings.config.is_writable());
        for text in ["traceOn=false\nbrokerConfigPath=x", "rocketmqHome=/", "configBlackList="] {
            assert_eq!(settings.update(text), Err(UpdateError::Protected));
        }
        assert!(settings.update("traceOn=false\nfileReservedTime=never").is_err());
        assert!(settings.config.trace_on, "nothing was changed");
    }

    #[test]
    fn a_disk_ratio_ends_the_automatic_free_space_but_not_a_number() {
        let enough = |text: &str| {
            let mut settings = BrokerSettings::default();
            settings.config.expect_shared_disk();
            settings.update(text).map(|_| settings.config.enough_free_bytes())
        };
        assert_eq!(BrokerSettings::default().config.enough_free_bytes(), None);
        assert_eq!(enough("fileReservedTime=1"), Ok(Some(16 << 30)));
        assert_eq!(enough("diskSpaceWarningLevelRatio=90"), Ok(None), "also with its default value");
        assert_eq!(enough("diskSpaceEnoughBytes=5\ndiskMaxUsedSpaceRatio=60"), Ok(Some(5)));
        assert_eq!(enough("diskMaxUsedSpaceRatio=60\ndiskSpaceEnoughBytes=5"), Ok(Some(5)));
        assert!(enough("diskSpaceEnoughBytes=16GiB").is_err());
    }
}
