//! Random numbers seeded by the operating system.

use parking_lot::Mutex;
use rand::rngs::{SmallRng, SysRng};
use rand::{Rng as _, TryRng};

use crate::env::Rng;

/// The fast generator is for queue choice, message ids and jitter. Secrets come from the system.
pub(super) struct SystemRng(Mutex<SmallRng>);

impl Default for SystemRng {
    fn default() -> Self {
        SystemRng(Mutex::new(rand::make_rng()))
    }
}

impl Rng for SystemRng {
    fn next_u64(&self) -> u64 {
        self.0.lock().next_u64()
    }

    fn fill_secret(&self, bytes: &mut [u8]) {
        SysRng.try_fill_bytes(bytes).expect("the operating system gives random bytes");
    }
}
