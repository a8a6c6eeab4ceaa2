//! The argument structs of `metaq up`, `nameserver` and `broker`.

use std::path::PathBuf;

use clap::Args;

use super::addresses::{AddressArgs, OutsidePortArgs};
use super::apply::ApplyAtStart;
use super::grpc::GrpcArgs;
use super::peers::PeersArgs;
use super::secure::SecureArgs;
use crate::cli::commands::broker::BrokerCommand;
use crate::cli::support::output::LogArgs;
use crate::config::group_layout::GROUPS_MAX;
use crate::http::HttpArgs;

/// The flags of `up` that conflict with `--standby`: those about clients, or about which brokers to run.
const NOT_WITH_STANDBY: [&str; 10] = [
    "slaves",
    "groups",
    "temporary",
    "secure",
    "apply",
    "advertise",
    "service_address",
    "outside_address",
    "outside_port",
    "grpc",
];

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
    /// For tests: use ASYNC_FLUSH and small files in a new folder in TMPDIR, and remove it at the end
    #[arg(long, conflicts_with_all = ["data", "peers"])]
    pub temporary: bool,
    #[command(flatten)]
    pub peers: PeersArgs,
    /// Copy every replica group of the cluster at --peers, and serve no client. The cluster calls this standby NAME
    /// (default: this machine's name)
    #[arg(long, value_name = "NAME", num_args = 0..=1, default_missing_value = "", conflicts_with_all = NOT_WITH_STANDBY)]
    pub standby: Option<String>,
    /// Replica groups to run a member of: broker-a, broker-b and so on. Group N listens on the broker's port + 100 × (N - 1),
    /// and keeps its data in `group-N` in the data directory
    #[arg(long, value_name = "N", default_value_t = 1, conflicts_with = "slaves")]
    #[arg(value_parser = clap::value_parser!(u16).range(1..=i64::from(GROUPS_MAX)))]
    pub groups: u16,
    #[command(flatten)]
    pub secure: SecureArgs,
    #[command(flatten)]
    pub apply: ApplyAtStart,
    #[command(flatten)]
    pub addresses: AddressArgs,
    #[command(flatten)]
    pub outside: OutsidePortArgs,
    #[command(flatten)]
    pub grpc: GrpcArgs,
    #[command(flatten)]
    pub http: HttpArgs,
    #[command(flatten)]
    pub log: LogArgs,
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
    #[command(flatten)]
    pub outside: OutsidePortArgs,
    #[command(flatten)]
    pub peers: PeersArgs,
    /// Require TLS, and credentials for changes, with the files that `metaq secure` made for this host. The data
    /// directory remembers the folder
    #[arg(long, value_name = "DIR")]
    pub secure_dir: Option<PathBuf>,
    #[command(flatten)]
    pub http: HttpArgs,
    #[command(flatten)]
    pub log: LogArgs,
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
    /// Let the controllers elect the master among the brokers of this brokerName. The NameServers need --peers. Sets
    /// enableFailover
    #[arg(long)]
    pub failover: bool,
    /// As with Apache's `mqbroker`: serve gRPC clients, on port 8081 unless --grpc or grpcServerPort names another
    #[arg(long)]
    pub enable_proxy: bool,
    /// Require TLS and credentials, with the files that `metaq secure` made for this host. The store remembers the folder
    #[arg(long, value_name = "DIR")]
    pub secure_dir: Option<PathBuf>,
    #[command(flatten)]
    pub addresses: AddressArgs,
    #[command(flatten)]
    pub grpc: GrpcArgs,
    #[command(flatten)]
    pub http: HttpArgs,
    #[command(flatten)]
    pub log: LogArgs,
}
