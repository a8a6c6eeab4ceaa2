//! `metaq secure add`: makes the folder of a further host of a secure cluster, and prints its start line.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result, anyhow};
use clap::Args;
use serde_json::json;

use super::folder::{AUTHORITY, CERTIFICATE, INNER_CREDENTIALS, KEY};
use super::init::{
    AUTHORITY_KEY, BROKER_PORT, Node, PEERS, SERVICE_ADDRESS, SHARED_NAMES, create_all, name, node, node_files,
    service, with_port,
};
use crate::admin::Failure;
use crate::admin::text::{quoted, words};
use crate::cli::support::output::{say, tell};
use crate::config::encoding;
use crate::env::{Env, real};
use crate::net::tls::Authority;

const FILE_BYTES_MAX: usize = 64 << 10;

#[derive(Debug, Args)]
pub struct AddArgs {
    /// The host as clients and other nodes reach it. PORT is its NameServer's (default: 9876)
    #[arg(value_name = "HOST[:PORT]", value_parser = node)]
    host: Node,
    /// The folder of `metaq secure init`
    dir: PathBuf,
    /// Print the start line of a member of this replica group, without a NameServer
    #[arg(long, value_name = "NAME")]
    broker_name: Option<String>,
    /// Print the line of a standby at a second site. Its certificate also serves after a take-over
    #[arg(long, conflicts_with = "broker_name")]
    standby: bool,
    /// The cluster's NameServers, separated by `;` (default: those that `metaq secure init` was given)
    #[arg(long, value_name = "HOST:PORT;...")]
    peers: Option<String>,
    /// The address of a load balancer in front of the replica group. It goes into the certificate and the start line (default,
    /// without --broker-name: the one that `metaq secure init` was given)
    #[arg(long, value_name = "HOST:PORT", value_parser = service)]
    service_address: Option<Node>,
    /// Another host name or IP address for the certificate, beside those that `metaq secure init` gave all hosts; repeatable
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = name)]
    also_name: Vec<String>,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

/// Runs `metaq secure add`. The folder gets no admin.secret, because an added host replicates the cluster's users.
pub fn add(args: &AddArgs) -> Result<ExitCode> {
    let env = real::env();
    let folder = args.dir.join(args.host.label());
    if env.disk.exists(&folder) {
        return Err(Failure::refused(format!("{} exists", folder.display()))
            .hint("move it away to make a new one")
            .into());
    }
    let certificate = read(&env, &args.dir.join(AUTHORITY))?;
    let key = read(&env, &args.dir.join(AUTHORITY_KEY))?;
    let authority = Authority::reopen(&certificate, &key, env.clock.now())
        .map_err(|why| anyhow!("{}: {why}", args.dir.display()))?;
    let first_peers = read(&env, &args.dir.join(PEERS));
    // `--peers` can be the future list, which already names a new host.
    let is_new_host = first_peers.as_ref().is_ok_and(|peers| !args.is_among(peers));
    let peers = match &args.peers {
        Some(peers) => peers.clone(),
        None => first_peers.context("name the NameServers with --peers")?.trim().to_owned(),
    };
    let service = service_address(&env, args)?;
    let shared = [(AUTHORITY, certificate), (INNER_CREDENTIALS, inner_credentials(&env, &args.dir)?)];
    let hosts = std::iter::once(&args.host).chain(&service).map(|it| &it.host);
    let mut names = Vec::from_iter(hosts.chain(&args.also_name).cloned());
    for shared in shared_names(&env, args)? {
        if !names.contains(&shared) {
            names.push(shared);
        }
    }
    create_all(&env, &node_files(&authority, &folder, names, &shared).context("cannot make the certificate")?)?;

    let line = args.start_line(&folder, &peers, service.as_ref());
    if args.json {
        say!("{}", json!({ "host": args.host.host, "folder": folder.display().to_string(), "command": line }));
        return Ok(ExitCode::SUCCESS);
    }
    let is_renewal = args.broker_name.is_none() && !args.standby && !is_new_host && args.is_among(&peers);
    if is_renewal {
        tell!(
            "{} is a node already: copy {CERTIFICATE} and {KEY} of {} over its own, which needs no restart; its line stays",
            args.host.host,
            folder.display()
        );
    } else {
        tell!("copy {} to that host, and run its line there", folder.display());
    }
    say!("{:<11} {}", args.host.label(), line.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" "));
    match &args.broker_name {
        Some(name) => tell!(
            "hint: {}",
            words!("a new replica group gets its topics with `metaq broker init {} --from OTHER`", name)
        ),
        None if is_renewal => {}
        None if args.standby => tell!("hint: `metaq standby list` shows how far it is behind"),
        None => tell!(
            "hint: {}",
            words!("let its controller vote with `metaq cluster controllers --add {}`", args.host.address())
        ),
    }
    Ok(ExitCode::SUCCESS)
}

