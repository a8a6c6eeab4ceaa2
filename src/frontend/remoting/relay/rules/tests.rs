use super::*;
use crate::broker::pull::flag;
use crate::ha::member::standing::{Phase, Standing};
use crate::proto::controller::{Group, Member};
use crate::proto::remoting::{Command as Request, Serialization, frame};

const SERVE: Verdict = Verdict::Serve;
const RELAY: Verdict = Verdict::Divert(Diversion::Relay);
const HOLD: Verdict = Verdict::Divert(Diversion::Hold);
const RETURN: Verdict = Verdict::Divert(Diversion::Return);
const GO_AWAY: Verdict = Verdict::Divert(Diversion::Refuse(Refusal::GoAway));
const OVERLOAD: Verdict = Verdict::Divert(Diversion::Refuse(Refusal::Overload));
const REOPENING: Verdict = Verdict::Refuse(Refusal::Reopening);
const STOPPING: Verdict = Verdict::Refuse(Refusal::Stopping);
const CUT_OFF: Verdict = Verdict::RefuseAndClose(Refusal::CutOff);

const IDLE: Facts = Facts {
    has_held: false,
    link: LinkState::Closed,
    is_stopping: false,
    is_memory_full: false,
    allows_slave_reads: false,
};
const HOLDING: Facts = Facts { has_held: true, ..IDLE };
const LINKED: Facts = Facts { link: LinkState::Usable, ..IDLE };

fn broker(handling: Handling) -> BrokerState {
    BrokerState { handling, has_run: true, has_run_changed: false, is_cut_off: false, has_service_address: false }
}

fn master() -> BrokerState {
    broker(Handling::Serve)
}

fn slave_of(address: &str, epoch: i32) -> BrokerState {
    broker(Handling::Relay(Master { address: address.into(), epoch }))
}

fn slave() -> BrokerState {
    slave_of("a:1", 1)
}

fn electing() -> BrokerState {
    broker(Handling::Hold)
}

fn send() -> Request {
    Request::request(request::SEND_MESSAGE_V2)
}

fn long_pull() -> Request {
    let fields = [("consumerGroup", "g"), ("topic", "t"), ("queueId", "0"), ("queueOffset", "0"), ("maxMsgNums", "1")];
    let pull = Request::request(request::PULL_MESSAGE).with("sysFlag", &flag::SUSPEND.to_string());
    fields.iter().fold(pull, |pull, (name, value)| pull.with(name, value))
}

fn read() -> Request {
    Request::request(request::GET_MAX_OFFSET)
}

fn relay_open() -> Request {
    Request::request(own_request::RELAY_OPEN).with("clientAddr", "10.0.0.9:4000")
}

fn parsed<T>(request: &Request, use_it: impl FnOnce(&Head<'_>, &RawFrame<'_>) -> T) -> T {
    let mut bytes = Vec::new();
    request.encode(Serialization::Json, &mut bytes).unwrap();
    let frame = frame::next(&bytes).unwrap().unwrap();
    use_it(&Head::parse(frame.serialization, frame.header).unwrap(), &frame)
}

struct Driver {
    router: Router,
    now: Duration,
}

impl Driver {
    /// A client's connection, after its first round.
    fn client(broker: BrokerState) -> Driver {
        let mut driver = Driver { router: Router::new(), now: Duration::from_secs(1) };
        driver.change(BrokerState { has_run_changed: broker.has_run, ..broker });
        driver.round(IDLE);
        driver
    }

    /// Another member's link to this master, after its first round.
    fn relay() -> Driver {
        let mut driver = Driver::client(master());
        driver.open(&relay_open(), false).unwrap();
        driver.round(IDLE);
        driver
    }

    fn change(&mut self, broker: BrokerState) -> Vec<ChangeCommand> {
        self.router.on_broker_changed(broker)
    }

    fn round(&mut self, facts: Facts) -> Vec<Command> {
        self.router.on_round(&facts, ClientState::default(), self.now)
    }

    fn request(&mut self, request: &Request, facts: Facts) -> Verdict {
        parsed(request, |head, frame| self.router.on_request(head, frame, &facts))
    }

    fn open(&mut self, request: &Request, has_served: bool) -> Result<SocketAddr, Refusal> {
        parsed(request, |head, _| self.router.on_relay_open(head, has_served))
    }
}

