//! Makes requests over remoting, over gRPC and as commands, and tells the model of each.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use metaq::client::ClientOptions;
use metaq::proto::grpc::{code, Rpc};
use metaq::proto::remoting::{own_request, request, response, Command};
use serde_json::Value;

use super::intent::{Intent, To, REFUSALS};
use super::model::{Call, Change, Model, Name, Outcome, NEVER, VALID};
use super::read_back::{master_process, Modelled};
use super::{table, Run, Step, TOPICS};
use crate::checkers::Violation;
use crate::client::sdk::Sdk;
use crate::client::Remote;
use crate::faults::REPEATED;
use crate::kit::changes;
use crate::manual::RECOVERY;
use crate::plan::broker_name;
use crate::random::Stream;
use crate::scenarios::Verdict;
use crate::stage::lasting::Phase;
use crate::stage::Bounds;
use crate::world::NodeId;
use crate::{marks, security};

/// A request to a broker gets 15 s after the last fault. One that depends on routes gets a registration's period more.
pub(crate) const IN_TIME: &str = "with a healthy majority, every valid request succeeds in time";

/// The ordinary user.
pub(super) const TENANT: &str = "tenant";
/// Longer than any long poll here.
const CALL_LIMIT: Duration = Duration::from_secs(6);
const RETRY_PAUSE: Duration = Duration::from_millis(700);
/// gRPC's codes that say that a request has had no effect.
const GRPC_REFUSALS: [i32; 3] = [code::TOPIC_NOT_FOUND, code::FORBIDDEN, code::INVALID_RECEIPT_HANDLE];

/// Why a step has not come to its end.
pub(super) enum Stop {
    Broken(Violation),
    /// With a `patience`, the request was valid, and the step is repeated for so long.
    Failed {
        what: String,
        patience: Option<Duration>,
    },
}

impl From<Violation> for Stop {
    fn from(violation: Violation) -> Stop {
        Stop::Broken(violation)
    }
}

pub(super) type Taken<T = ()> = Result<T, Stop>;

/// A machine, the life of its process, and what the connection is for.
type Connection = (NodeId, u64, To);

/// A request that is under way.
pub(super) struct Pending {
    pub call: Call,
    intent: Intent,
    /// Who gets it. A command finds its servers itself.
    node: Option<NodeId>,
    master: Option<u64>,
    calm_since: Option<Duration>,
}

