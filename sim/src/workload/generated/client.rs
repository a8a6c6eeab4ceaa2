//! A client of the generated workload. It makes remoting requests, gRPC calls and CLI commands, and records each in the
//! reference model.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use metaq::client::ClientOptions;
use metaq::proto::grpc::{Rpc, code};
use metaq::proto::remoting::{Command, own_request, request, response};
use serde_json::Value;

use super::intent::{Intent, REFUSALS, To};
use super::model::{Call, Change, Model, NEVER, Name, Outcome, VALID};
use super::read_back::{Modelled, master_process};
use super::{Run, TOPICS, table};
use crate::bounds::Bounds;
use crate::checkers::Violation;
use crate::client::Remote;
use crate::client::sdk::Sdk;
use crate::faults::REPEATED;
use crate::kit::changes;
use crate::kit::operator::Operator;
use crate::manual::RECOVERY;
use crate::plan::{Phase, Step, broker_name};
use crate::random::Stream;
use crate::trace::What;
use crate::world::{NodeId, Verdict};
use crate::{marks, security};

/// The name of the liveness checker. A request to a broker must succeed within 15 s of the last fault. One that depends
/// on routes gets one broker registration period more.
pub(crate) const IN_TIME: &str = "with a healthy majority, every valid request succeeds in time";

/// The name of the one user who is not an administrator.
pub(super) const TENANT: &str = "tenant";
/// The timeout of a remoting request. It is longer than any long poll of this workload.
const CALL_LIMIT: Duration = Duration::from_secs(6);
const RETRY_PAUSE: Duration = Duration::from_millis(700);
/// The gRPC status codes which guarantee that a request had no effect.
const GRPC_REFUSALS: [i32; 3] = [code::TOPIC_NOT_FOUND, code::FORBIDDEN, code::INVALID_RECEIPT_HANDLE];

/// Why a step did not complete: a checker found a violation, or a request failed.
pub(super) enum Stop {
    Broken(Violation),
    /// A request failed. If `retry_for` is set, the request was valid, and the step is retried for that long.
    Failed {
        what: String,
        retry_for: Option<Duration>,
    },
}

impl From<Violation> for Stop {
    fn from(violation: Violation) -> Stop {
        Stop::Broken(violation)
    }
}

pub(super) type Taken<T = ()> = Result<T, Stop>;

/// The key of a remoting connection: the server's machine, the incarnation of its process, and the connection's
/// purpose.
type Connection = (NodeId, u64, To);

/// A request that is recorded in the model, and whose outcome is not yet known.
pub(super) struct Pending {
    pub call: Call,
    intent: Intent,
    /// The server that gets the request. `None` for a CLI command or the client library, which find their servers
    /// themselves.
    node: Option<NodeId>,
    master: Option<u64>,
    calm_since: Option<Duration>,
}

/// A client process of the generated workload, with its connections.
pub(super) struct Client {
    pub run: Run,
    pub node: NodeId,
    /// The topic and the broker that the current step acts on.
    pub topic: Name,
    pub dice: Stream,
    /// Whether the current step is being retried. A retry goes only to healthy members.
    is_repeating: bool,
    /// Whether this client has already run the operation `extend`, which is slow because it waits until a POP message's
    /// invisible time is over.
    pub has_extended: bool,
    connections: BTreeMap<Connection, Remote>,
    channels: BTreeMap<(NodeId, u64), Sdk>,
    /// By broker index: the client id under which this client joins groups there, and the connection that the id
    /// belongs to.
    pub sessions: BTreeMap<usize, (String, Connection)>,
}

impl Client {
    pub fn new(run: &Run, node: NodeId) -> Client {
        Client {
            run: run.clone(),
            node,
            topic: Name { broker: 0, name: TOPICS[0] },
            dice: run.stage.world.random("ending"),
            is_repeating: false,
            has_extended: false,
            connections: BTreeMap::new(),
            channels: BTreeMap::new(),
            sessions: BTreeMap::new(),
        }
    }

    pub async fn take(&mut self, step: &Step) -> Verdict {
        let row = table::find(&step.row).expect("the plan was validated");
        let plan = &self.run.stage.plan;
        // Skip the step if the plan does not support it. Shrinking a failing plan may have removed what the step needs.
        if !row.setting.fits(plan, &self.run.script) || row.setting.is_operation() && step.phase != Phase::Settled {
            self.trace(&format!("leaves out the step {}, whose needs `sim rows` lists", row.name));
            return Ok(());
        }
        self.topic = Name { broker: step.broker % self.run.brokers().end, name: TOPICS[step.topic] };
        self.trace(&format!("takes the step {} at {:?}", row.name, self.topic));
        self.insist(async |client| {
            client.dice = Stream::new(step.dice.into(), "step");
            (row.take)(client).await
        })
        .await
        .map(drop)
    }

