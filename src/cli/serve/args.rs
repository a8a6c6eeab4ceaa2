//! The argument structs of `metaq up`, `nameserver` and `broker`.

use std::path::PathBuf;

use clap::Args;

use crate::cli::commands::broker::BrokerCommand;

/// Arguments of `metaq up`.
#[derive(Debug, Args)]
pub struct UpArgs {
    /// Data directory; created if missing and kept across restarts
    #[arg(long, value_name = "DIR", default_value = "./metaq-data")]
    pub data: PathBuf,
    /// NameServer listen address (default: port 9876 at the broker's address, and on loopback)
    #[arg(long, value_name = "HOST:PORT", default_value = "0.0.0.0:9876", hide_default_value = true)]
    pub nameserver: String,
    /// Broker listen address, whose host is also advertised to clients. The VIP channel of old clients uses this port -
    /// 2
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:10911")]
    pub broker: String,
    /// Slaves to start in the same process. Slave N listens on the broker's port + 10 × N and keeps its data in
    /// `slave-N` in the data directory
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = clap::value_parser!(u16).range(0..=9))]
    pub slaves: u16,
    /// Set a broker.conf or namesrv.conf key; repeatable
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,
    /// Print the first broker's settings, and exit with an error if a start would refuse them
    #[arg(short = 'p', long)]
    pub print: bool,
}

/// Arguments of `metaq nameserver`.
#[derive(Debug, Args)]
pub struct NameserverArgs {
    /// Settings file with RocketMQ's namesrv.conf keys
    #[arg(short = 'c', long = "config", alias = "configFile", value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Listen address (default: `bindAddress` and `listenPort`, which default to 0.0.0.0:9876)
    #[arg(long, value_name = "HOST:PORT")]
    pub listen: Option<String>,
    /// Parent of the `namesrv` data directory (default: ./metaq-data if it has NameServer files, otherwise $HOME)
    #[arg(long, value_name = "DIR", default_value = "./metaq-data", hide_default_value = true)]
    pub data: PathBuf,
    /// Set a namesrv.conf key; repeatable, overrides the file
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,
    /// Print all settings with their values, and exit with an error if a start would refuse them
    #[arg(short = 'p', long, alias = "printConfigItem")]
    pub print: bool,
}

/// Arguments of `metaq broker`.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct BrokerArgs {
    /// Administer running brokers; without a subcommand, start a broker
    #[command(subcommand)]
    pub command: Option<BrokerCommand>,
    /// Settings file with RocketMQ's broker.conf keys
    #[arg(short = 'c', long = "config", alias = "configFile", value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// NameServer addresses, separated by `;` (default: `namesrvAddr`, then NAMESRV_ADDR)
    #[arg(short = 'n', long = "namesrv", alias = "namesrvAddr", value_name = "HOST:PORT")]
    pub nameservers: Option<String>,
    /// Store directory (default: `storePathRootDir`, then ./store if it holds a store, then $HOME/store)
    #[arg(long, value_name = "DIR")]
    pub data: Option<PathBuf>,
    /// Listen address (default: `bindAddress` and `listenPort`, which default to 0.0.0.0:10911)
    #[arg(long, value_name = "HOST:PORT")]
    pub listen: Option<String>,
    /// 0 for the master of this brokerName, any other id for a slave; sets brokerId and brokerRole
    #[arg(long, value_name = "ID")]
    pub broker_id: Option<u64>,
    /// Set a broker.conf key; repeatable, overrides the file
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,
    /// Print all settings with their values, and exit with an error if a start would refuse them
    #[arg(short = 'p', long, alias = "printConfigItem")]
    pub print: bool,
}
