//! Faults of network traffic: link quality, patterns of partitions, remoting frames, and sockets.

use std::time::Duration;

use metaq::proto::remoting::request;
use serde::{Deserialize, Serialize};

use super::{Draw, Fault, Harm, Kind};
use crate::net::{Barred, FrameFault, FrameRule, Frames, LinkSettings, LinkState, Shape, Spread};
use crate::random::Stream;
use crate::well_known::HA_PORT;
use crate::world::{NodeId, World};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum WireFault {
    /// The latency from one machine to another is this many milliseconds, or up to twice that.
    SlowLink(Way, u64),
    /// Most packets arrive quickly, but some take very long.
    Jitter(Way),
    /// This many of 1,000 TCP segments are lost and retransmitted.
    Loss(Way, u64),
    /// The bandwidth is limited to this many bytes a second.
    Narrow(Way, u64),
    /// TCP segments have at most this many bytes.
    TinySegments(Way, usize),
    /// One machine receives no packets, while its own packets arrive.
    Deaf(Shaped),
    /// One machine's packets are all lost, while it still receives those of the others.
    Mute(Shaped),
    /// The machines are partitioned into two halves.
    Halves(Shaped),
    /// The machines are partitioned into two halves, but one machine reaches both.
    Bridge(Shaped),
    /// The machines form a ring, and each reaches only its neighbours. Each thus sees a different majority.
    MajoritiesRing(Shaped),
    /// Each direction of each link is cut with a probability of one half.
    OneWayUniform(Shaped),
    /// A random partition begins and heals this many times.
    Flapping(Shaped, u32),
    /// The traffic of some machines is held back, one machine after the other, and released in another order.
    Swizzle(Shaped),
    /// Requests are lost.
    DropRequests(FramesOf),
    /// Responses are lost, so the sender does not know that its request was executed.
    DropResponses(FramesOf),
    /// Requests come late, and later ones overtake them.
    DelayRequests(FramesOf),
    /// Responses come late.
    DelayResponses(FramesOf),
    /// Requests that may be repeated come a second time, later.
    DuplicateRequests(FramesOf),
    /// One bit in the first eight bytes of a request's frame flips.
    DamageFrames(FramesOf),
    /// A middlebox between two machines silently forgets their connections.
    ForgetConnections(Pair),
    /// A middlebox between two machines resets their connections.
    ResetConnections(Pair),
    /// A server's port refuses new connections.
    PortRefuses(Host),
    /// A server's port ignores new connections, so that they time out.
    PortSilent(Host),
    /// A master's HA port refuses connections, and its connections to slaves are reset. The slaves still copy its
    /// topics, groups and offsets, but not its commit log.
    HaPortRefuses(Host),
    /// A machine cannot resolve host names.
    NamesFail(Host),
    /// A process is limited to this many sockets.
    FewSockets(Host, usize),
    /// The accept backlog of a machine's listeners is limited to this many connections.
    ShortBacklog(Host, usize),
    /// A machine's TCP receive window is limited to this many bytes.
    SmallWindow(Host, u64),
}

/// The target of a fault that degrades one direction of a link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Way {
    /// The sending machine.
    pub from: String,
    /// The receiving machine.
    pub to: String,
    /// The time until the link is restored.
    pub for_us: u64,
}

/// The two machines whose connections a fault breaks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pair {
    pub a: String,
    pub b: String,
}

/// The target of a network fault that hits one machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Host {
    pub machine: String,
    /// The time until the fault ends.
    pub for_us: u64,
}

/// The parameters of a fault that partitions all machines.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shaped {
    /// The seed that assigns the machines to their places in the partition.
    pub seed: u64,
    /// The time until the partition heals.
    pub for_us: u64,
}

/// Selects the remoting frames that a fault hits.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FramesOf {
    /// The codes of the requests that are hit, or whose responses are hit. An empty list matches all codes.
    pub codes: Vec<i32>,
    /// Of 1,000 matching frames, how many are hit.
    pub per_mille: u64,
    /// The most frames that are hit in all.
    pub count: u32,
    /// The delay of a frame that is delayed or duplicated.
    pub later_us: u64,
    /// The time until the fault ends.
    pub for_us: u64,
}

