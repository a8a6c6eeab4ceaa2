//! Reconciles the log of a slave with that of its master, before anything is copied.

use std::io;
use std::sync::Arc;

use super::master_link::{Compared, MasterLink};
use super::replica::{CONNECT_LIMIT, End, Following};
use crate::actors::log_writer::Change;
use crate::config::broker::SEGMENT_SIZE_KEY;
use crate::config::properties;
use crate::env::Canary;
use crate::ha::follower::Protocol;
use crate::net::{NoRequests, OwnedConnection, connect};
use crate::proto::PhysicalOffset;
use crate::proto::body::{KvTable, from_slice};
use crate::proto::ha::switch::{Epoch, MasterHandshake};
use crate::proto::remoting::{Command, request, response};
use crate::store::epoch::{Epochs, Parting};
use crate::store::{StoreError, segment_size};

/// Bytes at the end of a log without epochs that are compared with the master's.
const COMPARED_BYTES: u64 = 64 << 10;

impl Following {
    /// Finds by their epochs where this log diverges from the master's, and truncates it there. Refuses to follow if
    /// that would drop confirmed records, or if the logs are unrelated.
    pub(super) async fn reconcile(&self, master: &MasterHandshake) -> Result<(), End> {
        let store = self.ha.store();
        if let Some(followed) = self.followed {
            if master.epochs.last().map(|epoch| epoch.number) != Some(followed.hello.epoch) {
                return Err(End::Closed);
            }
            let last = self.ha.epochs().up_to(store.end()).last_epoch();
            self.ha.quorum().set_tail_is_unconfirmed(last.is_some_and(|last| last >= followed.unsure_epoch));
        }
        store.expect_deletions_of(master.epochs.last().map(|epoch| epoch.number)).await?;
        let end = store.end();
        let epochs = self.ha.epochs();
        match epochs.parting(end, &master.epochs, master.end) {
            Parting::At(_) if epochs.last().is_none() && end.0 > 0 => self.compare_tails(Protocol::Switch).await,
            Parting::At(at) => match self.truncate_to(at, &master.epochs).await {
                // The logs share nothing, and no election forced by an operator has allowed discarding this one.
                Err(End::Store(StoreError::Confirmed { .. })) if at.0 == 0 && self.keeps_whole_log() => {
                    Err(self.foreign())
                }
                Err(End::Store(StoreError::Confirmed { .. }))
                    if epochs.up_to(end).left_behind_by(&master.into()).is_some() =>
                {
                    crate::sometimes!("a running slave had confirmed messages that a promotion left behind");
                    self.ha.set_left_behind(at);
                    Err(End::Refused(format!(
                        "the promoted master lacks this log's records from {} on: restart this slave, and it \
                     quarantines that tail in parked/ and follows",
                        at.0
                    )))
                }
                Err(End::Store(StoreError::Confirmed { confirmed })) => Err(End::Refused(format!(
                    "this log diverges from the master's at {}, but is confirmed up to {}: promote this \
                     slave, or move its store away to have it copy the master anew",
                    at.0, confirmed.0
                ))),
                taken_back => taken_back,
            },
            // All of this log has expired on the master. The slave starts over at the master's oldest segment.
            Parting::Before(start) if end < start => Ok(()),
            // The master's first epoch may begin long before its oldest segment, so ask where its log really begins.
            Parting::Before(_) if self.extent().await.is_some_and(|(oldest, _)| end.0 < oldest) => Ok(()),
            Parting::Before(start) => Err(End::Refused(format!(
                "this log ends at {}, and the master has nothing before {}: move this slave's store away to have it copy \
                 the master anew",
                end.0, start.0
            ))),
            Parting::Foreign => Err(self.foreign()),
        }
    }