    /// Runs `attempt`, and retries it while it fails although it is valid. Returns `None` after a failure that the
    /// model allows, and a violation if the retries time out.
    pub async fn insist<T>(
        &mut self,
        mut attempt: impl AsyncFnMut(&mut Client) -> Taken<T>,
    ) -> Result<Option<T>, Violation> {
        let began = self.now();
        self.is_repeating = false;
        loop {
            let (what, retry_for) = match attempt(self).await {
                Ok(result) => return Ok(Some(result)),
                Err(Stop::Broken(violation)) => return Err(violation),
                Err(Stop::Failed { what, retry_for }) => (what, retry_for),
            };
            self.trace(&format!("failed: {what}"));
            let Some(retry_for) = retry_for else { return Ok(None) };
            let since = began.max(self.run.calm_since().unwrap_or(NEVER));
            if self.now() > since.saturating_add(retry_for) {
                return Err(Violation::new(IN_TIME, format!("after {} s, still {what}", retry_for.as_secs())));
            }
            self.is_repeating = true;
            self.sleep(RETRY_PAUSE).await;
        }
    }

    /// Sends a remoting request and records it in the model. Fails unless the response code is SUCCESS or one of
    /// `intent.answers`.
    pub async fn ask(&mut self, intent: Intent, request: Command) -> Taken<(Call, Command)> {
        let world = self.run.stage.world.clone();
        let (node, address) = match intent.to {
            To::NameServer(index) => {
                (self.run.stage.controllers[index], self.run.stage.nameservers().swap_remove(index))
            }
            to => {
                let node = self.choose(to, self.topic.broker);
                (node, self.run.stage.address(node))
            }
        };
        let purpose = if matches!(intent.to, To::Session | To::NameServer(_)) { intent.to } else { To::Master };
        let key = (node, world.incarnation(node), purpose);
        let is_new = !self.connections.contains_key(&key);
        let mut remote = self.connections.remove(&key).unwrap_or_else(|| Remote::new(world.env(self.node), address));
        remote.user = security::credentials(if intent.is_tenant { TENANT } else { "admin" });
        let name = request::name(request.code).or(own_request::name(request.code)).unwrap_or("a request");
        let may_repeat = REPEATED.contains(&request.code) && self.run.stage.plan.has_fault("duplicate_requests");
        let elections = self.run.stage.elections();
        let changed = changed_by(&request);

        let pending = self.begin(intent, Some(node));
        let answer = remote.call(request, CALL_LIMIT).await;
        let outcome = match &answer {
            Ok(answer) if answer.code == response::SUCCESS || pending.intent.answers.contains(&answer.code) => {
                Outcome::Done
            }
            Ok(answer) if REFUSALS.contains(&answer.code) => Outcome::Refused,
            Err(_) if is_new && remote.connections() == 0 => Outcome::Refused,
            _ => Outcome::Unknown,
        };
        // A request with an unknown outcome may still be in flight, and take effect later. That is ruled out in two
        // cases: the master itself responded, or the master crashed and no election has happened since the request.
        let has_died =
            (!world.is_alive(node) || world.incarnation(node) != key.1) && elections == self.run.stage.elections();
        let is_through =
            pending.master.is_some() && (has_died || answer.is_ok() && self.master_of(&pending) == pending.master);
        let what = match &answer {
            Ok(answer) => {
                self.connections.insert(key, remote);
                format!(
                    "{name} to {} gets {} {:?}",
                    world.name(node),
                    answer.code,
                    answer.remark.as_deref().unwrap_or("")
                )
            }
            Err(error) => {
                self.sessions.retain(|_, (_, connection)| *connection != key);
                format!("{name} to {} gets no response: {error}", world.name(node))
            }
        };
        let has_ended = !may_repeat && (outcome != Outcome::Unknown || is_through);
        // Do not check a NameServer's refusals: it learns of users only through the brokers, so it may lag behind.
        let is_refusal_judged = answer.is_ok() && !matches!(pending.intent.to, To::NameServer(_));
        let call = self.end(pending, outcome, (has_ended, is_refusal_judged), (what, RECOVERY))?;
        marks::reach(name);
        let answer = answer.expect("it is done");
        if let Some(changed) = changed.filter(|_| answer.code == response::SUCCESS && changes::is_recorded(&answer)) {
            let change = Change { call: call.id, broker: self.topic.broker, request: name, name: changed };
            self.model(|model| model.changes.push(change));
        }
        Ok((call, answer))
    }

