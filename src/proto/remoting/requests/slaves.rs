//! Headers of metaq's own requests between masters and slaves.

use std::borrow::Cow;
use std::net::SocketAddr;

use super::fields::ext_fields;

ext_fields! {
    /// WAIT_METADATA_CHANGE (70001), request and response: the change counters of the slave's and of the master's
    /// tables. They count within one incarnation of the master's process. Each body describes the replica group as its
    /// sender knows it.
    pub struct MetadataMarks {
        /// The incarnation of the master's process. 0 in a request if the slave knows none yet.
        incarnation: i64 = "incarnation",
        topics: i64 = "topics",
        groups: i64 = "groups",
        offsets: i64 = "offsets",
        delays: i64 = "delays",
        /// In a response: the first position of the master's log.
        min_phy_offset: i64 = "minPhyOffset" or 0,
        /// In a request: the slave's broker id.
        broker_id: i64 = "brokerId" or 0,
    }
}

ext_fields! {
    /// Requests one page of a table of topics, groups or offsets (requests 21, 43, 201 and 70002); see
    /// [`pages`](crate::proto::pages).
    pub struct TablePage<'a> {
        /// The approximate page size in bytes. If absent, the whole table is returned.
        page_bytes: Option<i32> = "pageBytes",
        /// The last key of the previous page. Absent for the first page.
        after: Option<Cow<'a, str>> = "after",
    }
}

ext_fields! {
    /// The response to a request with [`TablePage`].
    pub struct NextPage<'a> {
        /// The last key of this page. Absent on the last page.
        next_key: Option<Cow<'a, str>> = "nextKey",
    }
}

ext_fields! {
    /// The response to GET_KEPT_OFFSETS (70002), whose body holds the offsets.
    pub struct KeptOffsetsResponse {
        /// The slave's confirmed position, or -1 if the slave does not report it.
        confirmed: i64 = "confirmedPhyOffset" or -1,
        /// The last epoch of the slave's log, or 0 if it has none.
        epoch: i32 = "epoch" or 0,
        /// The end of the slave's log, or -1 if the slave does not report it.
        end: i64 = "maxPhyOffset" or -1,
    }
}

ext_fields! {
    /// The response to GET_STANDING (70006): a broker's role in its replica group.
    pub struct Standing {
        /// Whether the broker accepts messages.
        is_master: bool = "master" or false,
        /// Whether the broker is being promoted.
        is_changing: bool = "changing" or false,
        /// A counter that each promotion raises. A broker that is not the master reports that of the last master it
        /// knew.
        state_version: i64 = "stateVersion" or 0,
        /// The end of the broker's log.
        end: i64 = "end" or 0,
    }
}

ext_fields! {
    /// SUPERSEDE (70007): a promoted slave tells the old master to stop accepting messages.
    pub struct Supersede<'a> {
        /// The new master's state version, which is higher than the old master's.
        state_version: i64 = "stateVersion",
        /// The new master's address for clients.
        address: Cow<'a, str> = "brokerAddr",
    }
}

ext_fields! {
    /// PROMOTE_BROKER (70003): makes a slave the master.
    pub struct PromoteBroker {
        /// Promote even if the NameServers still list a master.
        despite_master: bool = "despiteMaster" or false,
        /// Promote even if other slaves do not respond, or have more of the log.
        despite_others: bool = "despiteOthers" or false,
    }
}

ext_fields! {
    /// The response to LEAVE_MASTER (70004), whose body holds the slave's epochs.
    pub struct LeaveMasterResponse {
        /// The end of the slave's log, which stays fixed until the slave follows another master.
        end: i64 = "maxPhyOffset",
    }
}

ext_fields! {
    /// The response to PROMOTE_BROKER (70003).
    pub struct PromoteBrokerResponse {
        /// The epoch that the promotion began.
        epoch: i64 = "epoch",
        /// The end of the log at the promotion.
        end: i64 = "maxPhyOffset",
    }
}

ext_fields! {
    /// The optional parts of a table that is requested in pages.
    pub lenient struct TableOptions {
        /// For GET_ALL_CONSUMER_OFFSET (43): pages include the `accountTable`.
        with_accounts: bool = "withAccounts" if present,
        /// For GET_ALL_SUBSCRIPTIONGROUP_CONFIG (201): pages include the `historyTable`.
        with_history: bool = "withHistory" if present,
        /// For the same request: pages leave out the groups that the broker would create by itself.
        only_declared: bool = "onlyDeclared" if present,
    }
}

ext_fields! {
    /// The fields of the response to WAIT_METADATA_CHANGE (70001) beyond [`MetadataMarks`].
    pub lenient struct MetadataNews<'a> {
        /// The offsets that were reset or lowered at the master, as JSON. Absent if the slave knows them all.
        rewinds: Option<Cow<'a, str>> = "rewinds",
        /// The master has settings from SET_MESSAGE_REQUEST_MODE (pull or POP), which the slave must fetch together with
        /// the consumer groups.
        has_modes: bool = "hasModes" if present,
    }
}

ext_fields! {
    /// LEAVE_MASTER (70004): makes a slave stop following its master.
    pub lenient struct LeaveMaster {
        /// The old master's state version, as far as the sender knows it.
        state_version: Option<i64> = "stateVersion",
    }
}

ext_fields! {
    /// CHECK_MASTER (70032): checks that a broker is the master of an epoch.
    pub lenient struct CheckMaster {
        epoch: Option<i32> = "epoch",
    }
}

ext_fields! {
    /// RELAY_OPEN: a member opens a link to its master, over which it relays one client's requests.
    pub lenient struct RelayOpen {
        client: Option<SocketAddr> = "clientAddr",
        /// The relay responds to probes itself, and does not pass them on to its client.
        takes_probes: bool = "takesProbes",
    }
}
