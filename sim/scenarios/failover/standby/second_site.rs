//! The take-over, and what has to hold after it.

use std::collections::BTreeSet;
use std::time::Duration;

use metaq::env::Millis;

use super::clients::{POPPERS, PULLERS, TOPIC};
use super::log::Log;
use super::{HARMLESS, OWED, PREFIX, Sites, WORKS};
use crate::checkers::Violation;
use crate::client::peer::{Peer, Retry};
use crate::client::requests::SendMessage;
use crate::payload::body_of;
use crate::plan::BUCKET_HOURS;
use crate::scenarios::failover::owed::ensure;
use crate::scenarios::failover::recovery::contents::Contents;
use crate::scenarios::failover::recovery::nodes::{Nodes, store};
use crate::scenarios::failover::recovery::wait;
use crate::sometimes;
use crate::standby::TRUE_LAG;
use crate::trace::What;
use crate::world::{NodeId, Verdict};

/// About as many waits for the disk as the take-over of one store has.
const RECOVERY_WAITS: u64 = 50;
const RETRY: Retry = Retry { limit: Duration::from_secs(2), within: Some(Duration::from_secs(40)), checker: WORKS };

impl Sites {
    pub(super) async fn lose_site_and_take_over(&mut self) -> Verdict {
        let (old_site, old_hosts) = (self.site.clone(), self.hosts.clone());
        old_hosts.iter().for_each(|host| self.world.power_cut(*host));
        self.sleep_ms(0, 1_000).await;
        let mut whole_at = None;
        if self.world.is_alive(self.standby) {
            whole_at = self.reported_whole_at().await?;
            if self.plan.seed % 5 < 3 {
                self.stop_standby().await?;
            } else {
                self.crash(self.standby);
                // It reports what it has written, and a power cut takes what is not fsynced.
                whole_at = whole_at.filter(|_| self.plan.is_sync_flush());
            }
        }
        self.recover().await?;
        self.check_log(0, whole_at)?;
        let former = (self.plan.seed % 4 == 1).then_some(old_hosts[0]);
        self.start_second_site(former).await?;
        let returning = Vec::from_iter(old_hosts.into_iter().filter(|host| Some(*host) != former));
        self.let_first_site_return(&old_site, &returning).await?;
        self.check_consumers().await
    }

    /// The steps of docs/standby.md, with timed messages, open transactions, users and settings.
    pub(super) async fn move_site(&mut self) -> Verdict {
        let mut contents = Contents::new(&self.site, self.node, &self.hosts);
        contents.put().await?;
        self.insist(WORKS, "cluster config set", "all --slaves --force startAcceptSendRequestTimeStamp=9999999999999")
            .await?;
        self.await_standby().await?;
        self.hosts.clone().into_iter().for_each(|host| self.crash(host));
        self.stop_standby().await?;
        self.recover().await?;
        (0..self.groups()).try_for_each(|group| self.check_log(group, Some(Millis(i64::MAX))))?;
        self.start_second_site(None).await?;
        contents.move_to(&self.site, &self.hosts);
        contents.check().await?;
        self.check_consumers().await?;
        sometimes!("a planned move lost nothing");
        Ok(())
    }

    /// Asks the standby itself, which tells the age of that moment.
    async fn reported_whole_at(&self) -> Result<Option<Millis>, Violation> {
        let ask = async || {
            let asked_at = self.wall();
            let copies = self.site.command(self.beside_standby, &[self.standby], "standby list", "").await;
            let copies = copies.map_err(|error| format!("{error:#}"))?;
            Ok(copies[0]["behindMillis"].as_i64().map(|behind| asked_at.plus(-behind)))
        };
        wait(&self.world, TRUE_LAG, ask).await
    }

    async fn stop_standby(&mut self) -> Verdict {
        self.world.ask_to_stop(self.standby);
        let has_stopped =
            async || self.world.has_stopped(self.standby).then_some(()).ok_or("the standby does not stop".to_owned());
        wait(&self.world, WORKS, has_stopped).await?;
        self.crash(self.standby);
        Ok(())
    }

    /// Runs `store recover`, which is interrupted up to three times. It must need no force, since `standby wait` has
    /// succeeded before.
    async fn recover(&mut self) -> Verdict {
        let mut interruptions = self.random.below(4);
        loop {
            let most = RECOVERY_WAITS * self.groups() as u64;
            let waits = if interruptions == 0 { u64::MAX } else { self.random.below(most) };
            let outcome = self.site.recover(self.standby, waits, false).await;
            self.crash(self.standby);
            match outcome {
                Some(Ok(gaps)) => {
                    return ensure(gaps.is_empty(), WORKS, format!("`store recover` needs force: {gaps:?}"));
                }
                Some(Err(error)) => return Err(Violation::new(WORKS, format!("{error:#}"))),
                None => interruptions -= 1,
            }
            sometimes!("a take-over was interrupted");
        }
    }

    fn check_log(&self, group: usize, whole_at: Option<Millis>) -> Verdict {
        let log = Log::read(&self.world.disk(self.standby), &store(group));
        let sent = self.sent(group);
        sometimes!(sent.last().is_some_and(|last| !log.has(last)), "a take-over lost acknowledged messages");
        let is_whole = whole_at.map_or(Ok(()), |moment| log.is_whole_at(moment, &sent));
        is_whole.map_err(|finding| Violation::new(TRUE_LAG, finding))
    }