    fn foreign(&self) -> End {
        let way_out = match self.ha.member() {
            Some(_) => {
                "to go on from this store, stop all nodes and run `metaq store recover` on its folder. To copy the master \
                 instead, keep the folder under another name, and start the node again"
            }
            None => {
                "check brokerName and --data. If the master lost its disk, promote this slave; otherwise move this store \
                 away to have it copy the master anew"
            }
        };
        crate::sometimes!("a slave's log had nothing in common with its master's");
        End::Refused(format!("this log has nothing in common with the master's, so nothing is copied: {way_out}"))
    }

    /// With automatic failover: whether this log must be kept even if it shares nothing with the master's. It may be
    /// discarded only if it begins at position 0, and an operator has forced an election after its last epoch. A standby's
    /// never is, because that election has not asked it.
    fn keeps_whole_log(&self) -> bool {
        if self.ha.standby().is_some() {
            return true;
        }
        let store = self.ha.store();
        let last = self.ha.epochs().up_to(store.end()).last_epoch();
        self.followed.is_some_and(|followed| store.min().0 > 0 || last.is_none_or(|last| last >= followed.forced_epoch))
    }

    /// Reconciles with an Apache master, which has no epochs, by the extent of its log and by comparing the last bytes.
    ///
    /// Returns whether the master may stay silent because this log is caught up. An Apache master sends heartbeats only
    /// to a slave that asks for bytes that it does not have.
    pub(super) async fn reconcile_with_apache(&self) -> Result<bool, End> {
        crate::sometimes!("a slave met a master of the plain protocol");
        let store = self.ha.store();
        let begin = store.min().0;
        let end = store.end().0;
        if end == 0 {
            // Drop any saved epoch: none describes what an Apache master sends.
            self.truncate_to(PhysicalOffset(0), &[]).await?;
            self.take_segment_size().await?;
        }
        let Some((oldest, newest)) = self.extent().await else {
            // At a segment's end, the master may have deleted all that could be compared and still have what comes next.
            if !end.is_multiple_of(store.segment_size()) {
                self.compare_tails(Protocol::Plain).await?;
            }
            return Ok(begin < end);
        };
        let anew = "move this slave's store away to have it copy the master anew";
        if end > newest {
            let parts = format!("this log ends at {end}, and the master's at {newest}");
            return Err(End::Refused(format!("{parts}: promote this slave, or {anew}")));
        }
        if end < oldest && begin < end {
            return Err(End::Refused(format!(
                "this log ends at {end}, and the master has nothing before {oldest}: {anew}"
            )));
        }
        if end < oldest && oldest.is_multiple_of(store.segment_size()) {
            self.operate(Change::BeginAnew(PhysicalOffset(oldest))).await?;
        }
        if end > oldest {
            self.compare_tails(Protocol::Plain).await?;
        }
        Ok(store.end().0 == newest)
    }

    /// Checks without epochs that this log is a copy of the master's: fetches its last bytes again, over a separate
    /// connection, and compares them. Each record holds its time, host and checksum, so those of another log differ.
    async fn compare_tails(&self, protocol: Protocol) -> Result<(), End> {
        let store = self.ha.store();
        let end = store.end().0;
        let last_file = end.saturating_sub(1) / store.segment_size() * store.segment_size();
        // Asked for position 0, an Apache master would start at its newest segment.
        let from = end.saturating_sub(COMPARED_BYTES).max(last_file).max(1);
        let mut own = Vec::new();
        if from >= end || !store.fetch(PhysicalOffset(from), (end - from) as usize, &mut own).await? {
            return Ok(());
        }
        let cause = match MasterLink::open(self, protocol, true).await?.compare(from, &own).await? {
            Compared::Equal => return Ok(()),
            Compared::Different => "has other records than this log",
            Compared::Expired => "has deleted the records needed to compare the two logs",
        };
        Err(End::Refused(format!(
            "the master {cause} before {end}: move this slave's store away to have it copy the master anew"
        )))
    }

    /// Asks the master where its log begins and ends. `None` if the request fails.
    async fn extent(&self) -> Option<(u64, u64)> {
        let answer = self.ask_master(self.master.address.as_ref()?, request::GET_BROKER_RUNTIME_INFO).await.ok()??;
        let table = from_slice::<KvTable>(&answer).ok()?.table;
        let number = |key: &str| table.get(key)?.parse().ok();
        Some((number("commitLogMinOffset")?, number("commitLogMaxOffset")?))
    }