/// One process on one machine.
pub(super) struct Client {
    pub run: Run,
    pub node: NodeId,
    /// The topic and the broker of the step that it takes.
    pub topic: Name,
    pub dice: Stream,
    /// A repeated step goes only to members that are well.
    is_repeating: bool,
    /// It has waited through an extended lease.
    pub has_extended: bool,
    connections: BTreeMap<Connection, Remote>,
    channels: BTreeMap<(NodeId, u64), Sdk>,
    /// By broker: the client id of its session, and the connection that it belongs to.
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
        // A shrunk plan may have lost what the row needs.
        if !row.setting.fits(plan, &self.run.script) || row.setting.is_operation() && step.phase != Phase::Settled {
            self.tell(&format!("leaves out the step {}, whose needs `sim rows` lists", row.name));
            return Ok(());
        }
        self.topic = Name { broker: step.broker % self.run.brokers().end, name: TOPICS[step.topic] };
        self.tell(&format!("takes the step {} at {:?}", row.name, self.topic));
        self.insist(async |client| {
            client.dice = Stream::new(step.dice.into(), "step");
            (row.take)(client).await
        })
        .await
        .map(drop)
    }

    /// Repeats an attempt for as long as it fails although it is valid. `None` if it has failed and did not have to succeed.
    pub async fn insist<T>(
        &mut self,
        mut attempt: impl AsyncFnMut(&mut Client) -> Taken<T>,
    ) -> Result<Option<T>, Violation> {
        let began = self.now();
        self.is_repeating = false;
        loop {
            let (what, patience) = match attempt(self).await {
                Ok(result) => return Ok(Some(result)),
                Err(Stop::Broken(violation)) => return Err(violation),
                Err(Stop::Failed { what, patience }) => (what, patience),
            };
            self.tell(&format!("failed: {what}"));
            let Some(patience) = patience else { return Ok(None) };
            let since = began.max(self.run.calm_since().unwrap_or(NEVER));
            if self.now() > since.saturating_add(patience) {
                return Err(Violation::new(IN_TIME, format!("after {} s, still {what}", patience.as_secs())));
            }
            self.is_repeating = true;
            self.sleep(RETRY_PAUSE).await;
        }
    }

    /// A remoting request. The result has a response with SUCCESS, or with one of the intent's other answers.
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
        // Only a master that has served the request itself, or has died with it, is surely through with it.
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
        // A NameServer knows a user only through a broker.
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
            self.end(pending, outcome, (outcome != Outcome::Unknown, false), (what, self.run.route_patience()))?;
        marks::reach(R::METHOD.name());
        let (code, result) = answer.expect("it is done");
        Ok((call, code, result))
    }

    /// A gRPC call of whose response only the status counts.
    pub async fn call<R: Rpc>(&mut self, intent: Intent, request: R) -> Taken<(Call, i32)> {
        let (call, code, ()) =
            self.over_grpc::<R, _>(intent, async |sdk| Some((sdk.code(&request).await?, ()))).await?;
        Ok((call, code))
    }

    /// A command at the step's broker. `words` are separated by spaces.
    pub async fn command(&mut self, intent: Intent, name: &'static str, words: &str) -> Taken<(Call, Value)> {
        let broker = broker_name(self.topic.broker);
        let words = Vec::from_iter(words.split_whitespace().chain(["--broker", &broker]));
        self.command_with(intent, name, &words).await
    }

    /// A command with exactly these arguments.
    pub async fn command_with(&mut self, intent: Intent, name: &'static str, words: &[&str]) -> Taken<(Call, Value)> {
        let has_warned = Rc::new(Cell::new(false));
        let warned = Rc::clone(&has_warned);
        let note = move |line: &str| warned.set(warned.get() || line.contains("has no master"));
        let env = self.run.stage.world.env(self.node);

        let pending = self.begin(intent.lenient(), None);
        let result = metaq::simulated::run(env, self.run.connection(), (name, words), note).await;
        let outcome = if result.is_ok() && !has_warned.get() { Outcome::Done } else { Outcome::Unknown };
        let has_ended =
            outcome == Outcome::Done || pending.calm_since.is_some() && self.run.calm_since() == pending.calm_since;
        let error = result.as_ref().map_or_else(|error| format!("{error:#}"), |_| "a warning".to_owned());
        let what = format!("`metaq {name} {}` fails with {error}", words.join(" "));
        let call = self.end(pending, outcome, (has_ended, false), (what, self.run.route_patience()))?;
        marks::reach(name);
        Ok((call, result.expect("it is done")))
    }

    /// Enters a request into the model.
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
            .for_each(|((_, number), _)| self.run.stage.world.note(self.node, "sending", &[*number], ""));
        let mut pending = Pending { call, intent, node, master: None, calm_since };
        pending.master = self.master_of(&pending);
        pending
    }

    /// Enters its outcome, and judges that. It is an error unless the request is done.
    pub fn end(
        &self,
        pending: Pending,
        outcome: Outcome,
        (has_ended, is_refusal_judged): (bool, bool),
        (what, patience): (String, Duration),
    ) -> Taken<Call> {
        let call = Call {
            answered: self.now(),
            ended: if has_ended { self.now() } else { NEVER },
            outcome,
            master: pending.master.filter(|_| self.master_of(&pending) == pending.master),
            calm_since: pending.calm_since.filter(|_| self.run.calm_since() == pending.calm_since),
            ..pending.call
        };
        let Intent { needs, assumes, constants, may_fail, writes, .. } = &pending.intent;
        self.run.note_masters();
        let model = &mut self.run.shared().model;
        // Its own writes say nothing of whether it was valid.
        model.calls[call.id] = Call { outcome: Outcome::Refused, ..call };
        let lacking = needs.iter().find(|(fact, values)| !model.can_be(fact, values, &call));
        let lacking = lacking.map(|(fact, _)| format!("{what}, although {fact:?} is {}", model.words(fact, &call)));
        let is_valid =
            !may_fail && needs.iter().chain(assumes).all(|(fact, values)| model.is_surely(fact, values, &call));
        let is_valid = is_valid && !constants.iter().any(|fact| model.may_change(fact, call.asked, call.answered));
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
            _ => Err(Stop::Failed { what, patience: (is_valid && call.calm_since.is_some()).then_some(patience) }),
        }
    }

    /// [`Run::look`] at the step's broker.
    pub fn look(&self) -> Call {
        self.run.look(self.topic.broker)
    }

    /// Shows the model to `rule`.
    pub fn model<T>(&self, rule: impl FnOnce(&mut Model) -> T) -> T {
        self.run.with_model(rule)
    }

    /// One of the candidates, and mostly one of the last.
    pub fn recent<T>(&mut self, mut candidates: Vec<T>) -> Option<T> {
        let within = (*self.dice.pick(&[1, 3, usize::MAX])).min(candidates.len());
        let from_end = self.dice.below(within as u64) as usize;
        (within > 0).then(|| candidates.swap_remove(candidates.len() - 1 - from_end))
    }

    /// A group at the step's broker.
    pub fn group(&mut self, names: &[&'static str]) -> Name {
        Name { broker: self.topic.broker, name: self.dice.pick::<&str>(names) }
    }

    /// Its id in groups. Each session has another one, so that a stale member is not taken for the new one.
    pub fn session_id(&mut self) -> String {
        let world = &self.run.stage.world;
        let master = self.run.stage.present_master(self.topic.broker);
        let connection = (master, world.incarnation(master), To::Session);
        if self.sessions.get(&self.topic.broker).is_none_or(|(_, own)| *own != connection) {
            let id = format!("{}/{}", self.id(), self.now().as_micros());
            self.sessions.insert(self.topic.broker, (id, connection));
            // A broker knows a connection by its first client id.
            self.connections.remove(&connection);
        }
        self.sessions[&self.topic.broker].0.clone()
    }

    /// Closes the connection of its session at the step's broker, and returns that client id.
    pub fn hang_up(&mut self) -> Option<String> {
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

    /// A line of the trace.
    pub fn tell(&self, words: &str) {
        self.run.stage.world.note(self.node, "history", &[], words);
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

    /// The master's process, if a request surely gets the state that it has.
    fn master_of(&self, Pending { intent, node, calm_since, .. }: &Pending) -> Option<u64> {
        let stage = &self.run.stage;
        let is_master = *node == Some(stage.present_master(self.topic.broker));
        match intent.to {
            To::NameServer(_) => node.map(|node| stage.world.incarnation(node)),
            // A slave has its own copy.
            To::AnyReader if !is_master => None,
            _ => self.run.master(self.topic.broker).filter(|_| is_master || calm_since.is_some()),
        }
    }
}

/// The name under which the record lists a request, if its header has that.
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
    /// A number for the process that is a broker's master now.
    pub fn master(&self, broker: usize) -> Option<u64> {
        master_process(&self.stage, broker)
    }

    /// What a read at a broker's master would know now, without a request.
    pub fn look(&self, broker: usize) -> Call {
        Call::look(self.stage.world.now(), self.master(broker), self.calm_since())
    }

    /// Since when a healthy majority has been left alone.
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

    /// The NameServers, and how a client of the library gets in.
    pub fn connection(&self) -> (String, ClientOptions) {
        let options =
            security::credentials("admin").into_iter().fold(security::client_options(), ClientOptions::credentials);
        (self.stage.nameservers().join(";"), options)
    }

    /// A NameServer that has missed a change learns of it with the next registration.
    pub fn route_patience(&self) -> Duration {
        RECOVERY + Bounds::of(&self.stage.plan).registered
    }

    /// Tells the model which masters have changed, and what they may lack.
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
