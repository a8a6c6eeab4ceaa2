//! `metaq up --slaves`: the members of one replica group in one process.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Result;

use super::addresses::with_port;
use super::args::UpArgs;
use super::{own_brokers, settings};
use crate::actors::state::KnownGroup;
use crate::admin::failure::UsageError;
use crate::config::broker::{BrokerConfig, BrokerRole, BrokerSettings};
use crate::env::{Env, Listener, Retry, real};
use crate::server::{BrokerHandle, store_name};

/// How long `up` waits for its slaves.
const SYNC_LIMIT: Duration = Duration::from_secs(60);

/// The port offset from one member to the next. Each uses three ports: its own, the next one for replication, and the
/// one two below for the VIP channel.
const PORTS_BETWEEN: u16 = 10;

/// The broker id of member 0 after another member was promoted. The other slaves use their member numbers.
const FIRST_MASTER_AS_SLAVE: u64 = 99;

fn member_data(args: &UpArgs, member: u16) -> PathBuf {
    if member == 0 { args.data.clone() } else { args.data.join(format!("slave-{member}")) }
}

/// The member that is the master: 0, or the one that was promoted last.
pub fn master_member(env: &Env, args: &UpArgs) -> Result<u16> {
    let folders = (0..=u16::MAX).map(|member| member_data(args, member));
    let stores: Vec<PathBuf> = folders.take_while(|folder| env.disk.exists(&folder.join("config"))).collect();
    // The promotion recorded in a single store may be from another replica group, so it is ignored.
    if stores.len() < 2 {
        return Ok(0);
    }
    let groups = stores.iter().map(|store| Ok(KnownGroup::open(env, store)?.get())).collect::<Result<Vec<_>>>()?;
    match groups.iter().max_by_key(|group| group.state_version).map_or(0, |group| group.promoted_id) {
        id if id >= stores.len() as u64 => Ok(0),
        id if id <= u64::from(args.slaves) => Ok(id as u16),
        id => Err(UsageError(format!("slave {id} was promoted to be the master: start with `--slaves {id}`")).into()),
    }
}

/// The settings of a member. `--set brokerRole` applies only to the master: a slave stays a slave.
pub fn member_config(
    args: &UpArgs,
    sets: &[String],
    address: SocketAddr,
    id: u16,
    is_master: bool,
    has_peers: bool,
) -> Result<BrokerSettings> {
    let data = member_data(args, id);
    let mut config = BrokerConfig::default();
    if !address.ip().is_unspecified() {
        config.broker_ip1 = address.ip().to_string();
    }
    let mut settings = settings::member(config, &data, sets, has_peers)?;
    settings::override_bind_address(&mut settings.config.bind_address, "--broker", address);
    let pins = &mut settings.pins.0;
    pins.add("--broker", &settings::LISTEN_KEYS);
    pins.add("--nameserver", &["namesrvAddr"]);
    let config = &mut settings.config;
    if config.broker_name.is_empty() {
        // The slaves' stores are in a folder of the first store, and have its name.
        let first = if id == 0 { Path::new(&config.store_path_root_dir) } else { &args.data };
        config.broker_name = store_name::kept_or(&real::env(), first, store_name::DEFAULT)?;
    }
    config.listen_port = member_port(address.port(), id)?;
    config.advertised_port = member_port(config.advertised_port, id)?;
    config.outside_address = with_port(&config.outside_address, |port| member_port(port, id))?;
    if !is_master {
        config.broker_id = if id == 0 { FIRST_MASTER_AS_SLAVE } else { u64::from(id) };
        config.broker_role = BrokerRole::Slave;
        // The master's port serves the whole group, also after a promotion.
        config.grpc_server_port = 0;
        pins.add("--slaves", &["brokerId", "brokerRole", "grpcServerPort"]);
        pins.starts_as_slave = true;
    }
    if id > 0 {
        config.store_path_root_dir = data.display().to_string();
        config.store_path_commit_log = String::new();
        config.ha_listen_port = 0;
        pins.add("--slaves", &["advertisedPort", "haListenPort", "outsideAddress"]);
    }
    Ok(settings)
}

/// The port of member `id`, from that of member 0. Port 0 stays 0.
fn member_port(first: u16, id: u16) -> Result<u16> {
    let above = |port: u16| port.checked_add(PORTS_BETWEEN * id);
    match first {
        0 => Ok(0),
        port => above(port).ok_or_else(|| UsageError(format!("there is no port for slave {id} above {port}")).into()),
    }
}

pub async fn start_members(
    env: &Env,
    configs: Vec<BrokerSettings>,
    address: SocketAddr,
    mut grpc: Option<Box<dyn Listener>>,
    has_peers: bool,
    members: &mut Vec<BrokerHandle>,
) -> Result<()> {
    for settings in configs {
        let address = SocketAddr::new(address.ip(), settings.config.listen_port);
        let member = BrokerHandle::start(env, settings, address, grpc.take()).await?;
        own_brokers::add(env, &member);
        // Wait for the registration: the next member looks up its master at once, and clients look up routes after
        // `ready`. With peers do not wait, since they may not run yet.
        if !has_peers {
            member.registered().await;
        }
        members.push(member);
    }
    Ok(())
}

/// Waits until all slaves are in sync; `false` after [`SYNC_LIMIT`], which a large log can exceed.
pub async fn until_in_sync(env: &Env, master: &BrokerHandle, slaves: usize) -> bool {
    let are_in_sync = || slaves == 0 || master.ha_status().in_sync > slaves;
    Retry::every(&env.clock, Duration::from_millis(20)).within(SYNC_LIMIT).until(are_in_sync).await
}
