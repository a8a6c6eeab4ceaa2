//! Makes a starting broker wait until its advertised host names resolve. A new pod's DNS record appears only after its
//! start.

use std::future::Future;
use std::io;
use std::pin::pin;
use std::time::Duration;

use anyhow::{Result, bail};
use futures::future::{Either, select};

use crate::cli::support::output::tell;
use crate::config::broker::BrokerConfig;
use crate::config::values;
use crate::env::{Env, Retry};

/// How long to wait. DNS caches keep a negative response for up to some minutes. A name that takes longer is probably
/// misspelt.
const LIMIT: Duration = Duration::from_secs(300);

/// How the wait has ended.
#[derive(PartialEq, Eq)]
pub enum Waited {
    Resolved,
    /// The process is asked to stop.
    Stopped,
}

pub async fn wait(
    env: &Env,
    config: &BrokerConfig,
    stop: impl Future<Output = io::Result<()>> + Unpin,
) -> Result<Waited> {
    let both = async {
        until_resolved(env, "brokerIP1", &config.broker_ip1).await?;
        until_resolved(env, "brokerIP2", &config.broker_ip2).await
    };
    let waited = match select(pin!(both), stop).await {
        Either::Left((resolved, _)) => resolved.map(|()| Waited::Resolved)?,
        Either::Right((signal, _)) => signal.map(|()| Waited::Stopped)?,
    };
    Ok(waited)
}

async fn until_resolved(env: &Env, key: &str, host: &str) -> Result<()> {
    // An IP address needs no lookup, and an invalid host is refused when the broker starts.
    if values::ip(host).is_some() || !values::is_host(host) {
        return Ok(());
    }
    let mut retry = Retry::every(&env.clock, Duration::from_secs(1)).within(LIMIT);
    let mut has_printed_note = false;
    while let Err(error) = env.resolve(host).await {
        if retry.is_over() {
            bail!("this broker's own name `{host}` does not resolve: {error}. Correct the name, {key} or --advertise");
        }
        if !std::mem::replace(&mut has_printed_note, true) {
            tell!("waiting up to {} s for this broker's own name `{host}` ({key}): {error}", LIMIT.as_secs());
        }
        retry.pause().await;
    }
    Ok(())
}
