//! Handlers that manage users and ACL policies (3001 to 3010), copy them to slaves, and check access for NameServers.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{Either, select};

use super::{Call, Refused, json, users_repeat};
use crate::access::requests::changes_users;
use crate::access::{Caller, ChangeError, Denied, Entry, PolicyType, Table, sealed, shown, subject_user};
use crate::actors::security::Upstream;
use crate::broker::BrokerError;
use crate::broker::metadata_sync::HOLD_MS;
use crate::frontend::Backend;
use crate::frontend::remoting::gate;
use crate::net::{NoRequests, OwnedConnection, Request, connect};
use crate::ops::access::{change_users, users_of_broker};
use crate::proto::body::access::{AclInfo, UserCopy, UserInfo};
use crate::proto::body::from_slice;
use crate::proto::remoting::requests::{
    AclRequest, CheckAccess, LastResort, ListAcls, ListUsers, RepeatAccessChange, UserRequest, WaitAccessChange,
};
use crate::proto::remoting::signature::Signed;
use crate::proto::remoting::{Command, Head, Response, frame, own_request, request, response};

/// How long a slave waits for its master when it passes a change on.
const FORWARD_LIMIT: Duration = Duration::from_secs(4);

impl From<ChangeError> for Refused {
    fn from(error: ChangeError) -> Refused {
        Refused(error.response())
    }
}

type Change = Box<dyn FnOnce(&mut Table) -> Result<(), ChangeError> + Send>;

/// Creates, updates or deletes a user (3001 to 3003) or an ACL (3006 to 3008), or rotates a secret (70012). The remark
/// of a success names the slaves that lack the change.
pub async fn change(call: &Call) -> Result<Response, Refused> {
    let Backend { node, replication, .. } = &*call.backend;
    if !node.role.takes_writes() && node.access.has_members() && !node.access.is_from_file() {
        let upstream = node.access.upstream().clone();
        match upstream {
            Upstream::Master(master) => return forward(call, call.command.clone(), &master).await,
            Upstream::Unknown => {
                return Err("users are changed at the master, which this broker cannot reach".to_owned().into());
            }
            Upstream::Foreign => {}
        }
    }
    let caller = call.ticket.as_ref().map_or_else(|| Caller::trusted(call.peer), |ticket| ticket.caller.clone());
    let (_, change) = decode_change(call, call.command.code, caller.is_super())?;
    let is_repeated = node.role.takes_writes() && !node.access.has_members();
    // The slaves have to get the changes in the master's order.
    let _turn = if is_repeated { Some(node.access.repeating.lock().await) } else { None };
    let lacking = change_users(node, replication, change).await?;
    let ids = lacking.iter().map(u64::to_string).collect::<Vec<_>>().join(", ");
    let remark = if is_repeated {
        users_repeat::at_slaves(node, replication, &call.command).await
    } else {
        (!lacking.is_empty()).then(|| format!("saved at the master, but not yet at the slaves with id {ids}"))
    };
    Ok(Response { remark, ..Response::success() })
}

/// COPY_USERS (70036): copies users from another broker. Secrets travel only between the two brokers, encrypted with
/// the inner credentials.
pub async fn copy(call: &Call) -> Result<Response, Refused> {
    let Backend { node, replication, routes, .. } = &*call.backend;
    let UserCopy { from, users } = from_slice(&call.command.body)?;
    let caller = call.ticket.as_ref().map_or_else(|| Caller::trusted(call.peer), |ticket| ticket.caller.clone());
    // This check applies even if authorization is off.
    if !caller.is_super() {
        return Err(ChangeError::NeedsSuper.into());
    }
    let mut theirs = users_of_broker(node, routes, &from).await?;
    let names: std::collections::BTreeSet<_> = users.iter().collect();
    theirs.users.retain(|name, _| names.contains(name));
    change_users(node, replication, move |table| table.import(&theirs)).await?;
    Ok(Response::success())
}

