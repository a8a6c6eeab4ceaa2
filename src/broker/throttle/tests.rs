use super::*;
use crate::proto::body::rates::Demands;

fn wish(queue_id: i32, messages: u32, arrived: i64) -> Wish {
    Wish { queue: QueueKey::new("Orders", queue_id), arrived: Millis(arrived), messages, backlog: 1_000_000 }
}

/// Lets one pull for each queue wait all the time, and returns the messages that each queue has got. A pull that has
/// waited for 15 s times out and comes again.
fn delivered(share: f64, queues: i32, seconds: i64) -> Vec<u32> {
    let mut throttle = Throttle::new(share, Millis(0));
    let mut pulls = Vec::from_iter((0..queues).map(|id| (throttle.join(&wish(id, 32, 0)), wish(id, 32, 0), 0)));
    for now in (0..seconds * 1000).step_by(2) {
        for (ticket, pull, got) in &mut pulls {
            match throttle.on_ask(*ticket, pull, Millis(now)) {
                Admission::Read(portion) => {
                    throttle.on_read(portion, portion);
                    *got += portion;
                }
                _ if now < pull.arrived.0 + 15_000 => continue,
                _ => {}
            }
            throttle.leave(*ticket);
            pull.arrived = Millis(now);
            *ticket = throttle.join(pull);
        }
    }
    pulls.into_iter().map(|(.., got)| got).collect()
}

#[test]
fn queues_take_turns_at_the_rate_also_if_their_pulls_time_out() {
    for (share, queues, seconds) in [(1.0, 20, 40), (100.0, 4, 10), (5_000.0, 8, 5)] {
        let got = delivered(share, queues, seconds);
        let portion = (share / 10.0).clamp(1.0, 32.0);
        let total = f64::from(got.iter().sum::<u32>());
        assert!((total - share * seconds as f64).abs() <= portion, "{share}: {total}");
        assert!(f64::from(got.iter().max().unwrap() - got.iter().min().unwrap()) <= portion, "{share}: {got:?}");
    }
}

/// One request that does not stay in the line.
fn ask(throttle: &mut Throttle, wish: &Wish, now: i64) -> Admission {
    let ticket = throttle.join(wish);
    let admission = throttle.on_ask(ticket, wish, Millis(now));
    throttle.leave(ticket);
    admission
}

#[test]
fn an_idle_group_saves_up_one_second_and_pays_only_for_what_it_gets() {
    let mut throttle = Throttle::new(100.0, Millis(0));
    let pull = wish(0, 32, 0);
    assert_eq!(ask(&mut throttle, &pull, 0), Admission::Read(10));
    assert_eq!(ask(&mut throttle, &pull, 0), Admission::WaitUntil(Millis(100)));
    throttle.on_read(10, 2);
    assert_eq!(ask(&mut throttle, &pull, 0), Admission::WaitUntil(Millis(20)));

    let at_once = (0..100).take_while(|_| ask(&mut throttle, &pull, 60_000) == Admission::Read(10)).count();
    assert_eq!(at_once, 11);
}

#[test]
fn the_receive_after_a_notification_gets_its_turn_before_waiting_pulls() {
    let mut throttle = Throttle::new(10.0, Millis(0));
    assert_eq!(ask(&mut throttle, &wish(-1, 0, 0), 0), Admission::Read(0));
    let pull = wish(0, 32, 1);
    let waiting = throttle.join(&pull);
    assert_eq!(throttle.on_ask(waiting, &pull, Millis(1)), Admission::WaitUntil(Millis(100)));
    assert_eq!(ask(&mut throttle, &wish(-1, 32, 5), 5), Admission::Read(1));

    assert_eq!(throttle.on_ask(waiting, &pull, Millis(200)), Admission::Read(1));
    throttle.leave(waiting);
    assert_eq!(ask(&mut throttle, &wish(-1, 0, 400), 400), Admission::Read(0));
    assert_eq!(ask(&mut throttle, &pull, 500), Admission::Read(1), "a receive that never comes holds nothing up");
}

