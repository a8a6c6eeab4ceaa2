//! Queue locks, judged request by request: a lock is refused exactly while another client's lease runs.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;

use crate::checkers::Violation;
use crate::client::peer::Peer;
use crate::kit::exact::{Restart, choices, crashes};
use crate::plan::Plan;
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::world::{Verdict, World};

/// Leases to the second.
pub const LEASES: Scenario = Scenario {
    name: "lock_leases",
    mark: "a lock was refused just before its lease ended",
    story: "clients lock, renew, unlock, leave and disconnect while the broker restarts; each lease ends exactly on time",
    draft: |d| {
        // As many as there are queues to lock: a leaked entry fills the table.
        d.lan().draw("locksMax", &[GROUPS.len() * QUEUES.len(), 1_000_000]);
        crashes(d, ROUNDS, 400);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// It tolerates 2 ms. After a restart, a lock that ended within the last scan and save may last 31 s more.
const EXACT: &str = "a lock is refused exactly while another lease runs";
/// INV-ORD-2.
const FENCED: &str = "only the holder of a lock commits";
const GROUPS: [&str; 2] = ["billing", "shipping"];
const QUEUES: [u32; 2] = [0, 1];
const CLIENTS: [&str; 3] = ["client-0", "client-1", "client-2"];
const ROUNDS: u32 = 12;
const LEASE: Duration = Duration::from_secs(60);
/// The lease once its connection is closed, and after a restart.
const SHORT_LEASE: Duration = Duration::from_secs(31);
/// How often the broker forgets leases that have ended.
const SCAN: Duration = Duration::from_secs(10);
/// The broker counts in whole milliseconds.
const ROUNDING: Duration = Duration::from_millis(2);

/// What is known of one lock. The broker granted it at some time between `from` and `to`.
#[derive(Clone, Copy, Debug)]
struct Lease {
    /// `None` after a crash that may have brought back a lock that had ended.
    client: Option<usize>,
    from: Duration,
    to: Duration,
    lasts: Duration,
}

impl Lease {
    fn is_surely_held(&self, at: Duration) -> bool {
        self.client.is_some() && at + ROUNDING < self.from + self.lasts
    }

    /// Whether a request of `client`, sent and answered at these times, may have this outcome.
    fn allows(&self, client: usize, (sent, answered): (Duration, Duration), granted: bool) -> bool {
        match granted {
            true => self.client == Some(client) || !self.is_surely_held(answered),
            false => self.client != Some(client) && sent <= self.to + self.lasts + ROUNDING,
        }
    }

    /// The same lock after a restart; `None` if it is certainly free.
    fn after(self, restart: Restart, saved_within: Duration) -> Option<Lease> {
        let forgotten = self.to + self.lasts + SCAN + saved_within < restart.down_at;
        // A clean stop closes the connections before it saves the locks.
        let is_kept = Lease { lasts: self.lasts.min(SHORT_LEASE), ..self }.is_surely_held(restart.up_at);
        let client = self.client.filter(|_| is_kept);
        (!forgotten).then_some(Lease { client, from: restart.down_at, to: restart.up_at, lasts: SHORT_LEASE })
    }
}

struct Locks {
    stage: Stage,
    random: Stream,
    clients: [Peer; 3],
    leases: BTreeMap<(&'static str, u32), Lease>,
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::without_workload(&world, &plan).await;
    let mut locks = Locks {
        clients: CLIENTS.map(|name| stage.peer(name)),
        stage,
        random: choices(&world),
        leases: BTreeMap::new(),
    };
    for queue in QUEUES {
        locks.clients[0].send(queue, world.next_message(), "a").await?;
    }
    locks.join().await?;
    // From the first grant on, the broker has a file that names all holders.
    locks.lock(0, GROUPS[0], &QUEUES).await?;
    for _ in 0..ROUNDS {
        for _ in 0..locks.random.between(2, 8) {
            locks.act().await?;
        }
        if let Some(restart) = locks.stage.crash_point().await? {
            let saved_within = locks.stage.saved_within();
            let leases = std::mem::take(&mut locks.leases);
            let restored = |(key, lease): (_, Lease)| Some((key, lease.after(restart, saved_within)?));
            locks.leases = leases.into_iter().filter_map(restored).collect();
            locks.clients = CLIENTS.map(|name| locks.stage.peer(name));
        }
        locks.join().await?;
        if locks.random.chance(500) {
            locks.wait_out().await?;
        }
    }
    Ok(())
}

impl Locks {
    async fn join(&mut self) -> Verdict {
        for client in &mut self.clients {
            client.join(&GROUPS).await?;
        }
        Ok(())
    }

    async fn act(&mut self) -> Verdict {
        let random = &mut self.random;
        let client = random.below(3) as usize;
        let group = *random.pick(&GROUPS);
        let queues = *random.pick(&[&QUEUES[..], &QUEUES[..1], &QUEUES[1..]]);
        let kind = random.below(10);
        let rival = (client + 1) % CLIENTS.len();
        match kind {
            0 => {
                self.clients[client].unlock(group, queues).await?;
                self.release(client, group, queues);
            }
            1 => {
                self.clients[client].leave(group).await?;
                self.release(client, group, &QUEUES);
                self.clients[client].join(&GROUPS).await?;
            }
            2 => {
                self.clients[client].remote.disconnect();
                let held = self.leases.values_mut().filter(|lease| lease.client == Some(client));
                // An older lease ends now, and is in the file until the next scan and save.
                let oldest = self.stage.world.now().saturating_sub(SHORT_LEASE);
                held.for_each(|lease| (lease.lasts, lease.to) = (SHORT_LEASE, lease.to.max(oldest)));
                self.stage.world.sleep(Duration::from_millis(500)).await;
                self.clients[client].join(&GROUPS).await?;
            }
            3 => self.stage.world.sleep(Duration::from_millis(random.below(5_000))).await,
            4 | 5 => self.commit(client, group, queues[0]).await?,
            _ => self.lock(client, group, queues).await?,
        }
        // What the client gave up is free at once, and nothing else is.
        if kind < 3 && self.random.chance(600) {
            self.lock(rival, group, &QUEUES).await?;
        }
        Ok(())
    }

    /// The lease stays in the table with no time left, because a crash may bring it back.
    fn release(&mut self, client: usize, group: &'static str, queues: &[u32]) {
        let now = self.stage.world.now();
        for queue in queues {
            if let Some(lease) = self.leases.get_mut(&(group, *queue)).filter(|lease| lease.client == Some(client)) {
                *lease = Lease { client: None, from: now, to: now - ROUNDING * 2, lasts: Duration::ZERO };
            }
        }
    }

    async fn lock(&mut self, client: usize, group: &'static str, queues: &[u32]) -> Verdict {
        let sent = self.stage.world.now();
        let granted = self.clients[client].lock(group, queues).await?;
        let answered = self.stage.world.now();
        for queue in queues {
            let lease = self.leases.get(&(group, *queue));
            let is_granted = granted.contains(queue);
            if !lease.map_or(is_granted, |lease| lease.allows(client, (sent, answered), is_granted)) {
                let outcome = if is_granted { "granted" } else { "refused" };
                let finding =
                    format!("queue {queue} of {group} was {outcome} to client-{client} at {sent:.3?}: {lease:.3?}");
                return Err(Violation::new(EXACT, finding));
            }
            if is_granted {
                let lease = Lease { client: Some(client), from: sent, to: answered, lasts: LEASE };
                self.leases.insert((group, *queue), lease);
            }
        }
        Ok(())
    }

    /// Tries to flip the offset of a locked queue between 0 and 1.
    async fn commit(&mut self, client: usize, group: &'static str, queue: u32) -> Verdict {
        let Some(lease) = self.leases.get(&(group, queue)) else { return Ok(()) };
        let mut stranger = self.stage.peer("tool");
        let is_stranger = self.random.chance(300);
        let peer = if is_stranger { &mut stranger } else { &mut self.clients[client] };
        let before = peer.offset(group, queue).await?;
        let wanted = u64::from(before != Some(1));
        if !is_stranger {
            peer.read(group, queue, 0..1).await?;
        }
        peer.commit(group, queue, wanted).await?;
        let after = peer.offset(group, queue).await?;
        let expected = if lease.client == Some(client) && !is_stranger { Some(wanted) } else { before };
        if lease.is_surely_held(self.stage.world.now()) && after != expected {
            let finding =
                format!("{} committed {wanted}; queue {queue} of {group} is at {after:?}: {lease:.3?}", peer.name);
            return Err(Violation::new(FENCED, finding));
        }
        Ok(())
    }

    /// Another client asks for a lock just before its lease ends, and just after.
    async fn wait_out(&mut self) -> Verdict {
        let world = self.stage.world.clone();
        let margin = Duration::from_millis(200);
        let held: Vec<_> = self.leases.iter().filter(|(_, lease)| lease.is_surely_held(world.now() + margin)).collect();
        if held.is_empty() {
            return Ok(());
        }
        let (&(group, queue), &lease) = *self.random.pick(&held);
        let rival = lease.client.map_or(0, |holder| (holder + 1) % CLIENTS.len());
        world.sleep((lease.from + lease.lasts - margin).saturating_sub(world.now())).await;
        self.lock(rival, group, &[queue]).await?;
        sometimes!("a lock was refused just before its lease ended");
        world.sleep((lease.to + lease.lasts + margin).saturating_sub(world.now())).await;
        self.lock(rival, group, &[queue]).await?;
        self.join().await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    const HELD: Lease = Lease { client: Some(0), from: s(10), to: s(11), lasts: LEASE };

    #[test]
    fn only_a_running_lease_of_another_client_is_a_reason_to_refuse() {
        let allows = |client, at, granted| HELD.allows(client, (s(at), s(at)), granted);
        assert!(allows(0, 20, true) && allows(0, 90, true) && allows(1, 69, false) && allows(1, 71, true));
        assert!(!allows(0, 20, false) && !allows(1, 69, true) && !allows(1, 72, false));
    }

    #[test]
    fn a_restart_keeps_a_trusted_lock_and_may_bring_back_a_recent_one() {
        let after = |at| HELD.after(Restart { down_at: s(at), up_at: s(at + 1), was_clean: false }, s(5));
        let allows = |down, at, granted| after(down).is_some_and(|lease| lease.allows(1, (s(at), s(at)), granted));
        assert!(allows(20, 50, false) && !allows(20, 50, true) && !allows(20, 53, false));
        assert!(allows(75, 80, false) && allows(75, 80, true) && after(90).is_none());
    }
}