impl AddArgs {
    fn is_among(&self, peers: &str) -> bool {
        peers.split(';').any(|peer| peer.trim().eq_ignore_ascii_case(&self.host.address()))
    }

    fn start_line(&self, folder: &Path, peers: &str, service: Option<&Node>) -> Vec<String> {
        let listen = if self.host.host.contains(':') { "::" } else { "0.0.0.0" };
        let mut words = vec!["metaq".to_owned()];
        let mut flags = vec![("--secure-dir", folder.display().to_string())];
        match &self.broker_name {
            Some(name) => {
                words.extend(["broker", "--failover"].map(str::to_owned));
                flags.push(("--data", "metaq-data".to_owned()));
                flags.push(("-n", peers.to_owned()));
                flags.push(("--advertise", with_port(&self.host.host, BROKER_PORT)));
                flags.push(("--set", format!("brokerName={name}")));
            }
            None => {
                words.push("up".to_owned());
                flags.extend(self.host.port.map(|port| ("--nameserver", with_port(listen, port))));
                flags.push(("--broker", with_port(listen, BROKER_PORT)));
                let is_listed = self.standby || self.is_among(peers);
                flags.push((
                    "--peers",
                    if is_listed { peers.to_owned() } else { format!("{peers};{}", self.host.address()) },
                ));
                if self.standby {
                    // A standby's name cannot have the colons of an IPv6 address.
                    flags.push(("--standby", self.host.host.replace(':', "-")));
                }
            }
        }
        if !self.standby
            && let Some(service) = service
        {
            flags.push(("--service-address", service.address()));
        }
        words.extend(flags.into_iter().flat_map(|(flag, value)| [flag.to_owned(), value]));
        words
    }
}

fn read(env: &Env, file: &Path) -> Result<String> {
    let unreadable = || format!("cannot read {}", file.display());
    let bytes = env.disk.read_to_end(file, FILE_BYTES_MAX).with_context(unreadable)?;
    Ok(encoding::decode(&bytes).map_err(anyhow::Error::msg).with_context(unreadable)?.into_owned())
}

/// The service address: that of the flag, or else that of `secure init`, which applies only to the replica groups of
/// `metaq up`. Up to 0.5.0, `secure init` did not record it.
fn service_address(env: &Env, args: &AddArgs) -> Result<Option<Node>> {
    if args.service_address.is_some() {
        return Ok(args.service_address.clone());
    }
    let file = args.dir.join(SERVICE_ADDRESS);
    if !env.disk.exists(&file) {
        tell!(
            "warning: {} is missing; if the cluster has a service address, add `--service-address` to the line",
            file.display()
        );
        return Ok(None);
    }
    let text = read(env, &file)?;
    let text = text.trim();
    if text.is_empty() {
        return Ok(None);
    }
    let recorded = service(text).map_err(|why| anyhow!("{}: {why}", file.display()))?;
    if args.broker_name.is_some() {
        tell!(
            "warning: the line has no `--service-address`; behind the balancer, a replica group needs a port of its own"
        );
        return Ok(None);
    }
    Ok(Some(recorded))
}

/// The names that `secure init` has put into all certificates. Before 0.5.0 it did not record them.
fn shared_names(env: &Env, args: &AddArgs) -> Result<Vec<String>> {
    let file = args.dir.join(SHARED_NAMES);
    if !env.disk.exists(&file) {
        if args.also_name.is_empty() && args.service_address.is_none() {
            tell!(
                "warning: {} is missing, so the certificate names only the host; with a balancer, add `--also-name`",
                file.display()
            );
        }
        return Ok(Vec::new());
    }
    let text = read(env, &file)?;
    let names = text.split_whitespace();
    names.map(|it| name(it).map_err(|why| anyhow!("{}: `{it}`: {why}", file.display()))).collect()
}

/// Reads the inner credentials from the other hosts' folders. Fails unless they are all the same.
fn inner_credentials(env: &Env, dir: &Path) -> Result<String> {
    let files = env.disk.read_dir(dir)?.into_iter().map(|entry| dir.join(entry.name).join(INNER_CREDENTIALS));
    let mut all =
        files.filter(|file| env.disk.exists(file)).map(|file| read(env, &file)).collect::<Result<Vec<_>>>()?;
    all.dedup();
    match <[String; 1]>::try_from(all) {
        Ok([credentials]) => Ok(credentials),
        Err(_) => {
            let failure = Failure::refused(format!(
                "the hosts' folders in {} do not all have the same {INNER_CREDENTIALS}",
                dir.display()
            ));
            Err(failure.hint("copy that of a running node into each of them").into())
        }
    }
}
