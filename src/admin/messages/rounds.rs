//! Decides how many messages a command sends at once, so that they share the broker's fsyncs.

use std::future::Future;
use std::time::Duration;

use futures::future::join_all;

use crate::env::Clock;

const LEN_MAX: usize = 128;
/// A round that takes longer is followed by a smaller one.
const SLOW: Duration = Duration::from_millis(500);

/// The size of a command's next round of concurrent sends.
///
/// The first message goes alone, since it may have to create the topic. Rounds then double while they are quick. So a
/// user with a send rate is slowed down and not refused, and an interruption leaves few sends in doubt.
pub(in crate::admin) struct Rounds {
    len: usize,
}

impl Rounds {
    pub(in crate::admin) fn new() -> Rounds {
        Rounds { len: 1 }
    }

    /// The most messages of the next round.
    pub(in crate::admin) fn len_max(&self) -> usize {
        self.len
    }

    /// Begins these sends in order, and returns all their results.
    pub(in crate::admin) async fn run<F: Future>(&mut self, clock: &dyn Clock, sends: Vec<F>) -> Vec<F::Output> {
        let began = clock.monotonic();
        let results = join_all(sends).await;
        self.on_round(clock.monotonic().saturating_sub(began));
        results
    }

    fn on_round(&mut self, took: Duration) {
        let len = if took < SLOW { self.len * 2 } else { self.len / 2 };
        self.len = len.clamp(1, LEN_MAX);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rounds_grow_while_they_are_quick() {
        let mut rounds = Rounds::new();
        let lens = [900, 5, 5, 5, 5, 5, 5, 5, 5, 900].map(|took_ms| {
            rounds.on_round(Duration::from_millis(took_ms));
            rounds.len_max()
        });
        assert_eq!(lens, [1, 2, 4, 8, 16, 32, 64, 128, 128, 64]);
    }
}