    /// Starts the standby's machine as a node, with two more. `former` is one of those, with its folder from before.
    async fn start_second_site(&mut self, former: Option<NodeId>) -> Verdict {
        let sent = Vec::from_iter((0..self.groups()).map(|group| self.sent(group)));
        self.world.network().set_distant(self.standby, None);
        self.world.open_all_links();
        self.site = Nodes::as_up(&self.world, &self.plan, self.groups());
        let last = former.unwrap_or_else(|| self.site.add("host-f"));
        self.hosts = vec![self.standby, self.site.add("host-e"), last];
        self.synchronize_clocks();
        let first = self.random.below(3) as usize;
        for index in 0..3 {
            let host = self.hosts[(first + index) % 3];
            self.site.install(host);
            self.site.start(host, &self.hosts);
            self.sleep_ms(0, 500).await;
        }
        if let Some(former) = former {
            let exit = async || self.site.board().exits.get(&former).cloned().ok_or("a former node runs".to_owned());
            let reason = wait(&self.world, HARMLESS, exit).await?;
            ensure(reason.contains("before the recovery"), HARMLESS, reason)?;
            self.world.disk(former).wipe();
            self.site.start(former, &self.hosts);
        }
        self.await_whole().await?;
        // A power cut may leave a hole in the unsynced tail, and only the start truncates the log there.
        for (group, sent) in sent.iter().enumerate() {
            let log = Log::read(&self.world.disk(self.standby), &store(group));
            log.is_prefix_of(sent).map_err(|finding| Violation::new(PREFIX, finding))?;
        }

        let keeps_consumers = [false, true, self.random.chance(500)][(self.plan.seed % 3) as usize];
        if !keeps_consumers {
            self.clients.restart_consumers(self.groups());
        }
        let mut book = self.clients.book();
        book.site = self.site.clone();
        book.is_slow = false;
        book.sent.clear();
        Ok(())
    }

    /// The first site elects a master, and takes sends.
    async fn let_first_site_return(&mut self, old_site: &Nodes, returning: &[NodeId]) -> Verdict {
        let has_bucket = self.plan.settings.contains_key(BUCKET_HOURS);
        if has_bucket {
            self.insist(WORKS, "tier flush", "").await?;
        }
        let returned_at = self.world.now();
        returning.iter().for_each(|host| self.world.boot(*host));
        if has_bucket {
            let (site, any) = (old_site.clone(), returning[0]);
            let locate = move || {
                let master = site.board().masters[0].last().copied();
                site.address(master.unwrap_or(any), 0).to_string()
            };
            let send = SendMessage::new(TOPIC, 0).command(body_of(self.world.next_message(), 20));
            Peer::following(&self.world, self.node, locate).with_retry(RETRY).ask(send).await?;
            // The bucket's trace shows what that has done.
            let _ = old_site.command(self.node, returning, "tier flush", "--timeout 1s").await;
        }
        self.sleep_ms(2_000, 3_000).await;

        // A former node whose peers include a host of the new cluster applies there, and is listed as joining.
        let rows = self.insist(WORKS, "cluster list", "").await?;
        let members = rows.as_array().into_iter().flatten().filter(|row| row["state"] != "joining");
        let brokers = Vec::from_iter(members.map(|row| row["address"].to_string())).join(", ");
        for host in returning {
            let name = self.world.name(*host);
            let is_listed = brokers.contains(&format!("{}:", self.world.ip(*host)));
            ensure(!is_listed, HARMLESS, format!("the new cluster lists {name}: {brokers}"))?;
            let changes = self.world.noted(*host, |it| {
                let is_change = matches!(it.what, What::BucketPut | What::BucketDelete) && it.at > returned_at;
                is_change.then(|| format!("{} {}", it.what.name(), it.words))
            });
            ensure(changes.is_empty(), HARMLESS, format!("{name} has changed the bucket: {changes:?}"))?;
            self.world.power_cut(*host);
        }
        sometimes!(has_bucket, "a first site returned to a bucket that was taken over");
        Ok(())
    }

    /// Each group has to finish each message of the new logs, at either site.
    async fn check_consumers(&self) -> Verdict {
        let has_sent = async || {
            let is_silent = |group| self.sent(group).is_empty();
            (!(0..self.groups()).any(is_silent)).then_some(()).ok_or("no send succeeds".to_owned())
        };
        wait(&self.world, WORKS, has_sent).await?;
        self.clients.book().is_sending = false;
        let has_finished = async || {
            let logs = (0..self.groups()).map(|group| Log::read(&self.world.disk(self.master(group)), &store(group)));
            let owed = BTreeSet::from_iter(logs.flat_map(|log| log.messages.into_values()));
            [PULLERS, POPPERS].into_iter().try_for_each(|consumers| {
                let lacking = &owed - self.clients.book().finished.entry(consumers).or_default();
                lacking.is_empty().then_some(()).ok_or_else(|| format!("{consumers} has not finished {lacking:?}"))
            })
        };
        wait(&self.world, OWED, has_finished).await?;
        sometimes!("consumers got all that they were owed at the second site");
        Ok(())
    }
}
