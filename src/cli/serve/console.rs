//! `metaq console`: serves the web console and the HTTP API without running a broker or a NameServer.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Result;
use clap::Args;

use super::closed;
use super::supervision::stop_needed;
use crate::admin::Failure;
use crate::cli::support::environment;
use crate::cli::support::login::{Login, LoginArgs};
use crate::cli::support::output::{LogArgs, say, tell, write_talk};
use crate::config::security::SecurityConfig;
use crate::env::real;
use crate::http::{DEFAULT_ADDRESS, Host, Http, HttpArgs, Protection};

/// Serve the web console and the API for a running cluster, also one of Apache RocketMQ
///
/// With access control, each visitor logs in: the console has no user of its own.
#[derive(Debug, Args)]
pub struct ConsoleArgs {
    /// Serve HTTPS only, with the certificate in this PEM file
    #[arg(long, value_name = "FILE")]
    http_cert: Option<String>,
    /// PEM file with that certificate's key (default: the certificate's file)
    #[arg(long, value_name = "FILE", requires = "http_cert")]
    http_key: Option<String>,
    #[command(flatten)]
    http: HttpArgs,
    #[command(flatten)]
    login: LoginArgs,
    #[command(flatten)]
    log: LogArgs,
}

/// Runs `metaq console`.
pub fn run(ConsoleArgs { http_cert, http_key, mut http, login, log }: ConsoleArgs) -> Result<ExitCode> {
    log.apply();
    if http.http.get_or_insert_with(|| DEFAULT_ADDRESS.to_owned()) == "off" {
        return Err(Failure::usage("`--http off` leaves the console nothing to do").into());
    }
    let login = login.resolve()?;
    if let Some(user) = &login.user {
        tell!("note: the console does not act as `{user}`: each visitor logs in");
    }
    let login = Login { user: None, secret_file: None, ..login };
    let security = SecurityConfig {
        server_mode: if http_cert.is_some() { "enforcing" } else { "disabled" }.to_owned(),
        server_key_path: http_key.or(http_cert.clone()).unwrap_or_default(),
        server_cert_path: http_cert.unwrap_or_default(),
        ..SecurityConfig::default()
    };
    let may_be_open = environment::of_broker()?.says_open();
    let needs_users = http.address()?.filter(|port| !may_be_open && !closed::is_loopback(*port));
    let protection = Protection::Unknown { options: Some(Box::new(login.client_options()?)), may_be_open };
    let host = Host { security, folder: PathBuf::new(), names: Vec::new(), protection, exporter: None };
    super::run(async move {
        let stop = stop_needed();
        let http = Http::start(&real::env(), http, false, host, write_talk).await?;
        http.serve(login.nameservers().to_owned(), None, Vec::new());
        // If no broker responds now, the port refuses each request for as long as none asks for a login.
        if let Some(port) = needs_users
            && http.is_cluster_open().await
        {
            return Err(closed::refusal_of_console(port).into());
        }
        for line in &http.lines {
            say!("{line}");
        }
        super::announce_ready(None);
        stop.await?;
        Ok(ExitCode::SUCCESS)
    })
}