    /// Gives an empty log its master's segment size, unless a setting has fixed the size.
    pub(super) async fn take_segment_size(&self) -> Result<(), End> {
        let store = self.ha.store();
        if !store.may_change_segment_size() || self.ha.env().canary(Canary::SlaveKeepsSegmentSize) {
            return Ok(());
        }
        let size = self.segment_size_of_master().await?.unwrap_or_else(|| {
            tracing::warn!("cannot read the master's mappedFileSizeCommitLog: unless that is 1 GiB, set it here too");
            segment_size::DEFAULT
        });
        if size != store.segment_size() {
            // Clear the empty log first: this broker may have created a segment while it was a master.
            self.operate(Change::BeginAnew(PhysicalOffset(0))).await?;
            store.set_segment_size(size).await.map_err(End::SegmentSize)?;
            crate::sometimes!("an empty slave took its master's segment size");
            tracing::info!(size, "this empty store takes its master's mappedFileSizeCommitLog");
        }
        Ok(())
    }

    async fn segment_size_of_master(&self) -> io::Result<Option<u64>> {
        let settings = match (&self.master.address, port_below(&self.master.ha_address)) {
            (Some(address), _) => self.ask_master(address, request::GET_BROKER_CONFIG).await?,
            // `haMasterAddress` names only the HA port, which by default lies just above the broker's.
            (None, Some(likely)) => self.ask_master(&likely, request::GET_BROKER_CONFIG).await.unwrap_or_default(),
            (None, None) => None,
        };
        let mut settings = properties::parse(&String::from_utf8_lossy(&settings.unwrap_or_default())).into_iter();
        let configured = settings.find(|(key, _)| key == SEGMENT_SIZE_KEY).and_then(|(_, size)| size.parse().ok());
        Ok(configured.filter(|size| segment_size::is_valid(*size)))
    }

    /// Sends a request to the master, and returns the response's body. `None` if the request is denied or unsupported.
    async fn ask_master(&self, address: &str, code: i32) -> io::Result<Option<Vec<u8>>> {
        let env = self.ha.env();
        let connection = OwnedConnection(connect(env, address, Arc::new(NoRequests), CONNECT_LIMIT).await?);
        let answer =
            connection.call(&*env.clock, Command::request(code), CONNECT_LIMIT).await.map_err(io::Error::other)?;
        match answer.code {
            response::SUCCESS => Ok(Some(answer.body)),
            response::NO_PERMISSION | response::REQUEST_CODE_NOT_SUPPORTED => Ok(None),
            // Apache's ACL 1.0 denies a request with this code. From a master that the controllers elected, it means
            // that the master is reopening its store, and so counts as an error below.
            response::SYSTEM_ERROR if self.followed.is_none() => Ok(None),
            refusal => Err(io::Error::other(format!("it refuses request {code} with code {refusal}"))),
        }
    }

    /// Truncates the log at `at`, and drops the epochs from there on.
    ///
    /// An empty log copies the master's first epoch at once. If this slave is then promoted, its new epoch is numbered
    /// after that one, so that the old master recognizes it as its successor.
    async fn truncate_to(&self, at: PhysicalOffset, masters: &[Epoch]) -> Result<(), End> {
        if at < self.ha.store().end() {
            self.operate(Change::Truncate(at)).await?;
        }
        let mut epochs = Epochs::clone(&self.ha.epochs());
        epochs.cut(at);
        if let Some(first) = masters.first().filter(|first| at.0 == 0 && first.start == at) {
            epochs.push(*first);
        }
        Ok(self.ha.save_epochs(epochs).await?)
    }
}

fn port_below(address: &str) -> Option<String> {
    let (host, port) = address.rsplit_once(':')?;
    Some(format!("{host}:{}", port.parse::<u16>().ok()?.checked_sub(1)?))
}
