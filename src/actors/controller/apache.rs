//! Serves the controller requests of RocketMQ's `mqadmin`. Those of Apache brokers are refused, because they do not
//! follow metaq's rules for the in-sync set.

use std::borrow::Cow;

use serde_json::{Map, Value, json};

use super::{ControllerHandle, Declined};
use crate::maps::CollectMap;
use crate::proto::controller::{Group, Order, Overview};
use crate::proto::remoting::requests::{ControllerMetadataResponse, ControllerOrder, ElectMasterResponse};
use crate::proto::remoting::{ExtFields, Response, request, response};

/// RocketMQ's response codes.
const INVALID_REQUEST: i32 = 2005;
const METADATA_NOT_EXIST: i32 = 2008;
const INVALID_CLEAN: i32 = 2009;
const ELECT_FAILED: i32 = 2012;

/// The size limit of a request body that lists broker names.
const NAMES_BYTES_MAX: usize = 1 << 20;

/// A request of `mqadmin`.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Request {
    /// CONTROLLER_GET_METADATA_INFO (1005): lists the controllers and their leader.
    Metadata,
    /// CONTROLLER_GET_SYNC_STATE_DATA (1006): returns the in-sync sets of these broker names.
    Sets(Vec<String>),
    /// CONTROLLER_ELECT_MASTER (1002): promotes a member of the replica group.
    Elect { group: Named, id: Option<u64> },
    /// CLEAN_BROKER_DATA (1011): removes members from the replica group.
    Clean { group: Named, ids: Vec<u64> },
}

/// A broker name, and the cluster that it has to be in unless that is empty.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Named {
    name: String,
    cluster: String,
}

/// The refusal of a request that only RocketMQ's brokers and controllers send, or that changes a controller's settings.
pub(crate) fn refusal(code: i32) -> Option<Response> {
    match code {
        1001 | 1003 | 1004 | 1012..=1018 => Some(not_for_brokers()),
        1009 | 1010 => Some(Response::error(
            response::REQUEST_CODE_NOT_SUPPORTED,
            "metaq's controller takes its settings from its NameServer's start",
        )),
        _ => None,
    }
}

fn not_for_brokers() -> Response {
    Response::error(
        response::REQUEST_CODE_NOT_SUPPORTED,
        "metaq's controller manages only metaq's brokers, because RocketMQ's do not wait for the whole in-sync set; \
         run this broker without enableControllerMode",
    )
}

impl Request {
    /// Decodes a controller request of `mqadmin`. Returns `None` for any other code, and the error response for an
    /// invalid request.
    pub(crate) fn decode(code: i32, ext: &ExtFields<'_>, body: &[u8]) -> Option<Result<Request, Response>> {
        let order = ControllerOrder::of(ext);
        let text = |value: &Option<Cow<'_, str>>| value.as_deref().unwrap_or_default().trim().to_owned();
        let group = || Named { name: text(&order.broker_name), cluster: text(&order.cluster_name) };
        let invalid = |remark: &str| Err(Response::error(INVALID_REQUEST, remark));
        Some(match code {
            request::CONTROLLER_GET_METADATA_INFO => Ok(Request::Metadata),
            request::CONTROLLER_GET_SYNC_STATE_DATA if body.len() > NAMES_BYTES_MAX => invalid("too many broker names"),
            request::CONTROLLER_GET_SYNC_STATE_DATA => serde_json::from_slice(body)
                .map(Request::Sets)
                .or_else(|_| invalid("the body is not a list of broker names")),
            request::CONTROLLER_ELECT_MASTER if text(&order.designate_elect) != "true" => Err(not_for_brokers()),
            request::CONTROLLER_ELECT_MASTER => match text(&order.broker_id).parse::<i64>() {
                Ok(id) => Ok(Request::Elect { group: group(), id: u64::try_from(id).ok() }),
                Err(_) => invalid("brokerId is not a number"),
            },
            request::CLEAN_BROKER_DATA => {
                match text(&order.ids_to_clean).split_terminator(';').map(|id| id.trim().parse()).collect() {
                    Ok(ids) => Ok(Request::Clean { group: group(), ids }),
                    Err(_) => invalid("brokerControllerIdsToClean is not a list of ids separated by `;`"),
                }
            }
            _ => return None,
        })
    }

    /// Executes the request, and returns its response.
    pub(crate) async fn answer(self, controller: &ControllerHandle) -> Response {
        self.try_answer(controller).await.unwrap_or_else(|refusal| refusal)
    }

    async fn try_answer(self, controller: &ControllerHandle) -> Result<Response, Response> {
        let overview = controller.overview().await.map_err(|why| declined(&why, response::SYSTEM_ERROR))?;
        match self {
            Request::Metadata => metadata(&overview),
            _ if !overview.leads => {
                Err(declined(&Declined::NotLeader { leader: overview.leader }, response::SYSTEM_ERROR))
            }
            Request::Sets(names) => Ok(sets(&overview, &names)),
            Request::Elect { group, id } => {
                group.find(&overview)?;
                let after = controller.order(Order::Promote { name: group.name.clone(), id, force: false }).await;
                Ok(elected(&group.name, &after.map_err(|why| declined(&why, ELECT_FAILED))?))
            }
            Request::Clean { group, ids } => {
                for id in forgettable(&overview, &group, ids)? {
                    let forgotten = controller.order(Order::Forget { name: group.name.clone(), id }).await;
                    forgotten.map_err(|why| declined(&why, INVALID_CLEAN))?;
                }
                Ok(Response::success())
            }
        }
    }
}

