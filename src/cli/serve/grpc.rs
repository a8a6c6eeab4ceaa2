//! The gRPC port of `metaq up` and `metaq broker`.

use std::net::SocketAddr;

use anyhow::{Context, Result};
use clap::Args;

use crate::admin::address::resolve;
use crate::cli::support::output::{say, tell};
use crate::config::broker::{BrokerConfig, BrokerSettings};
use crate::env::{Env, Listener};
use crate::server::BrokerHandle;

/// The default gRPC port of RocketMQ's proxy.
const DEFAULT_PORT: u16 = 8081;

/// The gRPC option of a broker.
#[derive(Clone, Debug, Default, Args)]
pub struct GrpcArgs {
    /// Serve the gRPC clients of RocketMQ 5 at this address, or `off` (default: `grpcServerPort`; without it, port 8081 of
    /// the broker's host for `up`, otherwise off)
    #[arg(long, value_name = "HOST:PORT")]
    grpc: Option<String>,
    /// Whether the broker opens the default gRPC port if neither `--grpc` nor `grpcServerPort` names one.
    #[arg(skip)]
    is_on_by_default: bool,
}

impl GrpcArgs {
    /// Sets whether the gRPC port is on by default, as it is with `--enable-proxy`.
    pub fn on_by_default(self, is_on_by_default: bool) -> GrpcArgs {
        GrpcArgs { is_on_by_default, ..self }
    }

    /// Lets the flag override `grpcServerPort`, and returns the flag's address.
    pub fn apply(&self, config: &mut BrokerConfig) -> Result<Option<SocketAddr>> {
        if self.is_on_by_default && config.grpc_server_port == 0 {
            config.grpc_server_port = DEFAULT_PORT;
        }
        let Some(flag) = self.grpc.as_deref() else { return Ok(None) };
        let address = (flag != "off").then(|| resolve(flag)).transpose()?;
        config.grpc_server_port = address.map_or(0, |address| address.port());
        Ok(address)
    }

    /// Keeps requests from changing a port that the flag sets.
    pub fn pin(&self, settings: &mut BrokerSettings) {
        if self.grpc.is_some() {
            settings.pins.0.add("--grpc", &["grpcServerPort"]);
        }
    }

    /// Listens at the address of `--grpc`. Without that flag and `grpcServerPort`, tries the default port on the host
    /// of `default_for`, and only warns if that fails.
    pub async fn listen(
        &self,
        env: &Env,
        config: &mut BrokerConfig,
        default_for: Option<SocketAddr>,
    ) -> Result<Option<Box<dyn Listener>>> {
        if let Some(address) = self.apply(config)? {
            return Ok(Some(
                env.net.listen(address).await.with_context(|| format!("cannot listen on {address} (--grpc)"))?,
            ));
        }
        if self.grpc.is_some() || config.grpc_server_port != 0 {
            return Ok(None);
        }
        let Some(broker) = default_for else { return Ok(None) };
        // An invalid `bindAddress` is reported when the broker starts.
        let Ok(address) = config.clone().bind(SocketAddr::new(broker.ip(), DEFAULT_PORT)) else { return Ok(None) };
        let listener = env.net.listen(address).await.inspect_err(|error| {
            tell!("warning: no gRPC port: cannot listen on {address}: {error}; choose an address with --grpc");
        });
        Ok(listener.ok())
    }
}

/// Prints the `grpc` line, if the broker has a gRPC port.
pub fn announce(broker: &BrokerHandle) {
    if let Some(address) = broker.grpc_address() {
        say!("grpc        {address}");
    }
}
