use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use metaq::client::{Action, Message};

#[test]
fn every_order_is_billed() {
    metaq::simulation::Simulation::new().seeds(0..2).run(|world| {
        let billed = Arc::new(Mutex::new(BTreeSet::new()));
        world.service("shop", (), async |client, ()| {
            let producer = client.producer("shop").start()?;
            for order in 0..20 {
                producer.send(Message::new("Orders", format!("order-{order}"))).await?;
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
            Ok(())
        });
        world.service("billing", billed.clone(), async |client, billed| {
            let billing = client.push_consumer("billing").subscribe("Orders", "*");
            let _consumer = billing.concurrently(move |order| {
                billed.lock().unwrap().insert(order.body.clone());
                async { Action::Done }
            }).await?;
            std::future::pending().await
        });
        world.check(move || if billed.lock().unwrap().len() == 20 { Ok(()) } else { Err("bills are missing".into()) });
    });
}
