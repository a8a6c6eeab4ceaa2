//! `metaq ready`: the health check of the container image, which has no other HTTP client.

use std::future::poll_fn;
use std::io;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Result;
use clap::Args;

use crate::admin::Failure;
use crate::cli::support::output::say;
use crate::config::values::reachable_address;
use crate::env::{Env, real};
use crate::http::DEFAULT_ADDRESS;

const LIMIT: Duration = Duration::from_secs(5);
const REQUEST: &[u8] = b"GET /readyz HTTP/1.0\r\nHost: localhost\r\n\r\n";
const RESPONSE_BYTES_MAX: usize = 4096;

/// Check that a server is ready, as a container's health check
///
/// It asks for /readyz, and needs neither TLS nor a user. The exit code is 0 if the server is ready. Otherwise it is 1, as
/// container engines expect.
#[derive(Debug, Args)]
pub struct ReadyArgs {
    /// The server's HTTP port or metrics port
    #[arg(value_name = "HOST:PORT", default_value = DEFAULT_ADDRESS)]
    #[arg(value_parser = |text: &str| reachable_address(text).map(|_| text.to_owned()))]
    address: String,
}

pub fn run(ReadyArgs { address }: &ReadyArgs) -> Result<ExitCode> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let env = real::env();
    let response = runtime.block_on(async {
        env.clock.timeout(LIMIT, ask(&env, address)).await.unwrap_or_else(|| Err(io::ErrorKind::TimedOut.into()))
    });
    // Do not wait for a DNS lookup that may still be running.
    runtime.shutdown_background();
    let response = response.map_err(|error| {
        Failure::refused(format!("{address} does not respond: {error}"))
            .hint("a server opens its HTTP port with `--http`")
    })?;
    let (head, body) = response.split_once("\r\n\r\n").unwrap_or(("", "it is no HTTP port"));
    if head.split(' ').nth(1) != Some("200") {
        return Err(Failure::refused(format!("{address} is not ready: {}", body.trim())).into());
    }
    say!("ready");
    Ok(ExitCode::SUCCESS)
}

async fn ask(env: &Env, address: &str) -> io::Result<String> {
    let mut stream = env.connect_plain(address).await?;
    let mut unwritten = REQUEST;
    while !unwritten.is_empty() {
        unwritten = &unwritten[poll_fn(|cx| stream.poll_write(cx, unwritten)).await?..];
    }
    let mut response = [0; RESPONSE_BYTES_MAX];
    let mut len = 0;
    while len < response.len() {
        match poll_fn(|cx| stream.poll_read(cx, &mut response[len..])).await? {
            0 => break,
            read => len += read,
        }
    }
    Ok(String::from_utf8_lossy(&response[..len]).into_owned())
}
