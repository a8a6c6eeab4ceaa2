//! Automatic failover with real processes over TCP. `tests/interop/failover_rounds.py` repeats the faults under load.

mod faults;
mod operating;
mod moving;
mod released;
mod secure;
pub mod trio;
mod wrong;
