//! Builds a server's settings from its files, its flags and the environment.

mod conflicts;
mod given;
mod implied;
mod places;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use anyhow::Result;
use serde::Serialize;

use self::places::absolute;
use super::args::{BrokerArgs, NameserverArgs};
use crate::actors::overrides::Overrides;
use crate::admin::failure::UsageError;
use crate::cli::support::environment::{self, nameserver_keys};
use crate::cli::support::layers::{Layers, STORE};
use crate::cli::support::output::tell;
use crate::config::broker::{BrokerConfig, BrokerSettings};
use crate::config::keys::{self, SetError};
use crate::config::nameserver::NameServerSettings;
use crate::config::pins::Pins;
use crate::config::security::APACHE_TLS_FILE;
use crate::config::security::SecurityConfig;
use crate::env::real;

pub use self::given::Given;
pub use self::places::{announce_store, holds_store};

const FAILOVER: &str = "enableFailover";
/// The keys that a flag with a listen address replaces.
pub(super) const LISTEN_KEYS: [&str; 2] = ["bindAddress", "listenPort"];

/// All settings of a NameServer.
#[derive(Default, Serialize)]
pub struct OfNameServer {
    #[serde(flatten)]
    pub settings: NameServerSettings,
    #[serde(flatten)]
    pub security: SecurityConfig,
    /// Whether `authenticationEnabled=false` was written.
    #[serde(skip)]
    pub is_told_open: bool,
    #[serde(skip)]
    pub(super) pins: Pins,
}

impl OfNameServer {
    fn apply(&mut self, layers: Layers) -> Result<()> {
        self.pins = layers.pins();
        layers.apply(self, OfNameServer::set)
    }

    fn set(&mut self, key: &str, value: &str) -> Result<(), SetError> {
        if SecurityConfig::has(key) { self.security.set(key, value) } else { self.settings.set(key, value) }
    }
}

/// Whether `key` is a NameServer setting that brokers lack. Among the keys that both servers have, `metaq up` passes
/// only the controller's keys to its NameServer.
fn is_nameserver_only_key(key: &str) -> bool {
    let has = |listed: Vec<(String, String)>| listed.iter().any(|(known, _)| known == key);
    has(nameserver_keys()) && !has(keys::list(&BrokerSettings::default()))
}

/// The settings of `metaq broker`.
pub fn broker(args: &BrokerArgs) -> Result<BrokerSettings> {
    let sets = Layers::sets(&args.set)?;
    let mut variables = environment::of_broker()?;
    let mut layers = Layers::default();
    if let Some(path) = &args.config {
        layers.file(path)?;
    }
    let root = match (sets.last(STORE), &args.data, variables.last(STORE).or(layers.last(STORE))) {
        (Some(root), ..) | (None, None, Some(root)) => PathBuf::from(root),
        (None, Some(data), _) => data.clone(),
        (None, None, None) => places::default_store()?,
    };
    let mut settings = in_store(BrokerConfig::default(), &root);
    if args.config.is_none() {
        layers.saved(&saved_path(&settings, &sets, &variables))?;
    }
    layers.overrides(&Overrides::of_broker(&real::env().disk, &root))?;
    if let Some(path) = &args.config {
        settings.config.broker_config_path = path.display().to_string();
        layers.remove("brokerConfigPath");
    }
    // Of the files only the `-c` file can name the store, and `--data` wins over it.
    if args.config.is_none() || args.data.is_some() {
        layers.remove(STORE);
    }
    if args.data.is_some() {
        variables.remove(STORE);
    }
    layers.extend(variables);
    if let Some(nameservers) = &args.nameservers {
        layers.flag("-n", "namesrvAddr", nameservers);
    }
    if let Some(id) = args.broker_id {
        layers.flag("--broker-id", "brokerId", &id.to_string());
        if id > 0 {
            layers.flag("--broker-id", "brokerRole", "SLAVE");
        } else if layers.last("brokerRole") == Some("SLAVE") {
            layers.fallback("--broker-id", "brokerRole", "MASTER");
        }
    }
    if args.failover {
        layers.flag("--failover", FAILOVER, "true");
    }
    layers.extend(sets);
    if let ("", Ok(nameservers)) = (layers.last("namesrvAddr").unwrap_or_default(), std::env::var("NAMESRV_ADDR")) {
        layers.fallback("NAMESRV_ADDR", "namesrvAddr", &nameservers);
    }
    default_tls_file(&mut layers);
    default_acl_file(&mut layers, args.config.as_deref());
    conflicts::apply(layers, &mut settings)?;
    settings.check_role().map_err(UsageError)?;
    settings.fit_budgets(real::env().disk.memory(), 1);
    Ok(settings)
}

/// The settings of a broker of `metaq up`. In rising precedence: `defaults`, the run-time changes saved in its store,
/// the environment, and `--set`.
pub fn member(defaults: BrokerConfig, data: &Path, sets: &[String], has_peers: bool) -> Result<BrokerSettings> {
    let sets = Layers::sets(sets)?;
    let mut variables = environment::of_broker()?;
    for (key, flag) in [(STORE, "--data"), ("listenPort", "--broker"), ("namesrvAddr", "--nameserver")] {
        if variables.last(key).is_some() {
            tell!("warning: `up` takes `{key}` from {flag}, not from the environment");
            variables.remove(key);
        }
    }
    let mut settings = in_store(defaults, sets.last(STORE).map_or(data, Path::new));
    settings.config.expect_shared_disk();
    let mut layers = Layers::default();
    layers.saved(&saved_path(&settings, &sets, &variables))?;
    layers.overrides(&Overrides::of_broker(&real::env().disk, Path::new(&settings.config.store_path_root_dir)))?;
    layers.remove(STORE);
    if has_peers {
        layers.flag("--peers", FAILOVER, "true");
    }
    layers.extend(variables);
    layers.extend(sets);
    layers.retain(|key| !is_nameserver_only_key(key));
    default_acl_file(&mut layers, None);
    conflicts::apply(layers, &mut settings)?;
    Ok(settings)
}