    /// A gRPC call to any member of any broker. `call` returns the status code and the result.
    pub async fn over_grpc<R: Rpc, T>(
        &mut self,
        intent: Intent,
        call: impl AsyncFnOnce(&mut Sdk) -> Option<(i32, T)>,
    ) -> Taken<(Call, i32, T)> {
        let world = self.run.stage.world.clone();
        let any = self.dice.below(self.run.stage.members.len() as u64) as usize;
        let broker = *self.dice.pick(&[self.topic.broker, any]);
        let node = self.choose(To::AnyReader, broker);
        let key = (node, world.incarnation(node));
        let mut sdk = self.channels.remove(&key).unwrap_or_else(|| Sdk::new(&world, self.node, &self.id(), &[node]));

        let pending = self.begin(intent, Some(node));
        let answer = call(&mut sdk).await;
        self.channels.insert(key, sdk);
        let code = answer.as_ref().map(|(code, _)| *code);
        let outcome = match code {
            Some(code) if code == code::OK || pending.intent.answers.contains(&code) => Outcome::Done,
            Some(code) if GRPC_REFUSALS.contains(&code) => Outcome::Refused,
            _ => Outcome::Unknown,
        };
        let what = format!("{} to {} gets {code:?}", R::METHOD.name(), world.name(node));
        let call =
            self.end(pending, outcome, (outcome != Outcome::Unknown, false), (what, self.run.route_timeout()))?;
        marks::reach(R::METHOD.name());
        let (code, result) = answer.expect("it is done");
        Ok((call, code, result))
    }

    /// Makes a gRPC call like [`Client::over_grpc`], and returns only the response's status code.
    pub async fn call<R: Rpc>(&mut self, intent: Intent, request: R) -> Taken<(Call, i32)> {
        let (call, code, ()) =
            self.over_grpc::<R, _>(intent, async |sdk| Some((sdk.code(&request).await?, ()))).await?;
        Ok((call, code))
    }

    /// Runs the CLI command `name` with `--broker` set to the step's broker. `words` are its other arguments, separated
    /// by spaces.
    pub async fn command(&mut self, intent: Intent, name: &'static str, words: &str) -> Taken<(Call, Value)> {
        let broker = broker_name(self.topic.broker);
        let words = Vec::from_iter(words.split_whitespace().chain(["--broker", &broker]));
        self.command_with(intent, name, &words).await
    }

    /// The administrator on this client's machine.
    pub fn operator(&self) -> Operator {
        let stage = &self.run.stage;
        Operator::new(&stage.world, self.node, stage.nameservers().join(";"))
    }

    /// Runs the CLI command `name` with exactly these arguments.
    pub async fn command_with(&mut self, intent: Intent, name: &'static str, words: &[&str]) -> Taken<(Call, Value)> {
        let has_warned = Rc::new(Cell::new(false));
        let warned = Rc::clone(&has_warned);
        let note = move |line: &str| warned.set(warned.get() || line.contains("has no master"));
        let operator = self.operator();

        let pending = self.begin(intent.lenient(), None);
        let result = operator.run_noting(name, words, note).await;
        let outcome = if result.is_ok() && !has_warned.get() { Outcome::Done } else { Outcome::Unknown };
        let has_ended =
            outcome == Outcome::Done || pending.calm_since.is_some() && self.run.calm_since() == pending.calm_since;
        let error = result.as_ref().map_or_else(|error| format!("{error:#}"), |_| "a warning".to_owned());
        let what = format!("`metaq {name} {}` fails with {error}", words.join(" "));
        let call = self.end(pending, outcome, (has_ended, false), (what, self.run.route_timeout()))?;
        marks::reach(name);
        Ok((call, result.expect("it is done")))
    }

    /// Records a request and its intended effects in the model, before the request is sent.
    pub fn begin(&self, intent: Intent, node: Option<NodeId>) -> Pending {
        let calm_since = self.run.calm_since().filter(|_| node.is_none_or(|node| self.run.is_well(node)));
        let call = {
            let model = &mut self.run.shared().model;
            let call = model.begin(self.now());
            if !matches!(intent.to, To::NameServer(_)) {
                model.brokers.insert(call.id, self.topic.broker);
            }
            model.receives.extend(intent.receives.map(|source| (call.id, source)));
            intent
                .writes
                .iter()
                .for_each(|(fact, values, hold)| model.write(&call, fact.clone(), values.clone(), *hold));
            for (key, sent) in &intent.sends {
                model.messages.insert(*key, super::model::Sent { call: call.id, ..sent.clone() });
            }
            call
        };
        intent
            .sends
            .iter()
            .for_each(|((_, number), _)| self.run.stage.world.note(self.node, What::Sending, &[*number], ""));
        let mut pending = Pending { call, intent, node, master: None, calm_since };
        pending.master = self.master_of(&pending);
        pending
    }