fn declined(why: &Declined, code: i32) -> Response {
    let is_misdirected = matches!(why, Declined::NotLeader { .. });
    Response::error(if is_misdirected { response::CONTROLLER_NOT_LEADER } else { code }, why.to_string())
}

impl Named {
    fn find<'a>(&self, overview: &'a Overview) -> Result<&'a Group, Response> {
        let group =
            managed(overview, &self.name).filter(|group| self.cluster.is_empty() || self.cluster == group.cluster);
        group.ok_or_else(|| {
            Response::error(METADATA_NOT_EXIST, "the controllers manage no such broker name in that cluster")
        })
    }
}

fn managed<'a>(overview: &'a Overview, name: &str) -> Option<&'a Group> {
    overview.groups.get(name)?.group.as_ref().filter(|group| !group.manual)
}

/// The response that lists the controllers. Without a leader it is an error, since `mqadmin` would take an empty
/// address to mean any NameServer.
fn metadata(overview: &Overview) -> Result<Response, Response> {
    let leader = overview
        .leader
        .as_ref()
        .ok_or_else(|| Response::error(response::CONTROLLER_NOT_LEADER, "the controllers have no leader"))?;
    let all = &overview.controllers;
    let id = all.iter().filter(|it| it.address == *leader).max_by_key(|it| it.votes).map_or(0, |it| it.id);
    let peers: String = all.iter().map(|it| format!("{}:{};", it.id, it.address)).collect();
    Ok(Response::success().with_ext(&ControllerMetadataResponse {
        group: "metaq".into(),
        leader_id: id,
        leader_address: leader.into(),
        is_leader: overview.leads,
        peers: peers.into(),
    }))
}

/// The group's version as RocketMQ's `syncStateSetEpoch`, which has only 32 bits.
fn set_epoch(group: &Group) -> u64 {
    group.version & i32::MAX as u64
}

/// The response that lists the in-sync sets of the broker names `names`. A member that may have lost the end of its log
/// in a crash is listed as not in sync. Unknown names are left out, as in RocketMQ.
fn sets(overview: &Overview, names: &[String]) -> Response {
    let mut table = Map::new();
    for name in names {
        let Some(group) = managed(overview, name).filter(|_| !table.contains_key(name)) else { continue };
        let replicas = |is_trusted: bool| -> Vec<Value> {
            let members = group.members.iter().filter(|(id, _)| group.trusts(**id) == is_trusted);
            let lives = |id| overview.groups[name].living.contains_key(id);
            members.map(|(id, it)| json!({ "brokerName": name, "brokerId": id, "brokerAddress": it.address, "alive": lives(id) })).collect()
        };
        let replicas = json!({
            "masterBrokerId": group.master,
            "masterAddress": group.master_member().map(|master| &master.address),
            "masterEpoch": group.epoch,
            "syncStateSetEpoch": set_epoch(group),
            "inSyncReplicas": replicas(true),
            "notInSyncReplicas": replicas(false),
        });
        table.insert(name.clone(), replicas);
    }
    Response::success().with_body(json!({ "replicasInfoTable": table }).to_string())
}

fn elected(name: &str, group: &Group) -> Response {
    let Some((id, master)) = group.master.zip(group.master_member()) else {
        return Response::error(ELECT_FAILED, "the group has no master");
    };
    let addresses = group.members.iter().map(|(id, member)| (id, &member.address)).collect_map();
    let body = json!({
        "brokerMemberGroup": { "cluster": group.cluster, "brokerName": name, "brokerAddrs": addresses },
        "syncStateSet": group.trusted().collect::<Vec<_>>(),
    });
    let header = ElectMasterResponse {
        master_id: id,
        master_address: master.address.as_str().into(),
        master_epoch: group.epoch,
        set_epoch: set_epoch(group),
    };
    Response::success().with_ext(&header).with_body(body.to_string())
}

/// Checks that all `ids` may be removed from the group, before any is. `isCleanLivingBroker` is ignored, since a
/// running member would join again.
fn forgettable(overview: &Overview, named: &Named, mut ids: Vec<u64>) -> Result<Vec<u64>, Response> {
    let group = named.find(overview)?;
    let why_not = |id: &u64| match group.members.get(id) {
        None => Some(format!("the group has no member {id}")),
        Some(_) if overview.groups[&named.name].living.contains_key(id) => {
            Some(format!("member {id} runs; stop it first"))
        }
        Some(_) => group
            .set
            .contains(id)
            .then(|| format!("member {id} is in the in-sync set, and may have the only other copy")),
    };
    let whole =
        || ids.is_empty().then(|| "name the members with -b; `metaq broker retire` removes a whole group".to_owned());
    if let Some(reason) = ids.iter().find_map(why_not).or_else(whole) {
        return Err(Response::error(INVALID_CLEAN, reason));
    }
    ids.sort_unstable();
    ids.dedup();
    Ok(ids)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::remoting::Command;

    #[test]
    fn mqadmin_may_ask_for_an_election_and_an_apache_broker_may_not() {
        let decode = |command: &Command| Request::decode(command.code, &command.ext_fields().unwrap(), &[]).unwrap();
        let of_broker = Command::request(request::CONTROLLER_ELECT_MASTER).with("brokerId", "2");
        assert!(decode(&of_broker).is_err());
        let of_mqadmin = of_broker.with("designateElect", "true");
        assert!(matches!(decode(&of_mqadmin), Ok(Request::Elect { id: Some(2), .. })));
    }
}
