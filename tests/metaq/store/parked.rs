//! A log that is cut, and what is kept of its end.

use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::store::{FlushMode, parked};

use super::support::{World, message};

/// Two queues, three segments, and records between them that stand in no queue.
#[tokio::test]
async fn a_log_that_is_cut_at_any_record_agrees_with_its_queues() {
    const RECORDS: u8 = 12;
    const ROLLED_BACK: i32 = 0b1100;
    for kept in 0..RECORDS {
        let world = World::new(FlushMode::Async);
        let mut running = world.open().await;
        let mut places = Vec::new();
        for number in 0..RECORDS {
            let body = [number; 800];
            let mut record = message("T", i32::from(number % 3 == 1), &body, "KEYS\u{1}k\u{2}");
            record.sys_flag = if number % 3 == 2 { ROLLED_BACK } else { 0 };
            places.push(running.send_with(&record).await.unwrap().physical);
        }
        running.close().await;

        let mut running = world.open().await;
        assert!(running.writer.truncate(places[usize::from(kept)]).await.is_err(), "all is confirmed");
        running.writer.unconfirm(places[usize::from(kept)]).unwrap();
        running.writer.truncate(places[usize::from(kept)]).await.unwrap();
        drop(running);

        let mut running = world.open().await;
        for queue in 0..2 {
            running.send("T", i32::from(queue), &[99]).await.unwrap();
            let expected: Vec<u8> = (0..kept).filter(|number| number % 3 == queue).chain([99]).collect();
            assert_eq!(running.firsts("T", u32::from(queue)), expected, "{kept} are kept");
        }
        let mut cut = Vec::new();
        for file in parked::files(&*world.disk, &world.options.root).unwrap() {
            let bytes = parked::read(&*world.disk, &file).unwrap();
            cut.extend(iterate(&bytes, BodyCrc::Verify).map(|record| record.unwrap().body()[0]));
        }
        assert_eq!(cut, Vec::from_iter(kept..RECORDS));
    }
}