/// Requests that a client or broker repeats by itself, so that a second one must do no harm.
pub(crate) const REPEATED: &[i32] = &[
    request::HEART_BEAT,
    request::LOCK_BATCH_MQ,
    request::UPDATE_CONSUMER_OFFSET,
    request::PULL_MESSAGE,
    request::REGISTER_BROKER,
    request::GET_ROUTEINFO_BY_TOPIC,
];

/// The request codes that faults select, to drop or delay those requests or their responses.
const TARGETED: &[i32] = &[
    request::SEND_MESSAGE_V2,
    request::PULL_MESSAGE,
    request::UPDATE_CONSUMER_OFFSET,
    request::REGISTER_BROKER,
    request::UNREGISTER_BROKER,
    request::CONSUMER_SEND_MSG_BACK,
    request::HEART_BEAT,
    request::LOCK_BATCH_MQ,
];

const fn kind(name: &'static str, draw: fn(&mut Draw<'_>) -> Fault) -> Kind {
    Kind { name, harm: Harm::Delay, draw }
}

pub(super) const KINDS: &[Kind] = &[
    kind("slow_link", |d| {
        let millis = *d.random.pick(&[20, 200, 1_500]);
        Fault::Wire(WireFault::SlowLink(way(d), millis))
    }),
    kind("jitter", |d| Fault::Wire(WireFault::Jitter(way(d)))),
    kind("loss", |d| {
        let per_mille = *d.random.pick(&[10, 100, 300]);
        Fault::Wire(WireFault::Loss(way(d), per_mille))
    }),
    kind("narrow", |d| {
        let bytes = *d.random.pick(&[2_000, 20_000, 200_000]);
        Fault::Wire(WireFault::Narrow(way(d), bytes))
    }),
    kind("tiny_segments", |d| {
        let bytes = *d.random.pick(&[1, 7, 64]);
        Fault::Wire(WireFault::TinySegments(way(d), bytes))
    }),
    kind("deaf", |d| Fault::Wire(WireFault::Deaf(shaped(d)))),
    kind("mute", |d| Fault::Wire(WireFault::Mute(shaped(d)))),
    kind("halves", |d| Fault::Wire(WireFault::Halves(shaped(d)))),
    kind("bridge", |d| Fault::Wire(WireFault::Bridge(shaped(d)))),
    kind("majorities_ring", |d| Fault::Wire(WireFault::MajoritiesRing(shaped(d)))),
    kind("one_way_uniform", |d| Fault::Wire(WireFault::OneWayUniform(shaped(d)))),
    kind("flapping", |d| {
        let times = d.random.between(2, 5) as u32;
        Fault::Wire(WireFault::Flapping(shaped(d), times))
    }),
    kind("swizzle", |d| Fault::Wire(WireFault::Swizzle(shaped(d)))),
    kind("drop_requests", |d| Fault::Wire(WireFault::DropRequests(frames(d, TARGETED)))),
    kind("drop_responses", |d| Fault::Wire(WireFault::DropResponses(frames(d, TARGETED)))),
    kind("delay_requests", |d| Fault::Wire(WireFault::DelayRequests(frames(d, TARGETED)))),
    kind("delay_responses", |d| Fault::Wire(WireFault::DelayResponses(frames(d, TARGETED)))),
    kind("duplicate_requests", |d| Fault::Wire(WireFault::DuplicateRequests(frames(d, REPEATED)))),
    kind("damage_frames", |d| Fault::Wire(WireFault::DamageFrames(frames(d, &[])))),
    kind("forget_connections", |d| {
        let (a, b) = d.pair();
        Fault::Wire(WireFault::ForgetConnections(Pair { a, b }))
    }),
    kind("reset_connections", |d| {
        let (a, b) = d.pair();
        Fault::Wire(WireFault::ResetConnections(Pair { a, b }))
    }),
    kind("port_refuses", |d| Fault::Wire(WireFault::PortRefuses(host(d)))),
    kind("port_silent", |d| Fault::Wire(WireFault::PortSilent(host(d)))),
    kind("ha_port_refuses", |d| {
        let machine = d.random.pick(&d.roster.brokers).clone();
        WireFault::ha_port_refuses(machine, d.us_up_to(30_000))
    }),
    kind("names_fail", |d| {
        let machine = d.caller();
        Fault::Wire(WireFault::NamesFail(Host { machine, for_us: d.us_up_to(30_000) }))
    }),
    kind("few_sockets", |d| {
        let most = d.random.below(4) as usize;
        Fault::Wire(WireFault::FewSockets(host(d), most))
    }),
    kind("short_backlog", |d| {
        let most = d.random.below(2) as usize;
        Fault::Wire(WireFault::ShortBacklog(host(d), most))
    }),
    kind("small_window", |d| {
        let bytes = *d.random.pick(&[1, 100, 1_500]);
        Fault::Wire(WireFault::SmallWindow(host(d), bytes))
    }),
];

