//! The access control workload. An administrator repeatedly [changes](edits) a user. After each change, the user sends
//! [requests](probes) to any broker over both protocols, and must be allowed exactly what the
//! [model](super::generated::model::rights) allows.

mod edits;
mod members;
mod probes;
mod waiting;

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use metaq::env::Credentials;
use metaq::proto::message::properties::{PRODUCER_GROUP, TRANSACTION_PREPARED, UNIQ_KEY};
use metaq::proto::remoting::Command;

use self::probes::{GROUP, GRPC_CALLS, OTHER_TOPIC, Stored, TOPIC};
use super::generated::model::Model;
use super::generated::model::rights::{Need, User};
use super::generated::read_back::{Modelled, Recorder};
use crate::checkers::Violation;
use crate::client::Remote;
use crate::client::requests::{self, SendMessage};
use crate::client::sdk::Sdk;
use crate::payload::body_of;
use crate::plan::Phase;
use crate::random::Stream;
use crate::sometimes;
use crate::stage::Stage;
use crate::world::{NodeId, Verdict};

/// The name of the checker that forbidden requests are refused. This checker and [`GRANTED`] exempt slaves if the
/// master's response to the user's last change says that a slave has not copied it.
pub(crate) const RIGHTS: &str = "nothing is stored or read without the right";
pub(crate) const GRANTED: &str = "a granted right holds";

/// How often the workload changes its ACL user in each of two phases: during the faults, and after them.
const ROUNDS: u32 = 10;
const CALL_LIMIT: Duration = Duration::from_secs(3);
/// The numbers of the plain message and the half message whose log positions are in [`Stored`].
const STORED: [u64; 2] = [1, 2];

pub(super) async fn prepare(stage: &Stage) -> Verdict {
    let send = SendMessage { group: TOPIC, ..SendMessage::new(TOPIC, 0) };
    let half = send.clone().with(TRANSACTION_PREPARED, "true").with(PRODUCER_GROUP, TOPIC).with(UNIQ_KEY, "open");
    let topics = [TOPIC, OTHER_TOPIC, waiting::TOPIC].map(|topic| requests::make_topic(topic, 2));
    let others =
        [requests::make_group(GROUP), send.command(body_of(STORED[0], 8)), half.command(body_of(STORED[1], 8))];
    for request in topics.into_iter().chain(others) {
        stage.insist(0, request).await?;
    }
    Ok(())
}

pub(super) async fn run(stage: &Stage) -> Verdict {
    let recorder = Recorder::new(stage, 0..stage.members.len(), Model::default());
    recorder.watch(change_and_probe(stage, &recorder)).await?;
    recorder.read_all_back().await
}

async fn change_and_probe(stage: &Stage, recorder: &Recorder) -> Verdict {
    let disk = stage.world.disk(stage.present_master(0));
    let [plain, half] =
        STORED.map(|number| disk.ledger().records.iter().rfind(|it| it.message == number).map_or(0, |it| it.position));
    let stored = Stored { plain, half };
    let random = stage.world.random("rights");
    let mut trial = Trial {
        stage,
        stored,
        probes: probes::remoting(stored),
        random,
        user: None,
        changed: Range::default(),
        connections: BTreeMap::new(),
    };
    for phase in [Phase::Faults, Phase::Settled] {
        stage.reach(phase).await;
        for _ in 0..ROUNDS {
            // Probe before the next change too: the previous change must have survived any faults since.
            trial.probe().await?;
            trial.change(recorder).await;
            trial.probe().await?;
            let pause_ms = if stage.phase() == Phase::Faults { trial.random.below(2_000) } else { 0 };
            stage.world.sleep(Duration::from_millis(pause_ms)).await;
        }
    }
    waiting::gets_nothing_without_the_right(stage, &mut trial.random).await?;
    members::check_expulsion(stage, &mut trial.random).await
}

struct Trial<'a> {
    stage: &'a Stage,
    stored: Stored,
    probes: Vec<(Command, Vec<Need>)>,
    random: Stream,
    /// The user under test, and whether every slave has its last change. After a failed change, which may still take
    /// effect, the user is abandoned for a new one.
    user: Option<(User, bool)>,
    /// The time from the request of the current user's first change to the response to its last.
    changed: Range<Duration>,
    /// The user's connections, by server. They stay open across changes, which must also apply to existing connections.
    connections: BTreeMap<NodeId, (Remote, Sdk)>,
}

