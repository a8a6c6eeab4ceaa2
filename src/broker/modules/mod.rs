//! Filter modules: an operator's WebAssembly that chooses messages at the broker (docs/filter-modules.md).
//!
//! A module imports nothing, so it sees no clock, file or socket, and its work is counted in fuel instead of time: the
//! same message gets the same answer everywhere, also in a simulation.

#[cfg_attr(not(feature = "filter-modules"), path = "no_sandbox.rs")]
mod sandbox;
#[cfg(all(test, feature = "filter-modules"))]
mod tests;

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use self::sandbox::Sandbox;
use super::BrokerError;
use crate::proto::filter::{Filter, FilterError};
use crate::proto::message::record::RecordView;

/// Modules of one broker, at most.
pub const MODULES_MAX: usize = 32;
/// Bytes of a module's file, at most.
pub const MODULE_BYTES_MAX: usize = 1 << 20;
/// Fuel for one message; a unit is about one instruction. A pull looks at no further message once it has used as much.
pub const FUEL: u64 = 1_000_000;

/// Why a module is not taken.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ModuleError {
    /// There is no interpreter in this program.
    #[error("this metaq was built without filter modules; build it with `--features filter-modules`")]
    NotBuiltIn,
    /// No subscription could name it.
    #[error("a module name may contain only letters, digits, `-` and `_`")]
    Name,
    /// Above [`MODULES_MAX`].
    #[error("a broker loads at most {MODULES_MAX} filter modules")]
    TooMany,
    /// Above [`MODULE_BYTES_MAX`].
    #[error("a filter module may have at most {MODULE_BYTES_MAX} bytes")]
    TooLarge,
    /// No WebAssembly, or not what a filter has to be.
    #[error("{0}")]
    Invalid(String),
}

/// What a module said of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Decision {
    /// Whether the consumer gets it.
    pub wanted: bool,
    /// What deciding has cost, [`FUEL`] at most.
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
    /// If it is none, or a limit is reached.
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
    /// SUBSCRIPTION_PARSE_FAILED if it names one that is not here.
    pub fn of(&self, filter: &Filter) -> Result<Option<&Module>, BrokerError> {
        let Filter::Module(call) = filter else { return Ok(None) };
        let missing = || BrokerError::Expression(FilterError::NoModule { name: call.name.chars().take(64).collect() });
        self.by_name.get(&call.name).map(Some).ok_or_else(missing)
    }
}

/// One module. All subscriptions share its one instance, so memory does not grow with them.
pub struct Module {
    name: Box<str>,
    running: Mutex<Running>,
}

struct Running {
    sandbox: Sandbox,
    failures: u64,
}

impl Module {
    /// Asks the module about a message. One that it fails on is wanted: its consumer can still leave it out, while a
    /// message that is withheld is lost to the group.
    pub fn decide(&self, argument: &str, record: &RecordView<'_>) -> Decision {
        let mut running = self.running.lock().unwrap_or_else(PoisonError::into_inner);
        let parts = [argument.as_bytes(), record.properties_bytes(), record.body()];
        running.sandbox.decide(parts, record.sys_flag()).unwrap_or_else(|reason| {
            crate::sometimes!("a filter module failed on a message");
            running.failures += 1;
            // Ever more rarely: whoever can send messages cannot fill the log.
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
