//! Automatic failover with real processes over TCP. `tests/interop/failover_rounds.py` repeats the faults under load.

mod administered;
mod catching_up;
mod explaining;
mod faults;
mod groups;
mod growing;
mod kept_settings;
mod large_tables;
mod operating;
mod retiring;
mod moving;
mod recovering;
mod released;
mod secure;
mod service_address;
mod secure_init;
mod settings;
pub mod standby;
mod unconfirmed;
mod undelivered;
mod wrong;
