//! No server goes round in circles.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::checkers::Violation;
use crate::scenarios::Verdict;
use crate::world::{NodeId, World};

const WINDOW: Duration = Duration::from_secs(10);
/// To one port within the window. The most eager, a master that looks for its group, asks twice a second, and up to three
/// machines listen at a port.
const ATTEMPTS_MAX: usize = 60;
/// For each client whose requests a member passes on. It has a connection of its own, and its pauses double from 20 ms.
const ATTEMPTS_PER_CLIENT: usize = 10;

/// Judges each life of a server's process by itself: a start may ask around at once.
pub(super) fn have_pauses(world: &World, server: NodeId, clients: usize) -> Verdict {
    let attempts = world.noted(server, |noted| match noted.what {
        "net connect" | "net refused" | "net no answer" => Some(Some((noted.at, *noted.numbers.last()?))),
        "restarted" => Some(None),
        _ => None,
    });
    let mut lives = attempts.split(Option::is_none);
    let name = world.name(server);
    lives.try_for_each(|life| are_bounded(&name, &life.iter().flatten().copied().collect::<Vec<_>>(), clients))
}

/// `attempts` are a process's tries to connect, in their order: when, and to which port.
fn are_bounded(machine: &str, attempts: &[(Duration, u64)], clients: usize) -> Verdict {
    let most = ATTEMPTS_MAX + clients * ATTEMPTS_PER_CLIENT;
    let mut by_port: BTreeMap<u64, Vec<Duration>> = BTreeMap::new();
    attempts.iter().for_each(|(at, port)| by_port.entry(*port).or_default().push(*at));
    for (port, times) in by_port {
        if let Some(burst) = times.windows(most + 1).find(|burst| burst[most] - burst[0] < WINDOW) {
            let from = burst[0].as_secs_f64();
            let to = burst[most].as_secs_f64();
            let finding =
                format!("{machine} connects to port {port} {} times from {from:.3} to {to:.3} s", burst.len());
            return Err(Violation::new("nobody connects without a pause", finding));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::judges;
    use super::*;

    /// Series of attempts: to which port, from which millisecond on, how many, how many milliseconds apart.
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
                (&[(1, 0, 40, 200), (1, 50, 40, 200)], "two tasks do it together"),
                (&[(1, 0, 100, 1_000), (2, 0, 100, 10)], "it is only one of two ports"),
            ],
            &[
                (&[], "it never connects"),
                (&[(1, 0, 3_000, 1_000)], "a slave tries once a second for an hour"),
                (&[(1, 0, 100, 500), (1, 1, 100, 500), (1, 2, 100, 500)], "three peers are asked twice a second"),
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
