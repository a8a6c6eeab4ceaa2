//! `metaq secure init`: creates the certificates and secrets of a secure cluster, and prints each node's start line.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result};
use clap::{Args, Subcommand};
use serde_json::json;

use super::ADMIN;
use super::add::{AddArgs, add};
use super::folder::{ADMIN_SECRET, AUTHORITY, CERTIFICATE, INNER_CREDENTIALS, KEY};
use crate::admin::Failure;
use crate::admin::text::quoted;
use crate::cli::serve::peers::is_loopback;
use crate::cli::support::contexts::Contexts;
use crate::cli::support::login::Login;
use crate::cli::support::output::{say, tell};
use crate::config::controller::{check_peer, check_peers};
use crate::config::values;
use crate::env::{Disk, Env, OpenMode, real};
use crate::net::tls::Authority;
use crate::server::{new_inner_credentials, new_secret};

/// The name of the context in the `connect` line.
pub(super) const CONTEXT: &str = "cluster";
pub(super) const AUTHORITY_KEY: &str = "ca.key";
/// The file with the list of NameServers, for the start lines of hosts that are added later.
pub(super) const PEERS: &str = "peers";
/// The file with the names that all certificates have, such as the load balancer's, one per line.
pub(super) const SHARED_NAMES: &str = "names";
/// The file with the service address; empty if there is none.
pub(super) const SERVICE_ADDRESS: &str = "service-address";
const NAMESERVER_PORT: u16 = 9876;
pub(super) const BROKER_PORT: usize = 10911;
/// The offset between the broker ports of nodes on the same host.
const PORTS_BETWEEN: usize = 10;

/// Prepare a cluster with TLS and users: init, add
#[derive(Debug, Args)]
pub struct SecureCommands {
    #[command(subcommand)]
    command: SecureCommand,
}

#[derive(Debug, Subcommand)]
enum SecureCommand {
    /// Make the certificates and secrets of a cluster, and print each node's start line
    ///
    /// Creates a certificate authority, a certificate for each host, the inner credentials and the secret of the super user
    /// `admin`. Each host gets a folder in DIR: copy it there, and run its line.
    Init(InitArgs),
    /// Make the folder of a further host, and print its start line
    ///
    /// DIR is the folder of `metaq secure init`, with ca.key and the folder of at least one host.
    Add(AddArgs),
}

#[derive(Debug, Args)]
struct InitArgs {
    /// The nodes as clients and other nodes reach them, separated by `,`. PORT is the NameServer's (default: 9876)
    #[arg(long, value_name = "HOST[:PORT]", required = true, value_delimiter = ',', value_parser = node)]
    hosts: Vec<Node>,
    /// The address of a load balancer in front of all nodes. It goes into the certificates and the start lines
    #[arg(long, value_name = "HOST:PORT", value_parser = service)]
    service_address: Option<Node>,
    /// Another host name or IP address for all certificates; repeatable
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = name)]
    also_name: Vec<String>,
    /// Print JSON
    #[arg(long)]
    json: bool,
    /// Where the files go. It has to be missing or empty
    dir: PathBuf,
}

#[derive(Clone, Debug)]
pub(super) struct Node {
    /// The host name or IP address. An IPv6 address has no brackets.
    pub host: String,
    pub port: Option<u16>,
}

pub(super) fn name(text: &str) -> Result<String, String> {
    let host = text.trim().trim_matches(['[', ']']).to_ascii_lowercase();
    let is_wildcard = values::ip(&host).is_some_and(|ip| ip.is_unspecified());
    (Authority::can_name(&host) && !is_wildcard)
        .then_some(host)
        .ok_or("a host name or an IP address is expected".into())
}

pub(super) fn node(text: &str) -> Result<Node, String> {
    match text.trim().rsplit_once(':') {
        Some((host, port)) if values::ip(text.trim()).is_none() => {
            check_peer(text.trim())?;
            Ok(Node { host: name(host)?, port: port.parse().ok() })
        }
        _ => Ok(Node { host: name(text)?, port: None }),
    }
}

