//! Filter modules: an operator's WebAssembly that chooses messages at the broker (docs/filtering.md).
//!
//! A module imports nothing, so it sees no clock, file or socket, and its work is limited by fuel instead of time. So
//! the same message gets the same result everywhere, also in a simulation.

#[cfg_attr(not(feature = "filter-modules"), path = "no_sandbox.rs")]
mod sandbox;
#[cfg(all(test, feature = "filter-modules"))]
mod tests;

use std::collections::BTreeMap;

use parking_lot::Mutex;

use self::sandbox::Sandbox;
use super::BrokerError;
use crate::proto::filter::{Filter, FilterError};
use crate::proto::message::record::RecordView;

/// The most filter modules that a broker loads.
pub const MODULES_MAX: usize = 32;
/// The maximum size of a module's file.
pub const MODULE_BYTES_MAX: usize = 1 << 20;
/// The fuel that a module may use on one message; a unit is about one instruction. A pull stops filtering further
/// messages once it has used this much in total.
pub const FUEL: u64 = 1_000_000;

/// Why a filter module cannot be loaded.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ModuleError {
    /// This build has no WebAssembly interpreter.
    #[error("this metaq was built without filter modules; build it with `--features filter-modules`")]
    NotBuiltIn,
    /// The name is empty or has characters that a subscription cannot use.
    #[error("a module name may contain only letters, digits, `-` and `_`")]
    Name,
    /// The broker already has [`MODULES_MAX`] modules.
    #[error("a broker loads at most {MODULES_MAX} filter modules")]
    TooMany,
    /// The file is larger than [`MODULE_BYTES_MAX`].
    #[error("a filter module may have at most {MODULE_BYTES_MAX} bytes")]
    TooLarge,
    /// The file is not valid WebAssembly, or does not implement the filter interface.
    #[error("{0}")]
    #[cfg(feature = "filter-modules")]
    Invalid(String),
}

/// A filter module's result for one message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Decision {
    /// Whether the message is delivered to the consumer.
    pub wanted: bool,
    /// The fuel (about one unit per instruction) that the module used, [`FUEL`] at most.
    pub fuel: u64,
}

/// The modules of a broker, fixed at its start.
#[derive(Default)]
pub struct Modules {
    by_name: BTreeMap<Box<str>, Module>,
}

impl Modules {
    /// Validates and compiles a module.
    ///
    /// # Errors
    /// If the name or the module is invalid, or a limit is reached.
    pub fn add(&mut self, name: &str, wasm: &[u8]) -> Result<(), ModuleError> {
        if name.is_empty() || !name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte)) {
            return Err(ModuleError::Name);
        }
        if self.by_name.len() >= MODULES_MAX {
            return Err(ModuleError::TooMany);
        }
        if wasm.len() > MODULE_BYTES_MAX {
            return Err(ModuleError::TooLarge);
        }
        let running = Mutex::new(Running { sandbox: Sandbox::new(wasm)?, failures: 0 });
        self.by_name.insert(name.into(), Module { name: name.into(), running });
        Ok(())
    }

    /// The module that a filter calls; `None` for tags and SQL92.
    ///
    /// # Errors
    /// SUBSCRIPTION_PARSE_FAILED if the filter names a module that is not loaded.
    pub fn of(&self, filter: &Filter) -> Result<Option<&Module>, BrokerError> {
        let Filter::Module(call) = filter else { return Ok(None) };
        let missing = || BrokerError::Expression(FilterError::NoModule { name: call.name.chars().take(64).collect() });
        self.by_name.get(&call.name).map(Some).ok_or_else(missing)
    }
}

/// A loaded filter module. All subscriptions share one instance of it, so memory does not grow with their number.
pub struct Module {
    name: Box<str>,
    running: Mutex<Running>,
}

struct Running {
    sandbox: Sandbox,
    failures: u64,
}

impl Module {
    /// Runs the module on a message. If the module fails, the message is delivered: the consumer can still skip it,
    /// whereas a withheld message is lost to the group.
    pub fn decide(&self, argument: &str, record: &RecordView<'_>) -> Decision {
        let mut running = self.running.lock();
        let properties = record.properties();
        let parts = [argument.as_bytes(), properties.as_bytes(), record.body()];
        running.sandbox.decide(parts, record.sys_flag()).unwrap_or_else(|reason| {
            crate::sometimes!("a filter module failed on a message");
            running.failures += 1;
            // Log ever more rarely, so that a producer cannot flood the log with messages that make the module fail.
            if running.failures.is_power_of_two() {
                let module = &*self.name;
                let failures = running.failures;
                let position = record.physical_offset().0;
                tracing::warn!(
                    module,
                    failures,
                    position,
                    "a filter module failed, the message is delivered: {reason}"
                );
            }
            Decision { wanted: true, fuel: FUEL }
        })
    }
}