fn way(d: &mut Draw<'_>) -> Way {
    let (from, to) = d.pair();
    Way { from, to, for_us: d.us_up_to(60_000) }
}

fn shaped(d: &mut Draw<'_>) -> Shaped {
    Shaped { seed: d.random.draw(), for_us: d.us_up_to(60_000) }
}

fn host(d: &mut Draw<'_>) -> Host {
    let machine = d.server();
    Host { machine, for_us: d.us_up_to(30_000) }
}

/// Selects frames at random, often of only one of the `codes`, so that the effect of its loss stands out.
fn frames(d: &mut Draw<'_>, codes: &[i32]) -> FramesOf {
    let codes = match codes {
        [] => Vec::new(),
        codes if d.random.below(3) == 0 => codes.to_vec(),
        codes => vec![*d.random.pick(codes)],
    };
    FramesOf {
        codes,
        per_mille: *d.random.pick(&[20, 200, 1_000]),
        count: d.random.between(1, 20) as u32,
        later_us: d.us_up_to(20_000),
        for_us: d.us_up_to(60_000),
    }
}

impl WireFault {
    pub(crate) fn reset_connections(a: String, b: String) -> Fault {
        Fault::Wire(WireFault::ResetConnections(Pair { a, b }))
    }

    pub(crate) fn ha_port_refuses(machine: String, for_us: u64) -> Fault {
        Fault::Wire(WireFault::HaPortRefuses(Host { machine, for_us }))
    }

    pub(super) fn lasts_us(&self) -> u64 {
        match self {
            WireFault::SlowLink(way, _)
            | WireFault::Jitter(way)
            | WireFault::Loss(way, _)
            | WireFault::Narrow(way, _)
            | WireFault::TinySegments(way, _) => way.for_us,
            WireFault::Deaf(shaped)
            | WireFault::Mute(shaped)
            | WireFault::Halves(shaped)
            | WireFault::Bridge(shaped)
            | WireFault::MajoritiesRing(shaped)
            | WireFault::OneWayUniform(shaped)
            | WireFault::Flapping(shaped, _)
            | WireFault::Swizzle(shaped) => shaped.for_us,
            WireFault::DropRequests(frames)
            | WireFault::DropResponses(frames)
            | WireFault::DelayRequests(frames)
            | WireFault::DelayResponses(frames)
            | WireFault::DuplicateRequests(frames)
            | WireFault::DamageFrames(frames) => frames.for_us,
            WireFault::ForgetConnections(_) | WireFault::ResetConnections(_) => 0,
            WireFault::PortRefuses(host)
            | WireFault::PortSilent(host)
            | WireFault::HaPortRefuses(host)
            | WireFault::NamesFail(host)
            | WireFault::FewSockets(host, _)
            | WireFault::ShortBacklog(host, _)
            | WireFault::SmallWindow(host, _) => host.for_us,
        }
    }