/// REPEAT_ACCESS_CHANGE (70022): applies at a slave a change of users that its master replays. See [`users_repeat`].
pub async fn repeated_change(call: &Call) -> Result<Response, Refused> {
    let Backend { node, replication, .. } = &*call.backend;
    let code = RepeatAccessChange::of(&call.command).code.filter(|it| changes_users(*it));
    let code = code.ok_or_else(|| "the field `change` names no change of users".to_owned())?;
    if node.role.takes_writes() || node.access.has_members() || node.access.is_on() {
        return Err("only a slave without inner credentials and access control repeats a change".to_owned().into());
    }
    let (what, change) = decode_change(call, code, true)?;
    change_users(node, replication, change).await?;
    node.access.audit.permitted(call.peer, None, code, &what);
    Ok(Response::success())
}

/// Decodes a change of users or ACLs. Returns a description without secrets, and the change.
fn decode_change(call: &Call, code: i32, by_super: bool) -> Result<(String, Change), Refused> {
    match code {
        request::AUTH_CREATE_ACL | request::AUTH_UPDATE_ACL | request::AUTH_DELETE_ACL => policy_change(call, code),
        _ => user_change(call, code, by_super),
    }
}

fn user_change(call: &Call, code: i32, by_super: bool) -> Result<(String, Change), Refused> {
    let named = UserRequest::decode(&call.ext()?)?.username.map(Into::into);
    let mut info = match code {
        request::AUTH_DELETE_USER => UserInfo::default(),
        _ => from_slice(&call.command.body).map_err(|_| {
            let limits = "`limits` takes whole numbers for `sendRate`, `connections` and `topics`";
            ChangeError::Invalid(format!("the body is not a user's JSON; {limits}"))
        })?,
    };
    let name: String =
        named.or(info.username).ok_or_else(|| ChangeError::Invalid("the user name is missing".to_owned()))?;
    let secret = info.password.as_ref().map(|_| "a new secret");
    let parts = [Some(&*format!("User:{name}")), info.user_type.as_deref(), info.user_status.as_deref(), secret]
        .map(|part| part.map(shown));
    info.username = Some(name.clone());
    let change = move |table: &mut Table| match code {
        request::AUTH_CREATE_USER => table.create_user(&info, by_super),
        request::AUTH_UPDATE_USER => table.update_user(&info, by_super),
        own_request::ROTATE_SECRET => table.rotate_secret(&info, by_super),
        _ => table.delete_user(&name, by_super),
    };
    Ok((parts.into_iter().flatten().collect::<Vec<_>>().join(", "), Box::new(change)))
}

fn policy_change(call: &Call, code: i32) -> Result<(String, Change), Refused> {
    let ext = call.ext()?;
    let header = AclRequest::decode(&ext)?;
    let user = |subject: Option<&str>| {
        subject_user(subject.unwrap_or_default()).map(str::to_owned).map_err(ChangeError::Invalid)
    };
    if code == request::AUTH_DELETE_ACL {
        let name = user(header.subject.as_deref())?;
        let resource = header.resource.map(|resource| resource.into_owned());
        let policy = PolicyType::parse(header.policy_type.as_deref()).map_err(ChangeError::Invalid)?;
        let what = shown(&format!("User:{name}: {}", resource.as_deref().unwrap_or("all entries")));
        return Ok((what, Box::new(move |table| table.delete_entries(&name, policy, resource.as_deref()))));
    }
    let acl: AclInfo = from_slice(&call.command.body)?;
    let name = user(header.subject.as_deref().or(acl.subject.as_deref()))?;
    let entries = Entry::parse_all(&acl.policies).map_err(ChangeError::Invalid)?;
    if entries.is_empty() {
        return Err(ChangeError::Invalid("the policy has no entries".to_owned()).into());
    }
    let mut denials = entries.iter().filter(|entry| !entry.allows);
    if let Some((entry, why)) = denials.find_map(|entry| Some((entry.to_string(), entry.resource.idle_reason()?))) {
        return Err(ChangeError::Invalid(format!("`{}` would have no effect: {why}", shown(&entry))).into());
    }
    if call.backend.node.settings().hides_client_addresses() {
        // A request repeats the unchanged entries of its resources.
        let table = users_in_force(call);
        let is_new = |entry: &Entry| table.users.get(&name).is_none_or(|user| !user.policy.includes(entry));
        if let Some(entry) = entries.iter().find(|entry| !entry.from.is_empty() && is_new(entry)) {
            let why = "behind the service address, this broker sees the load balancer's address; have the balancer send \
                       a PROXY header and list it in proxyProtocolAddresses, or set that to `none` if it keeps addresses";
            return Err(ChangeError::Invalid(format!("`{}` cannot hold: {why}", shown(&entry.to_string()))).into());
        }
    }
    let what = shown(&format!("User:{name}: {}", entries.iter().map(Entry::to_string).collect::<Vec<_>>().join("; ")));
    Ok((what, Box::new(move |table| table.put_entries(&name, entries))))
}

