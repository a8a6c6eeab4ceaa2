//! openraft's state machine: the groups, in memory, and their snapshot in [`Files`].

use std::io;
use std::sync::Arc;

use futures::{Stream, StreamExt};
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::{RaftSnapshotBuilder, Snapshot};
use parking_lot::{Mutex, MutexGuard};

use super::files::Files;
use super::formats::{Content, Image, RaftLogId, RaftMembership, RaftMeta, RaftSnapshot, Record};
use super::site::Site;
use super::{Observation, Types};
use crate::controller::Refusal;

#[derive(Clone)]
pub(super) struct Machine {
    site: Arc<Site>,
    files: Arc<Files>,
    image: Arc<Mutex<Image>>,
}

impl Machine {
    pub(super) fn new(site: &Arc<Site>, files: &Arc<Files>) -> Machine {
        let image = files.state().snapshot.clone().unwrap_or_default();
        Machine { site: Arc::clone(site), files: Arc::clone(files), image: Arc::new(Mutex::new(image)) }
    }

    pub(super) fn image(&self) -> MutexGuard<'_, Image> {
        self.image.lock()
    }

    fn apply_one(&self, Record { place, content }: Record) -> Result<(), Refusal> {
        let mut image = self.image();
        image.applied = Some(place);
        match content {
            Content::Blank => {}
            Content::Roster(roster) => (image.roster_place, image.roster) = (Some(place), roster),
            Content::Change(change) => {
                image.groups.apply(&change, &self.site.env.canaries())?;
                self.observe(&image, |name| name == change.name || change.step.concerns_all());
            }
        }
        Ok(())
    }

    fn observe(&self, image: &Image, has_changed: impl Fn(&str) -> bool) {
        self.site.observe(|| {
            let changed = image.groups.iter().filter(|(name, _)| has_changed(name));
            let groups = changed.map(|(name, group)| (name.to_owned(), group.clone())).collect();
            let index = image.applied.map_or(0, |place| place.index);
            Observation::Applied { cluster: self.files.state().cluster, index, groups }
        });
    }

    async fn save(&self, image: &Image) -> io::Result<()> {
        {
            // Keep the newer snapshot: one from the leader may have overtaken one that was being built here.
            let saved = &mut self.files.state().snapshot;
            if saved.as_ref().is_none_or(|saved| saved.applied < image.applied) {
                *saved = Some(image.clone());
            }
        }
        self.files.save().await
    }
}

fn snapshot(image: Image) -> RaftSnapshot {
    Snapshot { meta: image.meta(), snapshot: image }
}

impl RaftStateMachine<Types> for Machine {
    type SnapshotData = Image;
    type SnapshotBuilder = Machine;

    async fn applied_state(&mut self) -> io::Result<(Option<RaftLogId>, RaftMembership)> {
        let meta = self.image().meta();
        Ok((meta.last_log_id, meta.last_membership))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + Send,
    {
        while let Some(next) = entries.next().await {
            let (entry, responder) = next?;
            let outcome = self.apply_one(entry.into());
            if let Some(responder) = responder {
                responder.send(outcome);
            }
        }
        (self.site.on_applied)();
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Machine {
        self.clone()
    }

    async fn install_snapshot(&mut self, _: &RaftMeta, image: Image) -> io::Result<()> {
        self.save(&image).await?;
        self.observe(&image, |_| true);
        *self.image() = image;
        (self.site.on_applied)();
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<RaftSnapshot>> {
        Ok(self.files.state().snapshot.clone().map(snapshot))
    }
}

impl RaftSnapshotBuilder<Types> for Machine {
    type SnapshotData = Image;

    async fn build_snapshot(&mut self) -> io::Result<RaftSnapshot> {
        let image = self.image().clone();
        self.save(&image).await?;
        Ok(snapshot(image))
    }
}
