//! Traces conflicting settings back to the files that hold them.

use anyhow::{Result, bail};

use crate::cli::support::environment;
use crate::cli::support::layers::Layers;
use crate::config::broker::{BrokerRole, BrokerSettings, Conflict};

/// Applies `layers` to `settings`. Earlier releases saved some values with which a broker cannot start. Their stores
/// must still open, so such a value is skipped with a warning.
pub(super) fn apply(mut layers: Layers, settings: &mut BrokerSettings) -> Result<()> {
    let mut located = None;
    while let Some(Conflict { keys, reason }) = conflict_of(&layers, settings) {
        if !layers.ignore_saved(keys, &reason) {
            located = layers.located_in_file(keys, &reason);
            break;
        }
    }
    super::implied::rights(&mut layers);
    super::implied::tls_mode(&mut layers);
    let is_told_open = layers.says_open();
    let pins = layers.pins();
    layers.apply(settings, BrokerSettings::set)?;
    environment::check_missing_prefixes(settings)?;
    settings.pins.0 = pins;
    settings.pins.0.starts_as_slave = settings.config.broker_role == BrokerRole::Slave;
    settings.is_told_open.0 = is_told_open;
    // A conflict that involves no file is reported later, when the broker starts.
    if let Some(located) = located {
        bail!("{located}");
    }
    Ok(())
}

fn conflict_of(layers: &Layers, defaults: &BrokerSettings) -> Option<Conflict> {
    let mut settings = defaults.clone();
    for (key, value) in layers.pairs() {
        // `Layers::apply` reports these errors.
        let _ = settings.set(key, value);
    }
    settings.check_failover().err()
}
