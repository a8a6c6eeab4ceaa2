//! Fits the default byte budgets to the memory of the machine or container.

use super::BrokerSettings;

/// A server with this much memory gets the full default budgets. A broker's budgets add up to about a third of this
/// memory.
const FULL_MEMORY_MIB: u64 = 4 << 10;
/// The smallest default budget. It holds two messages of the default `maxMessageSize`. A request that is larger than
/// its budget is admitted alone.
const BYTES_MIN: usize = 8 << 20;
/// The smallest share of a budget for one of a process's brokers, if memory suffices. It holds four frames of the
/// maximum size.
const SHARE_BYTES_MIN: usize = 64 << 20;

/// The settings whose defaults depend on the memory.
pub(crate) const KEYS: [&str; 4] =
    ["inFlightBytesPerBroker", "inFlightRequestBytesPerBroker", "unwrittenBytesPerBroker", "inFlightBytesPerSession"];

/// Scales a default budget of `full` bytes down for a server that has `memory` bytes.
pub(crate) fn fitted(full: usize, memory: u64) -> usize {
    let memory_mib = (memory >> 20).min(FULL_MEMORY_MIB);
    let mib = (full >> 20) as u64 * memory_mib / FULL_MEMORY_MIB;
    ((mib as usize) << 20).max(BYTES_MIN)
}

impl BrokerSettings {
    /// Sizes the byte budgets that were not set explicitly. The process has `memory` bytes, shared by this number of
    /// `brokers`.
    pub(crate) fn fit_budgets(&mut self, memory: u64, brokers: u16) {
        let are_set = self.budgets_are_set.0;
        let mut defaults = BrokerSettings::default();
        for ((own, full), is_set) in self.budgets().into_iter().zip(defaults.budgets()).zip(are_set) {
            if !is_set {
                let share = (*full / usize::from(brokers)).max(SHARE_BYTES_MIN);
                *own = share.min(fitted(*full, memory / u64::from(brokers)));
            }
        }
    }

    /// The byte budgets, in the order of [`KEYS`].
    fn budgets(&mut self) -> [&mut usize; 4] {
        [
            &mut self.config.in_flight_bytes_per_broker,
            &mut self.config.in_flight_request_bytes_per_broker,
            &mut self.config.unwritten_bytes_per_broker,
            &mut self.config.in_flight_bytes_per_session,
        ]
    }

    /// Records which budgets were set explicitly: those of `before`, and `key` if it names one.
    pub(super) fn note_set_budgets(&mut self, before: &BrokerSettings, key: &str) {
        self.budgets_are_set.0 = std::array::from_fn(|at| before.budgets_are_set.0[at] || key == KEYS[at]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mib(mut settings: BrokerSettings, memory_mib: u64, brokers: u16) -> [usize; 4] {
        settings.fit_budgets(memory_mib << 20, brokers);
        settings.budgets().map(|bytes| *bytes >> 20)
    }

    #[test]
    fn default_budgets_fit_the_memory_and_the_brokers_of_the_process() {
        let defaults = |memory_mib, brokers| mib(BrokerSettings::default(), memory_mib, brokers);
        assert_eq!(defaults(256, 1), [32, 8, 16, 8]);
        assert_eq!(defaults(256, 3), [10, 8, 8, 8]);
        assert_eq!(defaults(2 << 10, 1), [256, 64, 128, 32]);
        assert_eq!(defaults(4 << 10, 1), [512, 128, 256, 64]);
        assert_eq!(defaults(64 << 10, 1), [512, 128, 256, 64]);
        assert_eq!(defaults(64 << 10, 3), [170, 64, 85, 64]);
        assert_eq!(defaults(1, 64), [8; 4]);
    }

    #[test]
    fn a_budget_that_is_set_stays_also_at_its_full_default() {
        for (at, key) in KEYS.into_iter().enumerate() {
            let full = *BrokerSettings::default().budgets()[at];
            let mut settings = BrokerSettings::default();
            settings.set(key, &full.to_string()).unwrap();
            settings.set("brokerName", "other").unwrap();
            let mut expected = [32, 8, 16, 8];
            expected[at] = full >> 20;
            assert_eq!(mib(settings, 256, 1), expected, "{key}");
        }
    }
}
