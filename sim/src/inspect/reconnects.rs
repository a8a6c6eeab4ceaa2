//! Checks that no server reconnects in a busy loop.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::checkers::Violation;
use crate::trace::What;
use crate::world::{NodeId, Verdict, World};

/// The shortest allowed average pause between a server's connection attempts to one port number. Up to three machines
/// listen on the same port number, and a master tries each one that is down five times in 2 s: to register, to send
/// heartbeats and to look up routes.
const PAUSE_MIN: Duration = Duration::from_millis(125);
/// The number of connection attempts that may come in a burst without pauses, as at a start or an election.
const BURST_MAX: u32 = 60;
/// The longest time in which a server regains its full allowance for a burst of connection attempts. With many clients
/// the allowance is large, so this permits shorter pauses than [`PAUSE_MIN`].
const BURST_EVERY: Duration = Duration::from_secs(10);
/// The further connection attempts allowed in a burst, for each client whose requests a broker forwards to another
/// broker. Each such client has a separate connection, whose backoff doubles from 20 ms.
const BURST_PER_CLIENT: u32 = 10;

/// Checks the rate of a server's connection attempts. Each restart resets the allowance, because a starting process may
/// connect to all of its peers at once.
pub(super) fn have_pauses(world: &World, server: NodeId, clients: usize) -> Verdict {
    let attempts = world.noted(server, |noted| match noted.what {
        What::NetConnect | What::NetRefused | What::NetNoAnswer => Some(Some((noted.at, *noted.numbers.last()?))),
        What::Restarted => Some(None),
        _ => None,
    });
    let mut lives = attempts.split(Option::is_none);
    let name = world.name(server);
    lives.try_for_each(|life| are_bounded(&name, &life.iter().flatten().copied().collect::<Vec<_>>(), clients))
}

/// Checks the rate of one process's connection `attempts`, each a time and a port, in chronological order.
fn are_bounded(machine: &str, attempts: &[(Duration, u64)], clients: usize) -> Verdict {
    let burst = BURST_MAX + clients as u32 * BURST_PER_CLIENT;
    let pause = PAUSE_MIN.min(BURST_EVERY / burst);
    // A leaky bucket for each port: the earliest time of the next attempt, had all attempts so far been `pause` apart.
    let mut due_by_port: BTreeMap<u64, Duration> = BTreeMap::new();
    for &(at, port) in attempts {
        let due = due_by_port.entry(port).or_default();
        *due = at.max(*due) + pause;
        if *due > at + pause * burst {
            let finding =
                format!("at {at:.3?}, {machine} is {burst} attempts at port {port} ahead of a pause of {pause:.0?}");
            return Err(Violation::new("nobody connects without a pause", finding));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::judges;
    use super::*;

    /// Checks series of connection attempts, each given as (port, start in ms, count, interval in ms).
    fn check<const CLIENTS: usize>(series: &&[(u64, u64, u64, u64)]) -> Verdict {
        let each =
            |&(port, from, count, gap)| (0..count).map(move |n: u64| (Duration::from_millis(from + n * gap), port));
        let mut attempts: Vec<(Duration, u64)> = series.iter().flat_map(each).collect();
        attempts.sort();
        are_bounded("b", &attempts, CLIENTS)
    }

    #[test]
    fn nobody_connects_without_a_pause() {
        judges(
            check::<0>,
            &[
                (&[(1, 0, 1_000, 0)], "no time passes"),
                (&[(1, 0, 1_000, 100)], "the pause is too short"),
                (&[(1, 0, 100, 1_000), (1, 200_000, 61, 1)], "it begins late in a calm run"),
                (&[(1, 0, 200, 200), (1, 50, 200, 200)], "two tasks do it together"),
                (&[(1, 0, 50, 1), (1, 1_000, 50, 1)], "the rest between two bursts is too short"),
                (&[(1, 0, 100, 1_000), (2, 0, 100, 10)], "it is only one of two ports"),
            ],
            &[
                (&[], "it never connects"),
                (&[(1, 0, 3_000, 1_000)], "a slave tries once a second for an hour"),
                (&[(1, 0, 100, 500), (1, 1, 100, 500), (1, 2, 100, 500)], "three peers are asked twice a second"),
                (&[(1, 0, 20, 100), (1, 2_000, 1_000, 200)], "two NameServers die just after its start"),
                (&[(1, 0, 50, 1), (2, 0, 50, 1)], "the ports differ"),
                (&[(1, 0, 60, 1), (1, 20_000, 60, 1)], "there is a rest between two bursts"),
            ],
        );
    }

    #[test]
    fn relayed_clients_need_pauses_too() {
        let is_accepted = |series: &[(u64, u64, u64, u64)]| check::<3>(&series).is_ok();
        assert!(is_accepted(&[(1, 0, 50, 200), (1, 0, 30, 5)]), "three clients wait for a master that is not ready");
        assert!(!is_accepted(&[(1, 0, 1_000, 0)]), "no time passes");
        assert!(!is_accepted(&[(1, 0, 1_000, 100)]), "the pause does not grow");
    }
}