#[test]
fn a_broker_asks_for_its_backlog_only_while_requests_wait_and_later_for_nothing() {
    let mut throttle = Throttle::new(0.0, Millis(0));
    let pull = wish(0, 32, 0);
    assert_eq!(ask(&mut throttle, &pull, 0), Admission::Read(1));
    throttle.on_read(1, 1);
    assert_eq!(throttle.held_ms(Millis(0)), None);
    assert_eq!(throttle.demand(Millis(1_000)), 2, "what it has delivered, and its debt");

    assert_eq!(ask(&mut throttle, &pull, 1_500), Admission::Wait);
    assert_eq!(throttle.held_ms(Millis(2_000)), Some(500));
    assert!(throttle.demand(Millis(2_000)) > pull.backlog);
    throttle.set_share(1.0, Millis(2_000));
    assert_eq!(throttle.demand(Millis(3_000)), 0);
}

/// The share of 90 that `a` gets with the demand `own`, after it has heard these demands from the masters of `b` and `c`.
fn share(own: u64, others: [Option<u64>; 2], age_ms: i64) -> f64 {
    let mut sharing = Sharing::default();
    sharing.on_neighbours(Some(["b", "c"].map(str::to_owned).into()));
    sharing.on_neighbours(None);
    for (name, demand) in ["b", "c"].into_iter().zip(others) {
        let Some(demand) = demand else { continue };
        let groups = [("billing".to_owned(), demand)].into();
        sharing.on_demands(Demands { broker_name: name.to_owned(), broker_id: 0, groups }, Millis(0));
    }
    (sharing.share("billing", 90, own, Millis(age_ms)) * 1000.0).round() / 1000.0
}

#[test]
fn the_rate_goes_where_the_backlog_is_and_a_silent_master_keeps_an_equal_part() {
    for (own, others, age_ms, expected) in [
        (500, [Some(500), Some(9_000)], 0, 30.0),
        (500, [Some(0), Some(0)], 0, 90.0),
        (500, [Some(10), Some(500)], 0, 40.0),
        (10, [Some(500), Some(500)], 0, 10.0),
        (0, [Some(500), Some(0)], 0, 0.0),
        (10, [Some(20), Some(0)], 0, 30.0),
        (500, [Some(0), None], 0, 60.0),
        (500, [Some(500), None], 0, 30.0),
        (500, [None, None], 0, 30.0),
        (500, [Some(0), Some(0)], 4_000, 30.0),
    ] {
        assert_eq!(share(own, others, age_ms), expected, "{own} beside {others:?}");
    }
}

#[test]
fn a_broker_takes_no_share_before_it_has_looked_for_others_and_counts_a_slave_that_serves_pulls() {
    let mut sharing = Sharing::default();
    assert_eq!(sharing.share("billing", 90, 500, Millis(0)), 0.0);
    sharing.on_neighbours(None);
    assert_eq!(sharing.share("billing", 90, 500, Millis(0)), 90.0);
    let groups = [("billing".to_owned(), 500)].into();
    sharing.on_demands(Demands { broker_name: "a".to_owned(), broker_id: 1, groups }, Millis(0));
    assert_eq!(sharing.share("billing", 90, 500, Millis(0)), 45.0);
}

#[test]
fn a_pause_or_a_rate_alone_limits_a_group() {
    for (key, value, is_set) in
        [(PAUSED, "true", true), (RATE, "5", true), (PAUSED, "false", false), (RATE, "0", false)]
    {
        let mut config = SubscriptionGroupConfig::new("billing");
        config.attributes.insert(key.to_owned(), value.to_owned());
        assert_eq!(Limit::of(&config).is_set(), is_set, "{key}={value}");
    }
}

#[test]
fn a_waiting_request_shows_as_use_and_as_demand_also_after_an_empty_period() {
    let mut throttle = Throttle::new(0.0, Millis(0));
    assert_eq!(throttle.demand(Millis(0)), 0);
    let pull = wish(0, 32, 700);
    assert_eq!([700, 700].map(|now| ask(&mut throttle, &pull, now)), [Admission::Read(1), Admission::Wait]);
    assert_eq!(throttle.idle_ms(Millis(1_000)), 300);
    assert!(throttle.demand(Millis(1_000)) >= pull.backlog);
}

#[test]
fn a_silent_master_keeps_its_part_although_its_slave_is_heard() {
    let mut sharing = Sharing::default();
    sharing.on_neighbours(Some(["b".to_owned()].into()));
    sharing.on_demands(Demands { broker_name: "b".to_owned(), broker_id: 1, groups: BTreeMap::new() }, Millis(0));
    assert_eq!(sharing.share("billing", 90, 500, Millis(0)), 45.0);
}