fn open_link(address: &str) -> Command {
    Command::OpenLink { address: address.into() }
}

#[test]
fn the_standing_decides_between_serving_relaying_and_holding() {
    let members = [(1, "a:1"), (2, "b:1")]
        .map(|(id, address)| (id, Member { start: 10 + id, address: address.into(), ..Member::default() }));
    let group = Group { members: members.into(), master: Some(1), epoch: 1, ..Group::default() };
    let standing =
        |phase, group: &Group| Standing { group: Some(group.clone().into()), start: 12, phase, ..Standing::default() };
    for (standing, own_address, expected) in [
        (standing(Phase::Master, &group), "b:1", master()),
        (standing(Phase::Manual, &group), "b:1", master()),
        (standing(Phase::Slave, &group), "b:1", slave()),
        (standing(Phase::Reopening, &group), "b:1", slave()),
        (standing(Phase::Joining, &group), "a:1", electing()),
        (standing(Phase::Slave, &Group { master: None, ..group.clone() }), "b:1", electing()),
        (standing(Phase::Slave, &Group { manual: true, ..group.clone() }), "b:1", electing()),
        (standing(Phase::Promoting, &Group { master: Some(2), ..group.clone() }), "b:1", electing()),
        (Standing { is_cut_off: true, ..standing(Phase::Slave, &group) }, "b:1", electing()),
    ] {
        assert_eq!(Handling::of(&standing, own_address), expected.handling, "{standing:?}");
    }
}

#[test]
fn each_kind_of_request_of_a_client_gets_its_verdict() {
    let requests = [send(), long_pull(), read(), Request::request(request::GET_BROKER_RUNTIME_INFO)];
    let cut_off = |broker| BrokerState { is_cut_off: true, has_service_address: true, ..broker };
    let closed = |broker| BrokerState { has_run: false, ..broker };
    let changing = Facts { link: LinkState::Changing, ..IDLE };
    for (broker, facts, expected) in [
        (master(), IDLE, [SERVE, SERVE, SERVE, SERVE]),
        (master(), HOLDING, [HOLD, HOLD, SERVE, SERVE]),
        (master(), changing, [HOLD, HOLD, SERVE, SERVE]),
        (master(), Facts { allows_slave_reads: true, ..HOLDING }, [HOLD, HOLD, SERVE, SERVE]),
        (master(), Facts { is_memory_full: true, is_stopping: true, ..IDLE }, [SERVE, SERVE, SERVE, SERVE]),
        (closed(master()), IDLE, [HOLD, HOLD, HOLD, REOPENING]),
        (cut_off(master()), IDLE, [CUT_OFF, CUT_OFF, SERVE, SERVE]),
        (electing(), IDLE, [HOLD, HOLD, SERVE, SERVE]),
        (electing(), Facts { is_stopping: true, ..IDLE }, [HOLD, STOPPING, SERVE, SERVE]),
        (cut_off(electing()), IDLE, [CUT_OFF, CUT_OFF, SERVE, SERVE]),
        (BrokerState { is_cut_off: true, ..electing() }, IDLE, [HOLD, HOLD, SERVE, SERVE]),
        (BrokerState { has_service_address: true, ..electing() }, IDLE, [HOLD, HOLD, SERVE, SERVE]),
        (slave(), IDLE, [HOLD, HOLD, SERVE, SERVE]),
        (slave(), changing, [HOLD, HOLD, SERVE, SERVE]),
        (slave(), LINKED, [RELAY, RELAY, SERVE, SERVE]),
        (slave(), Facts { has_held: true, ..LINKED }, [HOLD, HOLD, SERVE, SERVE]),
        (slave(), Facts { allows_slave_reads: true, ..LINKED }, [RELAY, SERVE, SERVE, SERVE]),
        (slave(), Facts { is_memory_full: true, ..LINKED }, [OVERLOAD, OVERLOAD, SERVE, SERVE]),
        (slave(), Facts { is_stopping: true, ..LINKED }, [GO_AWAY, STOPPING, SERVE, SERVE]),
        (closed(slave()), LINKED, [RELAY, RELAY, RELAY, REOPENING]),
    ] {
        let verdicts = requests.each_ref().map(|request| Driver::client(broker.clone()).request(request, facts));
        assert_eq!(verdicts, expected, "{broker:?} {facts:?}");
    }
}