pub(super) fn service(text: &str) -> Result<Node, String> {
    Some(node(text)?).filter(|node| node.port.is_some()).ok_or("HOST:PORT is expected".into())
}

pub(super) fn with_port(host: &str, port: impl std::fmt::Display) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

impl Node {
    fn port(&self) -> u16 {
        self.port.unwrap_or(NAMESERVER_PORT)
    }

    pub(super) fn address(&self) -> String {
        with_port(&self.host, self.port())
    }

    /// The name of the node's folder.
    pub(super) fn label(&self) -> String {
        self.host.replace(':', "_") + &self.port.map_or_else(String::new, |port| format!("-{port}"))
    }
}

/// A file that is to be made.
pub(super) struct NewFile {
    path: PathBuf,
    content: String,
    is_private: bool,
}

impl NewFile {
    fn new(folder: &Path, name: &str, content: String) -> NewFile {
        NewFile {
            path: folder.join(name),
            content,
            is_private: ![AUTHORITY, CERTIFICATE, PEERS, SHARED_NAMES, SERVICE_ADDRESS].contains(&name),
        }
    }
}

/// The files of one node: a new certificate for `names`, its key, and the `shared` files.
pub(super) fn node_files(
    authority: &Authority,
    folder: &Path,
    names: Vec<String>,
    shared: &[(&str, String)],
) -> Result<Vec<NewFile>, rcgen::Error> {
    let (certificate, key) = authority.issue(names)?;
    let all = [(CERTIFICATE, certificate), (KEY, key)].into_iter().chain(shared.iter().cloned());
    Ok(all.map(|(name, content)| NewFile::new(folder, name, content)).collect())
}

impl InitArgs {
    fn peers(&self) -> String {
        self.hosts.iter().map(Node::address).collect::<Vec<_>>().join(";")
    }

    fn folder(&self, node: &Node) -> PathBuf {
        self.dir.join(node.label())
    }

    fn files(&self, env: &Env) -> Result<Vec<NewFile>, rcgen::Error> {
        let authority = Authority::new(env.clock.now())?;
        let inner = new_inner_credentials(env);
        let secret = format!("{}\n", new_secret(env));
        let shared_names =
            Vec::from_iter(self.service_address.iter().map(|it| &it.host).chain(&self.also_name).cloned());
        let shared = [
            (SHARED_NAMES, shared_names.iter().map(|name| format!("{name}\n")).collect()),
            (AUTHORITY, authority.certificate()),
            (AUTHORITY_KEY, authority.key()),
            (ADMIN_SECRET, secret.clone()),
            (PEERS, format!("{}\n", self.peers())),
            (SERVICE_ADDRESS, self.service_address.as_ref().map_or_else(String::new, |it| it.address() + "\n")),
        ];
        let mut files = Vec::from(shared.map(|(name, content)| NewFile::new(&self.dir, name, content)));
        let for_nodes = [(AUTHORITY, authority.certificate()), (INNER_CREDENTIALS, inner), (ADMIN_SECRET, secret)];
        for node in &self.hosts {
            let names = std::iter::once(&node.host).chain(&shared_names).cloned().collect();
            files.extend(node_files(&authority, &self.folder(node), names, &for_nodes)?);
        }
        Ok(files)
    }

    /// The command line that starts the node at index `at` of `--hosts`.
    fn start_line(&self, at: usize) -> Vec<String> {
        let node = &self.hosts[at];
        let on_its_host = |nodes: &[Node]| nodes.iter().filter(|other| other.host == node.host).count();
        let is_local = is_loopback(&node.address());
        let listen = match node.host.as_str() {
            "localhost" => "127.0.0.1",
            host if is_local => host,
            host if host.contains(':') => "::",
            _ => "0.0.0.0",
        };
        let mut flags = vec![("--secure-dir", self.folder(node).display().to_string())];
        if is_local || on_its_host(&self.hosts) > 1 {
            flags.push(("--data", format!("metaq-data-{}", node.label())));
        }
        if listen != "0.0.0.0" || node.port() != NAMESERVER_PORT {
            flags.push(("--nameserver", with_port(listen, node.port())));
        }
        flags.push(("--broker", with_port(listen, BROKER_PORT + PORTS_BETWEEN * on_its_host(&self.hosts[..at]))));
        flags.push(("--peers", self.peers()));
        flags.extend(self.service_address.as_ref().map(|service| ("--service-address", service.address())));
        let flags = flags.into_iter().flat_map(|(flag, value)| [flag.to_owned(), value]);
        ["metaq", "up"].map(str::to_owned).into_iter().chain(flags).collect()
    }