/// Defaults `tls.config.file` to the file that Apache's servers read, if it exists.
fn default_tls_file(layers: &mut Layers) {
    if layers.last("tls.config.file").is_none() && real::env().disk.exists(Path::new(APACHE_TLS_FILE)) {
        layers.fallback("the default", "tls.config.file", APACHE_TLS_FILE);
    }
}

/// Defaults `aclFile` to where Apache looks for `plain_acl.yml`. Without a RocketMQ home, it is beside the settings
/// file.
fn default_acl_file(layers: &mut Layers, settings_file: Option<&Path>) {
    let is_on = |key| layers.last(key).is_some_and(|value| value.eq_ignore_ascii_case("true"));
    if !layers.last("aclFile").unwrap_or_default().is_empty()
        || !is_on("aclEnable") && !is_on("migrateAuthFromV1Enabled")
    {
        return;
    }
    let home = layers
        .last("rocketmqHome")
        .map(str::to_owned)
        .filter(|home| !home.is_empty())
        .or(std::env::var("ROCKETMQ_HOME").ok());
    let file = home
        .map(|home| Path::new(&home).join("conf/plain_acl.yml"))
        .or(settings_file.map(|file| file.with_file_name("plain_acl.yml")));
    if let Some(file) = file {
        layers.fallback("the default", "aclFile", &file.display().to_string());
    }
}

fn in_store(config: BrokerConfig, root: &Path) -> BrokerSettings {
    BrokerConfig { store_path_root_dir: root.display().to_string(), ..config }.into()
}

/// The file in which a broker without `-c` saves its run-time changes.
fn saved_path(settings: &BrokerSettings, sets: &Layers, variables: &Layers) -> PathBuf {
    match sets.last("brokerConfigPath").or(variables.last("brokerConfigPath")) {
        None | Some("") => settings.config.settings_path(),
        Some(path) => PathBuf::from(path),
    }
}

/// The settings of `metaq nameserver`, with absolute paths, and its data folder.
pub fn nameserver(args: &Given<NameserverArgs>) -> Result<(OfNameServer, PathBuf)> {
    let sets = given(environment::of_nameserver()?, args.peers.peers.as_deref(), &args.set)?;
    let mut all = OfNameServer::default();
    let settings = &mut all.settings;
    let mut layers = Layers::default();
    if let Some(path) = &args.config {
        layers.file(path)?;
    }
    let data = if args.has("data") {
        args.data.clone()
    } else {
        places::default_nameserver_data(&args.data, sets.last("kvConfigPath").or(layers.last("kvConfigPath")))?
    };
    if let Some(path) = &args.config {
        settings.config_store_path = absolute(path);
        layers.remove("configStorePath");
    } else {
        layers
            .saved(&data.join(sets.last("configStorePath").map_or(settings.config_store_path.as_path(), Path::new)))?;
    }
    layers.overrides(&Overrides::of_nameserver(&real::env().disk, &data))?;
    layers.extend(sets);
    default_tls_file(&mut layers);
    implied::tls_mode(&mut layers);
    all.is_told_open = layers.says_open();
    all.apply(layers)?;
    let settings = &mut all.settings;
    settings.kv_config_path = absolute(&data.join(&settings.kv_config_path));
    settings.config_store_path = absolute(&data.join(&settings.config_store_path));
    Ok((all, data))
}

/// Adds `--peers` and `--set` to a NameServer's settings from the environment.
fn given(mut layers: Layers, peers: Option<&str>, sets: &[String]) -> Result<Layers> {
    if let Some(peers) = peers {
        layers.flag("--peers", "controllerPeers", peers);
    }
    layers.extend(Layers::sets(sets)?);
    Ok(layers)
}

/// The settings of the NameServer of `metaq up`: the run-time changes saved in its data folder, then its keys in the
/// environment and the flags. The caller adds the broker's security settings.
pub fn nameserver_in(data: &Path, peers: Option<&str>, sets: &[String]) -> Result<OfNameServer> {
    let mut sets = given(environment::of_nameserver()?, peers, sets)?;
    sets.retain(|key| NameServerSettings::is_fixed(key) || is_nameserver_only_key(key));
    let mut all = OfNameServer::default();
    let mut layers = Layers::default();
    layers
        .saved(&data.join(sets.last("configStorePath").map_or(all.settings.config_store_path.as_path(), Path::new)))?;
    layers.overrides(&Overrides::of_nameserver(&real::env().disk, data))?;
    layers.extend(sets);
    all.apply(layers)?;
    all.pins.add("--nameserver", &LISTEN_KEYS);
    Ok(all)
}

/// Replaces `bindAddress` by the address that `flag` names, with a warning if it had another explicit value.
pub fn override_bind_address(bind_address: &mut String, flag: &str, address: SocketAddr) {
    let ip = address.ip().to_string();
    if ![ip.as_str(), "0.0.0.0"].contains(&bind_address.as_str()) {
        tell!("warning: {flag} overrides bindAddress={bind_address}: listening on {ip}");
    }
    *bind_address = ip;
}