impl Trial<'_> {
    /// Abandons the current user if a forced election may have undone one of its changes.
    fn forget_undone(&mut self) {
        let losses = self.stage.losses();
        if (0..self.stage.members.len()).any(|broker| losses.may_undo_change(broker, self.changed.clone())) {
            self.user = None;
        }
    }

    async fn change(&mut self, recorder: &Recorder) {
        self.forget_undone();
        if self.user.is_none() {
            self.changed.start = self.stage.world.now();
        }
        let stage = self.stage;
        let world = &self.stage.world;
        let new = || User { name: format!("user-{}", world.next_message() % 10_000), ..User::default() };
        let mut user = self.user.take().map_or_else(new, |(user, _)| user);
        let request = edits::edit(&mut user, world.ip(stage.clients.admin), &mut self.random);
        // Assume that all slaves have the change only once the faults are over. A master's response warns only about
        // lagging slaves that the master knows of, and it forgets its slaves when it restarts.
        let mut is_copied = stage.phase() == Phase::Settled;
        for broker in 0..stage.members.len() {
            let call = recorder.begin(broker);
            recorder.with_model(|model| model.write_user(&call, broker, &user));
            let answer = stage.ask_master(broker, request.clone()).await;
            recorder.end(broker, call, answer.is_some());
            let Some(answer) = answer else { return };
            is_copied &= answer.remark.is_none();
        }
        self.changed.end = world.now();
        self.user = Some((user, is_copied));
    }

    async fn probe(&mut self) -> Verdict {
        self.forget_undone();
        let Trial { stage, stored, probes, random, user: Some((user, is_copied)), connections, .. } = self else {
            return Ok(());
        };
        let world = &stage.world;
        let elections = stage.elections();
        let admin = stage.clients.admin;
        let member = if random.chance(400) { stage.present_master(0) } else { *random.pick(&stage.members.concat()) };
        let has_change = stage.plan.failover.is_some() || *is_copied || stage.clients.brokers.contains(&member);
        let is_current =
            || stage.is_well(member) && stage.is_well(stage.present_master(0)) && stage.elections() == elections;
        if !has_change || !is_current() {
            return Ok(());
        }
        let connect = || (Remote::new(world.env(admin), stage.address(member)), Sdk::new(world, admin, "", &[member]));
        let (remote, sdk) = connections.entry(member).or_insert_with(connect);
        // If a stored message was lost, skip requests by log position: another record, which needs other rights, may
        // now be there.
        let losses = stage.losses();
        let is_stored_lost = STORED.into_iter().any(|message| losses.took(TOPIC, message));
        for turn in 0..24 {
            let is_wrong = user.secrets.is_empty() || random.chance(150);
            let secret = if is_wrong { &user.wrong_secret } else { random.pick(&user.secrets) };
            let signer = (!is_wrong || random.chance(800)).then(|| Credentials::new(&user.name, secret));
            let (what, needs, is_served) = if turn % 4 == 0 {
                sdk.user = signer;
                sdk.name = format!("prober-{}", random.draw());
                let number = random.below(GRPC_CALLS);
                if is_stored_lost && probes::GRPC_BY_POSITION.contains(&number) {
                    continue;
                }
                let (name, needs, code) = probes::grpc(sdk, number, *stored).await;
                (format!("{name} got {code:?}"), needs, code.and_then(probes::is_served))
            } else if stage.members[0].contains(&member) {
                let (request, needs) = random.pick(probes);
                if is_stored_lost && probes::BY_POSITION.contains(&request.code) {
                    continue;
                }
                remote.user = signer;
                let Ok(answer) = remote.call(request.clone(), CALL_LIMIT).await else { continue };
                let what = format!("request {} got {} {:?}", request.code, answer.code, answer.remark);
                (what, &needs[..], probes::is_served_over_remoting(answer.code, answer.remark.as_deref()))
            } else {
                continue;
            };
            if !is_current() {
                break;
            }
            let Some((is_served, may)) = is_served.zip(user.may(secret, needs)) else { continue };
            sometimes!(elections > 0 && may, "a right was used after an election");
            if is_served != may {
                let finding = format!(
                    "{what} at {}; it needs {needs:?}, and is signed with {secret:?} of {user:?}",
                    world.name(member)
                );
                return Err(Violation::new(if may { GRANTED } else { RIGHTS }, finding));
            }
        }
        Ok(())
    }
}