    /// Records a request's outcome in the model, and checks that the model allows it. Returns an error unless the
    /// request succeeded.
    pub fn end(
        &self,
        pending: Pending,
        outcome: Outcome,
        (has_ended, is_refusal_judged): (bool, bool),
        (what, retry_for): (String, Duration),
    ) -> Taken<Call> {
        let call = Call {
            responded_at: self.now(),
            ended: if has_ended { self.now() } else { NEVER },
            outcome,
            master: pending.master.filter(|_| self.master_of(&pending) == pending.master),
            calm_since: pending.calm_since.filter(|_| self.run.calm_since() == pending.calm_since),
            ..pending.call
        };
        let Intent { needs, assumes, constants, may_fail, writes, .. } = &pending.intent;
        self.run.note_masters();
        let model = &mut self.run.shared().model;
        // Check the request's preconditions against the state without its own effects. To hide those from the model,
        // record the call as refused until the check is done.
        model.calls[call.id] = Call { outcome: Outcome::Refused, ..call };
        let lacking = needs.iter().find(|(fact, values)| !model.can_be(fact, values, &call));
        let lacking = lacking.map(|(fact, _)| format!("{what}, although {fact:?} is {}", model.words(fact, &call)));
        let is_valid =
            !may_fail && needs.iter().chain(assumes).all(|(fact, values)| model.is_surely(fact, values, &call));
        let is_valid =
            is_valid && !constants.iter().any(|fact| model.may_change(fact, call.requested_at, call.responded_at));
        model.calls[call.id] = call;
        match (outcome, lacking) {
            (Outcome::Done, Some(finding)) => Err(Violation::new(VALID, finding).into()),
            (Outcome::Done, _) => {
                if !writes.is_empty() {
                    self.run.stage.world.step(super::super::CHANGED);
                }
                Ok(call)
            }
            (Outcome::Refused, _) if is_valid && is_refusal_judged && call.master.is_some() => {
                Err(Violation::new(VALID, format!("{what}, although it is valid")).into())
            }
            _ => Err(Stop::Failed { what, retry_for: (is_valid && call.calm_since.is_some()).then_some(retry_for) }),
        }
    }

    /// A stand-in for a read request to the master of the step's broker at this moment, to ask the model what such a
    /// read could return. Nothing is sent.
    pub fn look(&self) -> Call {
        self.run.look(self.topic.broker)
    }

    /// Calls `rule` with the reference model.
    pub fn model<T>(&self, rule: impl FnOnce(&mut Model) -> T) -> T {
        self.run.with_model(rule)
    }

    /// Picks a random candidate, favouring the last ones in the list.
    pub fn recent<T>(&mut self, mut candidates: Vec<T>) -> Option<T> {
        let within = (*self.dice.pick(&[1, 3, usize::MAX])).min(candidates.len());
        let from_end = self.dice.below(within as u64) as usize;
        (within > 0).then(|| candidates.swap_remove(candidates.len() - 1 - from_end))
    }