    fn print(&self) {
        let secret_file = self.dir.join(ADMIN_SECRET);
        let tls_ca = self.dir.join(AUTHORITY);
        let nodes = self.hosts.iter().enumerate().map(|(at, node)| (node, self.start_line(at)));
        if self.json {
            let text = |path: &Path| path.display().to_string();
            let nodes: Vec<_> = nodes
                .map(|(node, line)| json!({ "host": node.host, "folder": text(&self.folder(node)), "command": line }))
                .collect();
            let all = json!({
                "nodes": nodes,
                "nameservers": self.peers(),
                "user": ADMIN,
                "secretFile": text(&secret_file),
                "tlsCa": text(&tls_ca),
            });
            return say!("{all}");
        }
        tell!("copy each host's folder from {} to that host, and run its line there", self.dir.display());
        for (node, line) in nodes {
            say!("{:<11} {}", node.label(), line.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" "));
        }
        let login = Login {
            nameservers: Some(self.peers()),
            user: Some(ADMIN.to_owned()),
            secret_file: Some(secret_file),
            tls_ca: Some(tls_ca),
            ..Login::default()
        };
        say!("connect     {}", Contexts::create_command(&login, CONTEXT, &self.dir));
        let folder = quoted(&self.folder(&self.hosts[0]).display().to_string());
        tell!(
            "hint: `metaq nameserver` and `metaq broker` keep their own lines, and add their host's folder: `--secure-dir {folder}`"
        );
        tell!("hint: applications need {AUTHORITY} and a user of their own: see `metaq user create`");
        tell!("hint: no node needs {AUTHORITY_KEY}; keep it safe, it can issue certificates");
    }
}

/// Runs `metaq secure`.
pub fn run(commands: SecureCommands) -> Result<ExitCode> {
    match commands.command {
        SecureCommand::Init(args) => init(&args),
        SecureCommand::Add(args) => add(&args),
    }
}

fn init(args: &InitArgs) -> Result<ExitCode> {
    let env = real::env();
    check_peers(&args.peers()).map_err(|reason| Failure::usage(format!("--hosts: {reason}")))?;
    match env.disk.read_dir(&args.dir) {
        Ok(entries) if !entries.is_empty() => {
            let failure = Failure::refused(format!("{} is not empty", args.dir.display()));
            return Err(failure
                .hint("name a new folder: a running cluster may depend on the files in this one")
                .into());
        }
        Err(error) if error.kind() != ErrorKind::NotFound => {
            return Err(error).with_context(|| format!("cannot use {} as a folder", args.dir.display()));
        }
        _ => {}
    }
    create_all(&env, &args.files(&env).context("cannot make the certificates")?)?;
    args.print();
    Ok(ExitCode::SUCCESS)
}

pub(super) fn create_all(env: &Env, files: &[NewFile]) -> Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().build()?;
    for file in files {
        runtime.block_on(create(&*env.disk, file)).with_context(|| format!("cannot create {}", file.path.display()))?;
    }
    Ok(())
}

/// Creates and syncs a file. Fails if it exists.
async fn create(disk: &dyn Disk, NewFile { path, content, is_private }: &NewFile) -> std::io::Result<()> {
    if let Some(folder) = path.parent() {
        disk.create_dir_all(folder)?;
    }
    let file = if *is_private { disk.create_private(path)? } else { disk.open(path, OpenMode::CreateNew)? };
    file.write_at(0, content.as_bytes())?;
    file.sync().await
}