#[test]
fn a_stopping_member_still_relays_for_clients_that_would_miss_go_away() {
    for request in [Request { version: version::V5_3_1, ..send() }, send().oneway()] {
        assert_eq!(Driver::client(slave()).request(&request, Facts { is_stopping: true, ..LINKED }), RELAY);
    }
}

#[test]
fn reads_follow_a_write_to_the_master() {
    for (first, broker, expected) in
        [(send(), slave(), RELAY), (send(), master(), RELAY), (read(), slave(), SERVE), (read(), master(), SERVE)]
    {
        let mut client = Driver::client(broker);
        client.request(&first, IDLE);
        client.change(slave());
        assert_eq!(client.request(&read(), LINKED), expected);
    }
}

#[test]
fn each_change_of_the_broker_gets_its_commands() {
    use ChangeCommand::{EnterRun, HoldPacedSends, LeaveLink};
    let new_run = |broker| BrokerState { has_run_changed: true, ..broker };
    for (before, after, expected) in [
        (master(), master(), vec![]),
        (master(), electing(), vec![HoldPacedSends]),
        (master(), new_run(master()), vec![HoldPacedSends, EnterRun]),
        (slave(), slave(), vec![HoldPacedSends]),
        (slave(), new_run(slave()), vec![HoldPacedSends, EnterRun]),
        (slave(), slave_of("c:1", 2), vec![HoldPacedSends, LeaveLink]),
        (slave(), slave_of("a:1", 2), vec![HoldPacedSends, LeaveLink]),
        (slave(), electing(), vec![HoldPacedSends, LeaveLink]),
        (slave(), master(), vec![LeaveLink]),
    ] {
        let mut client = Driver::client(before.clone());
        client.round(HOLDING);
        assert_eq!(client.change(after.clone()), expected, "{before:?} to {after:?}");
    }
}

#[test]
fn each_round_moves_the_held_requests_towards_the_master() {
    use Command::{EndLongPolls, RelayHeld, RepeatRound, ReplayHeartbeat, ServeHeld};
    let changing = Facts { link: LinkState::Changing, ..HOLDING };
    for (broker, facts, expected) in [
        (master(), IDLE, vec![]),
        (master(), HOLDING, vec![ServeHeld]),
        // The former master may still return requests, which come first.
        (master(), changing, vec![]),
        (electing(), HOLDING, vec![]),
        (slave(), IDLE, vec![]),
        (slave(), HOLDING, vec![open_link("a:1")]),
        (slave(), changing, vec![]),
        (slave(), LINKED, vec![]),
        (slave(), Facts { has_held: true, ..LINKED }, vec![RelayHeld]),
        (slave(), Facts { has_held: true, is_stopping: true, ..LINKED }, vec![RelayHeld, EndLongPolls]),
        (slave(), Facts { allows_slave_reads: true, ..IDLE }, vec![ReplayHeartbeat, RepeatRound]),
    ] {
        assert_eq!(Driver::client(broker.clone()).round(facts), expected, "{broker:?} {facts:?}");
    }
}

#[test]
fn an_idle_client_gets_a_link_while_it_is_registered_and_connected() {
    for (has_heartbeat, is_closed, facts, opens) in [
        (true, false, IDLE, true),
        (true, true, IDLE, false),
        (false, false, IDLE, false),
        (false, true, HOLDING, true),
    ] {
        let mut client = Driver::client(slave());
        let commands = client.router.on_round(&facts, ClientState { is_closed, has_heartbeat }, client.now);
        assert_eq!(commands == [open_link("a:1")], opens, "{has_heartbeat} {is_closed} {facts:?}");
    }
}

#[test]
fn a_new_master_serves_the_last_heartbeat_before_any_other_request() {
    let mut client = Driver::client(master());
    client.change(electing());
    assert_eq!(client.request(&Request::request(request::HEART_BEAT), IDLE), HOLD);
    client.change(master());
    assert_eq!(client.request(&send(), IDLE), HOLD);
    assert_eq!(client.round(HOLDING), [Command::ReplayHeartbeat, Command::RepeatRound]);
    client.router.on_heartbeat_replayed();
    assert_eq!(client.request(&send(), IDLE), HOLD);
    assert_eq!(client.round(HOLDING), [Command::RepeatRound, Command::ServeHeld]);
    assert_eq!(client.request(&Request::request(request::HEART_BEAT), IDLE), SERVE);
    assert_eq!(client.request(&send(), IDLE), SERVE);
}