    pub(super) fn apply(&self, world: &World) -> bool {
        match self {
            WireFault::SlowLink(way, millis) => way.degrade(world, "slow_link", |healthy| {
                let latency_min = Duration::from_millis(*millis);
                LinkSettings { latency_min, latency_max: latency_min * 2, ..healthy }
            }),
            WireFault::Jitter(way) => {
                way.degrade(world, "jitter", |healthy| LinkSettings { spread: Spread::TwoPaths, ..healthy })
            }
            WireFault::Loss(way, loss_per_mille) => way.degrade(world, "loss", |healthy| LinkSettings {
                loss_per_mille: *loss_per_mille,
                segment_max: healthy.segment_max.min(1_460),
                ..healthy
            }),
            WireFault::Narrow(way, bytes) => {
                way.degrade(world, "narrow", |healthy| LinkSettings { bytes_per_second: Some(*bytes), ..healthy })
            }
            WireFault::TinySegments(way, segment_max) => {
                way.degrade(world, "tiny_segments", |healthy| LinkSettings { segment_max: *segment_max, ..healthy })
            }
            WireFault::Deaf(shaped) => shaped.divide(world, Shape::Deaf, "deaf", 1),
            WireFault::Mute(shaped) => shaped.divide(world, Shape::Mute, "mute", 1),
            WireFault::Halves(shaped) => shaped.divide(world, Shape::Halves, "halves", 1),
            WireFault::Bridge(shaped) => shaped.divide(world, Shape::Bridge, "bridge", 1),
            WireFault::MajoritiesRing(shaped) => shaped.divide(world, Shape::MajoritiesRing, "majorities_ring", 1),
            WireFault::OneWayUniform(shaped) => shaped.divide(world, Shape::OneWayUniform, "one_way_uniform", 1),
            WireFault::Flapping(shaped, times) => shaped.divide(world, Shape::Uniform, "flapping", *times),
            WireFault::Swizzle(shaped) => shaped.swizzle(world),
            WireFault::DropRequests(frames) => frames.hit(world, Frames::Requests, FrameFault::Drop, "drop_requests"),
            WireFault::DropResponses(frames) => {
                frames.hit(world, Frames::Responses, FrameFault::Drop, "drop_responses")
            }
            WireFault::DelayRequests(frames) => {
                frames.hit(world, Frames::Requests, FrameFault::Delay(frames.later()), "delay_requests")
            }
            WireFault::DelayResponses(frames) => {
                frames.hit(world, Frames::Responses, FrameFault::Delay(frames.later()), "delay_responses")
            }
            WireFault::DuplicateRequests(frames) => {
                frames.hit(world, Frames::Requests, FrameFault::Duplicate(frames.later()), "duplicate_requests")
            }
            WireFault::DamageFrames(frames) => frames.hit(world, Frames::Requests, FrameFault::Damage, "damage_frames"),
            WireFault::ForgetConnections(pair) => pair.nodes(world).is_some_and(|(a, b)| {
                world.connections_broken(a, b);
                world.network().forget_connections(a, b) > 0
            }),
            WireFault::ResetConnections(pair) => pair.nodes(world).is_some_and(|(a, b)| {
                world.connections_broken(a, b);
                world.network().reset_connections(a, b) > 0
            }),
            WireFault::PortRefuses(host) => host.bar(world, Barred::Refused),
            WireFault::PortSilent(host) => host.bar(world, Barred::Silent),
            WireFault::HaPortRefuses(host) => {
                host.change(world, hold_log, |world, node| world.network().bar_port(node, HA_PORT, None))
            }
            WireFault::NamesFail(host) => host.change(
                world,
                |world, node| world.network().fail_names(node, true),
                |world, node| world.network().fail_names(node, false),
            ),
            WireFault::FewSockets(host, most) => {
                let most = *most;
                host.change(
                    world,
                    move |world, node| world.network().limit_sockets(node, most),
                    |world, node| world.network().limit_sockets(node, usize::MAX),
                )
            }
            WireFault::ShortBacklog(host, most) => {
                let most = *most;
                host.change(
                    world,
                    move |world, node| world.network().limit_backlog(node, Some(most)),
                    |world, node| world.network().limit_backlog(node, None),
                )
            }
            WireFault::SmallWindow(host, bytes) => {
                let bytes = *bytes;
                host.change(
                    world,
                    move |world, node| world.network().limit_window(node, Some(bytes)),
                    |world, node| world.network().limit_window(node, None),
                )
            }
        }
    }
}

fn hold_log(world: &World, master: NodeId) {
    world.network().bar_port(master, HA_PORT, Some(Barred::Refused));
    for (name, node) in world.nodes_by_name() {
        if name.starts_with("broker") && node != master && world.network().reset_connections(master, node) > 0 {
            crate::marks::mattered("ha_port_refuses");
        }
    }
}

