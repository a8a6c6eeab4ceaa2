//! Executes the commands of `ha::member` for the `FailoverAgent`.

use std::time::Duration;

use super::{Agent, AgentMessage, Parts, hand_over};
use crate::actors::broker::following;
use crate::actors::broker::members::members_of;
use crate::actors::broker::promotion_record::{PromotionRecord, SavedRole};
use crate::actors::ha::Followed;
use crate::actors::state::SettingsError;
use crate::broker::role::MASTER_ID;
use crate::config::promises::pending_delay_levels;
use crate::config::properties;
use crate::env::{Canary, spawn};
use crate::ha::group::ReplicaGroup;
use crate::ha::leadership;
use crate::ha::member::heartbeat::is_urgent;
use crate::ha::member::messages::{Command, Event};
use crate::ha::member::record::MemberRecord;
use crate::proto::controller::{Alter, Wish};

/// The timeout of a request to the controllers to change the in-sync set. The request is then repeated.
const ALTER_LIMIT: Duration = Duration::from_millis(500);

impl Agent {
    /// Executes a command of the failover rules, and returns the resulting event, if any.
    pub(super) async fn carry_out(&mut self, command: Command) -> Option<Event> {
        let Parts { failover, node, log, replication, role, registrar, slave_sync, .. } = &self.parts;
        match command {
            Command::Publish(standing) => failover.publish(standing),
            Command::SaveRecord(record) => return Some(self.save(record).await),
            Command::SaveManualRole { id, group, record } => {
                self.keep_group_settings().await.ok()?;
                self.save_manual_role(id, group).await.ok()?;
                return Some(self.save(record).await);
            }
            Command::Admit { id } => {
                tracing::info!(id, "joined the replica group");
                let _ = role.report(leadership::Event::Admitted { id }).await;
            }
            Command::Register => registrar.register(),
            Command::Follow { master, hello, unsure_epoch, forced_epoch } => {
                replication.replica.stop().await;
                tracing::info!(master = master.address, epoch = hello.epoch, "following the elected master");
                let is_in_set = failover.standing().group.is_some_and(|group| group.set.contains(&hello.id));
                let settings = node.settings();
                let has_pending_levels = pending_delay_levels(&settings.promises, &settings.stored_promises).is_some();
                let followed = Followed { hello, unsure_epoch, forced_epoch, is_in_set, has_pending_levels };
                replication.ha.set_followed(followed);
                following::start(replication, slave_sync, master, None);
            }
            Command::AwaitElection => {
                replication.replica.stop().await;
                tracing::info!("the replica group has no master");
            }
            Command::CopyManualMaster(master) => {
                tracing::info!(
                    master = master.address,
                    "replicating from the running master until the controllers adopt the replica group"
                );
                following::start(replication, slave_sync, master, None);
            }
            Command::StopFollowing => following::stop(replication, slave_sync).await,
            Command::LookUpManualMaster => {
                let members = members_of(&node.env, &node.settings().config).await;
                let is_registered = members.iter().any(|(id, _)| *id == MASTER_ID as i64);
                return Some(Event::ManualMasterLookedUp { is_registered });
            }
            Command::Promote { epoch } => self.begin_promotion(epoch),
            Command::UpdateInSyncSet(group) => replication.ha.quorum().on_group(&group),
            Command::ReviewInSyncSet => return replication.ha.quorum().desired_change().map(Event::AlterWanted),
            Command::RequestAlter(alter) => self.begin_alter(alter),
            Command::HoldRetention { successor } => {
                log.store.await_successor(successor.filter(|_| !node.env.canary(Canary::CleansBeforeHandOver)));
            }
            Command::LogUnfit(fitness) => tracing::warn!("this master {fitness}, and another member can take over"),
            Command::HandOver { to } => {
                tracing::info!("handing the master's role over to another member");
                spawn(hand_over::run(self.parts.clone(), self.myself.clone(), to));
            }
            Command::AllowStop => self.stop_waiters.clear(),
            Command::Resign { why, refuses_writes } => {
                tracing::info!(why, "this broker gives up its role");
                replication.ha.quorum().resign();
                let _ = role.report(leadership::Event::Deposed).await;
                if refuses_writes {
                    log.writer.set_following(true);
                }
            }
            Command::Reopen => failover.reopen.notify_one(),
            Command::SendHeartbeat(heartbeat) => failover.links.tell(*heartbeat, is_urgent),
            Command::StopHeartbeats => failover.links.stop(),
            Command::Fail { kind, refusal } => {
                failover.fail_as_refused(kind, format!("the controllers refuse this broker: {refusal}"));
            }
        }
        None
    }

    async fn save(&mut self, new: MemberRecord) -> Event {
        // `MemberFile::change` logs a failure, and keeps the old record.
        let _ = self.file.change(|record| *record = new).await;
        Event::RecordSaved(self.file.record().clone())
    }

    /// Saves the replica group's settings as this broker's own, because a start without failover ignores
    /// `config/groupSettings.json`. After a restore, no other file has them.
    async fn keep_group_settings(&self) -> anyhow::Result<()> {
        let Parts { failover, tables, .. } = &self.parts;
        for (key, value) in failover.group_settings.values() {
            let mut text = String::new();
            properties::write(&mut text, &key, &value);
            match tables.flusher.update_settings(text).await? {
                // A broker that refuses the group's value has been running with its own.
                Ok(_) | Err(SettingsError::Refused(_)) => {}
                Err(error) => {
                    tracing::warn!(key, %error, "cannot save a setting of the replica group; failover stays on");
                    return Err(error.into());
                }
            }
        }
        Ok(())
    }

    async fn save_manual_role(&self, id: u64, group: ReplicaGroup) -> Result<(), String> {
        let Parts { node, tables, replication, .. } = &self.parts;
        let as_master = (group.promoted_id == id).then(|| SavedRole::new(id, group.state_version, group.nodes_needed));
        replication.group.change(|own| *own = group).await;
        let settings = match as_master {
            Some(role) => {
                PromotionRecord::of(&node.env, &node.settings().config).write(&role).await?;
                role.settings()
            }
            None => format!("brokerId={id}\nbrokerRole=SLAVE\n"),
        };
        if let Ok(Err(error)) = tables.flusher.update_settings(settings).await {
            tracing::warn!(%error, "cannot write the role to the settings file");
        }
        Ok(())
    }

    fn begin_promotion(&self, epoch: i32) {
        tracing::info!(epoch, "the controllers have elected this broker");
        let role = self.parts.role.clone();
        let myself = self.myself.clone();
        spawn(async move {
            let outcome = role.take_over().await;
            if let Err(why) = &outcome {
                tracing::error!(why = why.to_string(), "the promotion failed; reopening the store");
            }
            myself.tell(AgentMessage::Promoted { has_succeeded: outcome.is_ok() });
        });
    }

    fn begin_alter(&self, alter: Alter) {
        let failover = self.parts.failover.clone();
        let myself = self.myself.clone();
        let Some(request) = failover.request(Wish::Alter(alter)) else { return myself.tell(AgentMessage::Altered) };
        spawn(async move {
            match failover.links.ask_leader(&request, ALTER_LIMIT).await {
                Ok(group) => tracing::info!(set = ?group.set, "the in-sync set has changed"),
                Err(why) => tracing::debug!(why, "the in-sync set was not changed"),
            }
            myself.tell(AgentMessage::Altered);
        });
    }
}