#[test]
fn a_heartbeat_or_a_run_that_comes_during_a_replay_causes_another() {
    let mut beating = Driver::client(master());
    beating.router.on_heartbeat_replayed();
    assert_eq!(beating.request(&Request::request(request::HEART_BEAT), IDLE), HOLD);

    let mut reopened = Driver::client(master());
    reopened.router.on_heartbeat_replayed();
    reopened.change(BrokerState { has_run_changed: true, ..master() });

    for mut client in [beating, reopened] {
        assert_eq!(client.round(HOLDING), [Command::ReplayHeartbeat, Command::RepeatRound]);
    }
}

#[test]
fn the_pause_after_a_failed_link_doubles_and_ends_with_its_master() {
    let mut client = Driver::client(slave());
    for pause_ms in [25, 50, 100, 200, 400, 400] {
        assert_eq!(client.round(HOLDING), [open_link("a:1")]);
        client.router.on_link_failed("refused", client.now);
        let next = client.now + Duration::from_millis(pause_ms);
        assert_eq!(client.round(HOLDING), [Command::WakeAt(next)]);
        client.now = next;
    }
    assert_eq!(client.router.why_no_master(), "cannot reach the master at a:1: refused");
    client.router.on_link_opened();
    assert_eq!(client.router.why_no_master(), "this broker's group has no master now");

    client.router.on_link_failed("refused", client.now);
    client.change(slave_of("c:1", 2));
    assert_eq!(client.router.why_no_master(), "this broker's group has no master now");
    assert_eq!(client.round(HOLDING), [open_link("c:1")]);
}

#[test]
fn only_a_new_connection_to_a_member_without_another_master_becomes_a_link() {
    let mut wrote = Driver::client(electing());
    wrote.request(&send(), IDLE);
    for (mut driver, request, has_served, refusal) in [
        (Driver::client(master()), relay_open(), false, None),
        (Driver::client(electing()), relay_open(), false, None),
        (Driver::client(slave()), relay_open(), false, Some(Refusal::NotMaster)),
        (Driver::client(master()), relay_open(), true, Some(Refusal::NotFirst)),
        (wrote, relay_open(), false, Some(Refusal::NotFirst)),
        (Driver::relay(), relay_open(), false, Some(Refusal::NotFirst)),
        (Driver::client(master()), Request::request(own_request::RELAY_OPEN), false, Some(Refusal::NoClientAddress)),
    ] {
        assert_eq!(driver.request(&request, IDLE), Verdict::OpenRelay);
        assert_eq!(driver.open(&request, has_served), refusal.map_or(Ok(SocketAddr::from(([10, 0, 0, 9], 4000))), Err));
    }
}

#[test]
fn a_relayed_request_never_takes_a_second_hop() {
    let cut_off = BrokerState { is_cut_off: true, has_service_address: true, ..electing() };
    let facts = Facts { allows_slave_reads: true, is_stopping: true, ..IDLE };
    for (broker, expected) in [(master(), SERVE), (electing(), HOLD), (cut_off, HOLD), (slave(), RETURN)] {
        for request in [send(), long_pull(), read()] {
            let mut relay = Driver::relay();
            relay.change(broker.clone());
            assert_eq!(relay.request(&request, facts), expected, "{broker:?}, code {}", request.code);
        }
    }
}

#[test]
fn a_relay_that_leaves_gets_all_later_requests_back() {
    let leave = Request::request(own_request::RELAY_LEAVE);
    let mut asked = Driver::relay();
    assert_eq!(asked.request(&leave, IDLE), Verdict::Close);

    let mut deposed = Driver::relay();
    deposed.change(slave());

    let mut closed = Driver::relay();
    closed.change(electing());
    closed.router.on_round(&IDLE, ClientState { is_closed: true, has_heartbeat: false }, closed.now);

    for mut relay in [asked, deposed, closed] {
        relay.change(master());
        assert_eq!(relay.round(HOLDING), [Command::ReturnHeld]);
        assert_eq!(relay.request(&send(), IDLE), RETURN);
    }
    assert_eq!(Driver::client(master()).request(&leave, IDLE), SERVE, "a client's RELAY_LEAVE is an unknown code");
}
