//! What each fault does to a machine. An application's test passes also if a fault does nothing.

use std::cell::Cell;
use std::future::poll_fn;
use std::net::SocketAddr;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use super::machines::Machines;
use super::process::Dice;
use crate::env::OpenMode;

const SENDER: usize = 0;
const RECEIVER: usize = 1;

/// Two machines. The sender writes a byte to the receiver ten times a second.
struct Pair {
    machines: Machines,
    received: Rc<Cell<usize>>,
    is_closed: Rc<Cell<bool>>,
}

impl Pair {
    fn connected() -> Pair {
        let mut machines = Machines::new(Dice::new(0));
        machines.add("sender");
        machines.add("receiver");
        let address = SocketAddr::new(machines.get(RECEIVER).ip, 7);
        let mut pair = Pair { machines, received: Rc::default(), is_closed: Rc::default() };
        let received = Rc::clone(&pair.received);
        let is_closed = Rc::clone(&pair.is_closed);
        pair.machines.start(RECEIVER, |process, machine| {
            let env = process.env(&machine.drive);
            Box::pin(async move {
                let (mut stream, _) = env.net.listen(address).await.unwrap().accept().await.unwrap();
                while let Ok(1) = poll_fn(|cx| stream.poll_read(cx, &mut [0])).await {
                    received.update(|count| count + 1);
                }
                is_closed.set(true);
            })
        });
        pair.received_in_a_second();
        pair.machines.start(SENDER, |process, machine| {
            let env = process.env(&machine.drive);
            Box::pin(async move {
                let mut stream = env.net.connect(&address.to_string()).await.unwrap();
                while poll_fn(|cx| stream.poll_write(cx, b"x")).await.is_ok() {
                    env.clock.sleep(Duration::from_millis(100)).await;
                }
            })
        });
        assert!(pair.received_in_a_second() >= 8);
        pair
    }

    fn received_in_a_second(&mut self) -> usize {
        pass_a_second(&mut self.machines);
        self.received.take()
    }
}

fn pass_a_second(machines: &mut Machines) {
    let until = machines.now() + Duration::from_secs(1);
    while machines.now() < until {
        machines.step().unwrap();
    }
}

#[test]
fn a_kill_closes_connections_and_a_power_cut_is_silent() {
    for (fault, closes) in [(Machines::kill as fn(&mut Machines, usize), true), (Machines::cut_power, false)] {
        let mut pair = Pair::connected();
        fault(&mut pair.machines, SENDER);
        assert!(pair.received_in_a_second() <= 1);
        assert_eq!(pair.is_closed.get(), closes);
    }
}

#[test]
fn a_partition_holds_back_packets_until_it_ends() {
    let mut pair = Pair::connected();
    pair.machines.set_partitions(|_, _| true);
    assert_eq!(pair.received_in_a_second(), 0);
    pair.machines.set_partitions(|_, _| false);
    assert!(pair.received_in_a_second() >= 19);
}

#[test]
fn a_stalled_process_neither_wakes_nor_reads() {
    // A stalled sender skips its writes, and a stalled receiver reads them later.
    for (machine, afterwards) in [(SENDER, 9..=11), (RECEIVER, 19..=21)] {
        let mut pair = Pair::connected();
        let process = pair.machines.get(machine).process.clone().unwrap();
        process.stall();
        assert!(pair.received_in_a_second() <= 1);
        process.resume();
        assert!(afterwards.contains(&pair.received_in_a_second()));
    }
}

#[test]
fn only_a_power_cut_loses_writes_and_only_unsynced_ones() {
    let lengths_after = |fault: fn(&mut Machines, usize)| {
        let lengths = (0..8).map(|seed| {
            let mut machines = Machines::new(Dice::new(seed));
            let node = machines.add("node");
            machines.start(node, |process, machine| {
                let disk = process.env(&machine.drive).disk;
                Box::pin(async move {
                    let file = disk.open(Path::new("/log"), OpenMode::CreateNew).unwrap();
                    file.write_at(0, &[1; 512]).unwrap();
                    file.sync().await.unwrap();
                    disk.sync_dir(Path::new("/")).await.unwrap();
                    file.write_at(512, &[1; 512]).unwrap();
                })
            });
            pass_a_second(&mut machines);
            fault(&mut machines, node);
            machines.get(node).drive.read(Path::new("/log")).unwrap().iter().filter(|byte| **byte == 1).count()
        });
        lengths.collect::<std::collections::BTreeSet<_>>()
    };
    assert_eq!(lengths_after(Machines::kill), [1024].into());
    assert_eq!(lengths_after(Machines::cut_power), [512, 1024].into());
}