impl Way {
    fn degrade(&self, world: &World, kind: &'static str, change: impl FnOnce(LinkSettings) -> LinkSettings) -> bool {
        let (Some(from), Some(to)) = (world.find(&self.from), world.find(&self.to)) else { return false };
        if from == to {
            return false;
        }
        let settings = change(world.network().healthy_link(from, to));
        world.network().degrade(from, to, Some((settings, kind)));
        world.later(Duration::from_micros(self.for_us), move |world| world.network().degrade(from, to, None));
        true
    }
}

impl Pair {
    fn nodes(&self, world: &World) -> Option<(NodeId, NodeId)> {
        let a = world.find(&self.a)?;
        let b = world.find(&self.b)?;
        (a != b).then_some((a, b))
    }
}

impl Host {
    fn change(
        &self,
        world: &World,
        begin: impl FnOnce(&World, NodeId),
        end: impl FnOnce(&World, NodeId) + Send + 'static,
    ) -> bool {
        let Some(node) = world.find(&self.machine) else { return false };
        begin(world, node);
        world.later(Duration::from_micros(self.for_us), move |world| end(world, node));
        true
    }

    fn bar(&self, world: &World, how: Barred) -> bool {
        const PORTS: [u16; 2] = [9_876, 10_911];
        let set = move |world: &World, node: NodeId, how: Option<Barred>| {
            PORTS.iter().for_each(|port| world.network().bar_port(node, *port, how));
        };
        self.change(world, move |world, node| set(world, node, Some(how)), move |world, node| set(world, node, None))
    }
}

impl Shaped {
    fn nodes(&self, world: &World) -> (Vec<NodeId>, Stream) {
        (world.nodes_by_name().into_values().collect(), Stream::new(self.seed, "shape"))
    }

    /// Partitions the machines `times` times, with pauses as long as the partitions.
    fn divide(&self, world: &World, shape: Shape, kind: &'static str, times: u32) -> bool {
        let (nodes, mut random) = self.nodes(world);
        let turn = Duration::from_micros(self.for_us) / (2 * times - 1).max(1);
        let mut some = false;
        for time in 0..times {
            let cuts = shape.cuts(&nodes, &mut random);
            some |= !cuts.is_empty();
            world.later(turn * 2 * time, move |world| {
                for (from, to) in &cuts {
                    world.shut_link(*from, *to, LinkState::Cut, kind);
                }
                world.later(turn, move |world| {
                    for (from, to) in cuts {
                        world.open_link(from, to, LinkState::Cut, kind);
                    }
                });
            });
        }
        some
    }

    /// Holds back all traffic of some machines, one machine after the other, and releases them in another order.
    fn swizzle(&self, world: &World) -> bool {
        let (nodes, mut random) = self.nodes(world);
        let chosen: Vec<NodeId> = nodes.iter().filter(|_| random.below(2) == 0).copied().collect();
        let half = self.for_us / 2;
        for node in &chosen {
            let node = *node;
            let nodes = nodes.clone();
            let begin = random.below(half + 1);
            let end = half + random.below(half + 1);
            let links = move || {
                let others = nodes.clone().into_iter().filter(move |other| *other != node);
                others.flat_map(move |other| [(node, other), (other, node)])
            };
            let opened = links.clone();
            world.later(Duration::from_micros(begin), move |world| {
                links().for_each(|(from, to)| world.shut_link(from, to, LinkState::Clogged, "swizzle"));
            });
            world.later(Duration::from_micros(end), move |world| {
                opened().for_each(|(from, to)| world.open_link(from, to, LinkState::Clogged, "swizzle"));
            });
        }
        !chosen.is_empty()
    }
}

impl FramesOf {
    fn later(&self) -> Duration {
        Duration::from_micros(self.later_us)
    }

    fn hit(&self, world: &World, frames: Frames, fault: FrameFault, kind: &'static str) -> bool {
        let codes = self.codes.clone();
        let per_mille = self.per_mille;
        let left = self.count;
        let rule = FrameRule { from: None, to: None, frames, codes, fault, per_mille, left, kind };
        world.network().add_frame_rule(rule.clone());
        world.later(Duration::from_micros(self.for_us), move |world| world.network().remove_frame_rule(&rule));
        true
    }
}