/// Forwards a change to the master, since Apache's tools send it to every broker. The master checks the caller's
/// signature and rights again.
pub(super) async fn forward(call: &Call, command: Command, master: &str) -> Result<Response, Refused> {
    let env = &call.backend.node.env;
    let until = env.clock.monotonic() + FORWARD_LIMIT;
    let failed = |why: String| format!("cannot reach the master {master}: {why}");
    let connection =
        connect(env, master, Arc::new(NoRequests), FORWARD_LIMIT).await.map_err(|error| failed(error.to_string()))?;
    let command = match call.ticket.as_ref().filter(|ticket| ticket.caller.name().is_some()) {
        Some(ticket) => ticket.caller.forwarded(env, command),
        // This broker has not checked the signature, so it cannot make a new one.
        None => command,
    };
    let answer = OwnedConnection(connection).call_until(Request::forwarded(command), until).await;
    let answer = answer.map_err(|error| failed(error.to_string()))?;
    let reason = answer.reason();
    Ok(Response { code: answer.code, remark: answer.remark, ..Response::success() }.with_reason(reason))
}

fn users_in_force(call: &Call) -> Arc<Table> {
    Arc::clone(&call.backend.node.access.snapshot().rules.table)
}

/// AUTH_GET_USER (3004): returns one user. For all four reads of users and ACLs, a success without a body means that
/// nothing was found.
pub fn user(call: &Call) -> Result<Response, Refused> {
    let access = &call.backend.node.access;
    let ext = call.ext()?;
    let name = UserRequest::decode(&ext)?.username.unwrap_or_default();
    let rules = access.snapshot().rules;
    let Some(user) = rules.table.users.get(&*name) else { return Ok(Response::success()) };
    // Apache's proxy checks its clients' signatures itself.
    let signed = Signed::of(&ext, &call.command.body, call.command.version);
    let is_inner = signed.is_some_and(|signed| rules.member(&signed.user, |secret| signed.is_by(secret)).is_some());
    if is_inner && !rules.mode.tells_secrets {
        access.audit.withheld_secret(call.peer, call.command.code);
    }
    Ok(json(&if is_inner && rules.mode.tells_secrets { user.info_with_secret() } else { user.info() }))
}

/// AUTH_LIST_USER (3005): lists the users whose names contain the filter.
pub fn list_users(call: &Call) -> Result<Response, Refused> {
    let filter = ListUsers::decode(&call.ext()?)?.filter.unwrap_or_default().into_owned();
    Ok(list(
        users_in_force(call)
            .users
            .values()
            .filter(|user| user.name.contains(&filter))
            .map(|user| user.info())
            .collect(),
    ))
}