    /// Picks one of the consumer groups `names` at random, at the step's broker.
    pub fn group(&mut self, names: &[&'static str]) -> Name {
        Name { broker: self.topic.broker, name: self.dice.pick::<&str>(names) }
    }

    /// The client id for joining groups at the step's broker. Each new connection gets a new id, so that a stale member
    /// is not mistaken for the new one.
    pub fn session_id(&mut self) -> String {
        let world = &self.run.stage.world;
        let master = self.run.stage.present_master(self.topic.broker);
        let connection = (master, world.incarnation(master), To::Session);
        if self.sessions.get(&self.topic.broker).is_none_or(|(_, own)| *own != connection) {
            let id = format!("{}/{}", self.id(), self.now().as_micros());
            self.sessions.insert(self.topic.broker, (id, connection));
            // Use a fresh connection, because a broker identifies a connection by the first client id sent on it.
            self.connections.remove(&connection);
        }
        self.sessions[&self.topic.broker].0.clone()
    }

    /// Closes the connection over which the client joins groups at the step's broker. Returns the client id used on it.
    pub fn disconnect(&mut self) -> Option<String> {
        let (id, connection) = self.sessions.remove(&self.topic.broker)?;
        self.connections.remove(&connection);
        Some(id)
    }

    pub fn id(&self) -> String {
        format!("{}@{}", self.run.stage.world.name(self.node), self.run.stage.world.incarnation(self.node))
    }

    pub fn now(&self) -> Duration {
        self.run.stage.world.now()
    }

    pub async fn sleep(&self, duration: Duration) {
        self.run.stage.world.sleep(duration).await;
    }

    /// Adds a line to the run's trace.
    pub fn trace(&self, words: &str) {
        self.run.stage.world.note(self.node, What::History, &[], words);
    }

    fn choose(&mut self, to: To, broker: usize) -> NodeId {
        let stage = &self.run.stage;
        let other = *self.dice.pick(&stage.members[broker]);
        let may_differ = to == To::AnyReader || to == To::AnyMember && stage.plan.failover.is_some();
        match may_differ && self.dice.chance(400) && (!self.is_repeating || self.run.is_well(other)) {
            true => other,
            false => stage.present_master(broker),
        }
    }

    /// Identifies the master process whose state the request certainly sees. `None` if another process may serve the
    /// request.
    fn master_of(&self, Pending { intent, node, calm_since, .. }: &Pending) -> Option<u64> {
        let stage = &self.run.stage;
        let is_master = *node == Some(stage.present_master(self.topic.broker));
        match intent.to {
            To::NameServer(_) => node.map(|node| stage.world.incarnation(node)),
            // A slave serves the read from its own copy, which may lag behind.
            To::AnyReader if !is_master => None,
            _ => self.run.master(self.topic.broker).filter(|_| is_master || calm_since.is_some()),
        }
    }
}

/// The name of the topic, group or user that an admin request changes, as the broker's audit log (`metaq cluster
/// changes`) lists it. `None` if the request's header does not name one.
fn changed_by(request: &Command) -> Option<String> {
    let field = match request.code {
        request::UPDATE_AND_CREATE_TOPIC | request::DELETE_TOPIC_IN_BROKER => "topic",
        request::INVOKE_BROKER_TO_RESET_OFFSET => "group",
        request::DELETE_SUBSCRIPTIONGROUP => "groupName",
        request::AUTH_UPDATE_USER | request::AUTH_UPDATE_ACL => "username",
        _ => return None,
    };
    request.ext(field).map(str::to_owned)
}

impl Run {
    /// A number that identifies a broker's current master process. `None` if no master is running.
    pub fn master(&self, broker: usize) -> Option<u64> {
        master_process(&self.stage, broker)
    }

    /// An imaginary read at a broker's master at this moment, for querying the model without sending a request.
    pub fn look(&self, broker: usize) -> Call {
        Call::look(self.stage.world.now(), self.master(broker), self.calm_since())
    }

    /// The time since which the cluster has had a healthy majority and has not been disturbed. `None` until the servers
    /// have recovered from the last fault, and during an operator's restart or promotion.
    pub fn calm_since(&self) -> Option<Duration> {
        let settled_at = (self.stage.phase() == Phase::Settled).then(|| self.stage.progress().settled_at)?;
        Some(settled_at.max(self.shared().disturbed_until)).filter(|since| *since != NEVER)
    }

    pub fn is_well(&self, node: NodeId) -> bool {
        match self.stage.broker_of(node) {
            Some(_) => self.stage.is_well(node),
            None => self.stage.is_spared(node),
        }
    }

    /// The NameServer addresses, and the options with which the client library connects as the administrator.
    pub fn connection(&self) -> (String, ClientOptions) {
        (self.stage.nameservers().join(";"), security::admin_options())
    }

    /// The timeout for a step that depends on routes. A NameServer that missed a change learns of it with the broker's
    /// next registration.
    pub fn route_timeout(&self) -> Duration {
        RECOVERY + Bounds::of(&self.stage.plan).registered
    }

    /// Updates the model with the masters that have changed since the last call, and with the records that elections
    /// lost.
    pub fn note_masters(&self) {
        let masters = Vec::from_iter((0..self.stage.members.len()).map(|broker| self.master(broker)));
        let shared = &mut *self.shared();
        for (broker, master) in masters.iter().enumerate() {
            if master.is_none() || *master != shared.masters[broker] {
                shared.model.master_lost_at.insert(broker, self.stage.world.now());
            }
        }
        shared.masters = masters;
        shared.model.take_losses(self.stage.losses());
    }
}
