//! The gRPC port of `metaq up` and `metaq broker`.

use std::net::SocketAddr;

use anyhow::{Context, Result};
use clap::Args;

use crate::admin::address::resolve;
use crate::cli::support::output::{say, tell};
use crate::config::broker::ExtraConfig;
use crate::env::{Env, Listener};
use crate::server::BrokerHandle;

/// RocketMQ's proxy has this port.
const DEFAULT_PORT: u16 = 8081;

/// The gRPC option of a broker.
#[derive(Clone, Debug, Default, Args)]
pub struct GrpcArgs {
    /// Serve the gRPC clients of RocketMQ 5 at this address, or `off` (default: `grpcServerPort`; without it, port 8081 of
    /// the broker's host for `up`, otherwise off)
    #[arg(long, value_name = "HOST:PORT")]
    grpc: Option<String>,
    /// A broker must have the port, also if neither flag nor setting names one.
    #[arg(skip)]
    is_on_by_default: bool,
}

impl GrpcArgs {
    /// With `--enable-proxy`, or without.
    pub fn on_by_default(self, is_on_by_default: bool) -> GrpcArgs {
        GrpcArgs { is_on_by_default, ..self }
    }

    /// Lets the flag override `grpcServerPort`, and returns the flag's address.
    pub fn apply(&self, extra: &mut ExtraConfig) -> Result<Option<SocketAddr>> {
        if self.is_on_by_default && extra.grpc_server_port == 0 {
            extra.grpc_server_port = DEFAULT_PORT;
        }
        let Some(flag) = self.grpc.as_deref() else { return Ok(None) };
        let address = (flag != "off").then(|| resolve(flag)).transpose()?;
        extra.grpc_server_port = address.map_or(0, |address| address.port());
        Ok(address)
    }

    /// Listens where the flag says. Without flag and setting it tries the default port beside `default_for`, which may be taken.
    pub async fn listen(
        &self,
        env: &Env,
        extra: &mut ExtraConfig,
        default_for: Option<SocketAddr>,
    ) -> Result<Option<Box<dyn Listener>>> {
        if let Some(address) = self.apply(extra)? {
            return Ok(Some(
                env.net.listen(address).await.with_context(|| format!("cannot listen on {address} (--grpc)"))?,
            ));
        }
        let Some(broker) = default_for.filter(|_| self.grpc.is_none() && extra.grpc_server_port == 0) else {
            return Ok(None);
        };
        // The broker's start reports a `bindAddress` that is wrong.
        let Ok(address) = extra.clone().bind(SocketAddr::new(broker.ip(), DEFAULT_PORT)) else { return Ok(None) };
        let listener = env.net.listen(address).await.inspect_err(|error| {
            tell!("warning: no gRPC port: cannot listen on {address}: {error}; choose an address with --grpc");
        });
        Ok(listener.ok())
    }
}

/// Prints the port's line, if the broker has one.
pub fn announce(broker: &BrokerHandle) {
    if let Some(address) = broker.grpc_address() {
        say!("grpc        {address}");
    }
}
