//! Headers of the requests to a controller.

use std::borrow::Cow;

use super::fields::ext_fields;

ext_fields! {
    /// Marks CONTROLLER_HEARTBEAT or CHANGE_GROUP: the broker cannot reach the leader, so a follower should pass the
    /// request on.
    pub lenient struct WantsRelay {
        is_set: bool = "relay" if present,
    }
}

ext_fields! {
    /// Marks the response to a request that arrived at the outside port. The addresses that it names are out of the
    /// caller's reach.
    pub lenient struct AskedOutside {
        is_set: bool = "askedOutside" if present,
    }
}

ext_fields! {
    /// The fields of `mqadmin`'s CONTROLLER_ELECT_MASTER (1002) and CLEAN_BROKER_DATA (1011). They are all read as text,
    /// because blanks around a value do not count.
    pub lenient struct ControllerOrder<'a> {
        broker_name: Option<Cow<'a, str>> = "brokerName",
        cluster_name: Option<Cow<'a, str>> = "clusterName",
        /// `true` if an operator, not a broker, requests the election.
        designate_elect: Option<Cow<'a, str>> = "designateElect",
        /// The member to elect.
        broker_id: Option<Cow<'a, str>> = "brokerId",
        /// Ids with `;` between them.
        ids_to_clean: Option<Cow<'a, str>> = "brokerControllerIdsToClean",
    }
}

ext_fields! {
    /// The response to CONTROLLER_ELECT_MASTER (1002).
    pub struct ElectMasterResponse<'a> {
        master_id: u64 = "masterBrokerId",
        master_address: Cow<'a, str> = "masterAddress",
        master_epoch: i32 = "masterEpoch",
        set_epoch: u64 = "syncStateSetEpoch",
    }
}

ext_fields! {
    /// The response to CONTROLLER_GET_METADATA_INFO (1005).
    pub struct ControllerMetadataResponse<'a> {
        group: Cow<'a, str> = "group",
        leader_id: u64 = "controllerLeaderId",
        leader_address: Cow<'a, str> = "controllerLeaderAddress",
        is_leader: bool = "isLeader",
        /// `id:address;` for each controller.
        peers: Cow<'a, str> = "peers",
    }
}