/// AUTH_GET_ACL (3009): returns one user's ACL.
pub fn acl(call: &Call) -> Result<Response, Refused> {
    let subject = AclRequest::decode(&call.ext()?)?.subject.unwrap_or_default().into_owned();
    let name = subject_user(&subject).map_err(ChangeError::Invalid)?;
    Ok(users_in_force(call)
        .users
        .get(name)
        .and_then(|user| user.acl(""))
        .map_or_else(Response::success, |acl| json(&acl)))
}

/// AUTH_LIST_ACL (3010): lists the ACLs that match the subject and resource filters.
pub fn list_acls(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let ListAcls { subject_filter, resource_filter } = ListAcls::decode(&ext)?;
    let subject = subject_filter.unwrap_or_default();
    let resource = resource_filter.unwrap_or_default();
    let table = users_in_force(call);
    let users = table.users.values().filter(|user| format!("User:{}", user.name).contains(&*subject));
    Ok(list(users.filter_map(|user| user.acl(&resource)).collect()))
}

fn list<T: serde::Serialize>(items: Vec<T>) -> Response {
    if items.is_empty() { Response::success() } else { json(&items) }
}

/// WAIT_ACCESS_CHANGE (70013): a slave's long poll for the encrypted user table. It needs the inner credentials,
/// whatever the settings and the caller's rights.
pub async fn wait_change(call: &Call) -> Result<Response, Refused> {
    let node = &call.backend.node;
    let ext = call.ext()?;
    let access = &node.access;
    let header = WaitAccessChange::decode(&ext)?;
    let mut hold = node.env.clock.sleep(Duration::from_millis(HOLD_MS as u64));
    loop {
        let seen = access.snapshot();
        let signed = Signed::of(&ext, &call.command.body, call.command.version);
        let member = signed.and_then(|signed| {
            // With `innerCredentialsEnforced=false` the rules have no members, while a slave may already be one.
            let own = node.env.identity.as_ref().and_then(|identity| identity.credentials());
            let own = own.filter(|own| own.user == signed.user && signed.is_by(&own.secret));
            seen.rules.member(&signed.user, |secret| signed.is_by(secret)).cloned().or(own)
        });
        let Some(member) = member else {
            return Err(Refused(Response::error(
                response::NO_PERMISSION,
                "only the inner credentials may copy the users",
            )));
        };
        if !node.role.takes_writes() {
            return Err(BrokerError::NotAMaster.into());
        }
        let table = access.table();
        if header.revision != Some(table.revision) {
            return Ok(Response::success().with_body(sealed::seal(&member.secret, table.encode())));
        }
        access.note_copy(header.broker_id as u64, table.revision);
        // A closing connection waits for this response.
        let closed = async {
            while !call.connection.is_closed() {
                node.env.clock.sleep(Duration::from_millis(500)).await;
            }
        };
        let changed = pin!(access.changed(&seen));
        let closed = pin!(closed);
        if matches!(select(changed, select(&mut hold, closed)).await, Either::Right(_)) {
            return Ok(Response::success());
        }
    }
}

/// CHECK_ACCESS (70014): authorizes a signed request for a NameServer, which has no user table.
pub fn check_access(call: &Call) -> Result<Response, Refused> {
    let access = &call.backend.node.access;
    let peer =
        CheckAccess::decode(&call.ext()?)?.peer.parse().map_err(|_| "the field `peer` is not IP:PORT".to_owned())?;
    let frame = frame::next(&call.command.body).ok().flatten().ok_or_else(|| "the body is not a frame".to_owned())?;
    let head = Head::parse(frame.serialization, frame.header)?;
    let rules = if LastResort::of(&call.command).is_set {
        Arc::new(access.rules_of_last_resort())
    } else {
        access.snapshot().rules
    };
    let (caller, _) = gate::check(access, &rules, peer, &head, frame.body).map_err(Refused)?;
    match caller.name() {
        Some(_) => Ok(Response::success()),
        None => Err(Refused(Denied::NeedsInnerCredentials.response())),
    }
}
