//! An order service that loses no step, keeps each order's steps in sequence, and charges once, whatever crashes.
//!
//! - The shop changes its database and publishes the step in one transaction, with the order as the key.
//! - Billing consumes in order, and remembers what it has handled, because a message can come again.
//! - A receipt has an id of its own, so its send can be repeated.
//!
//! ```text
//! metaq up --set deduplicationWindowMs=600000 &
//! cargo run --example order_service
//! cargo test --example order_service        # under seeded faults
//! ```
//!
//! With several replica groups, first create both topics with `metaq topic create NAME --queues 4 --order`, so that a key
//! keeps its queue while one group is down.
//!
//! It reads `NAMESRV_ADDR`, and for a secure cluster `METAQ_TLS_CA`, `METAQ_USER` and `METAQ_SECRET`.
#![allow(clippy::disallowed_methods, reason = "an application uses tokio directly")]

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use metaq::client::{
    Client, ClientOptions, ConsumeFrom, Credentials, LocalTransaction, Message, OrderlyAction, Producer, PushConsumer,
    Received, Sent, TlsOptions, TransactionProducer,
};
use tokio::time::sleep;

type Error = Box<dyn std::error::Error + Send + Sync>;

const ORDERS: &str = "ExampleOrders";
const RECEIPTS: &str = "ExampleReceipts";
const STEPS: [&str; 3] = ["placed", "paid", "shipped"];
const PAUSE: Duration = Duration::from_millis(500);

/// Stands in for a database. It outlives the service's processes, and what happens under one lock is a transaction.
#[derive(Clone, Default)]
struct Database(Arc<Mutex<Tables>>);

#[derive(Default)]
struct Tables {
    /// The shop's: how many steps each order has taken.
    taken: BTreeMap<String, usize>,
    /// The shop's: the outcome of each transaction, under the unique key of its message id.
    outcomes: BTreeMap<String, LocalTransaction>,
    /// Billing's: the orders and steps that it has handled.
    handled: BTreeSet<(String, String)>,
    /// Billing's: the steps of each order, as it has booked them. To book `paid` is to charge the customer.
    booked: BTreeMap<String, Vec<String>>,
}

impl Database {
    fn tables(&self) -> MutexGuard<'_, Tables> {
        self.0.lock().expect("no transaction panics")
    }

    fn next_step(&self, order: &str) -> Option<usize> {
        Some(self.tables().taken.get(order).copied().unwrap_or(0)).filter(|step| *step < STEPS.len())
    }

    /// Takes an order's step, unless a back-check has rolled the transaction back, or another has taken the step.
    fn take_step(&self, message_id: &str, order: &str, step: usize) -> LocalTransaction {
        let Tables { taken, outcomes, .. } = &mut *self.tables();
        *outcomes.entry(message_id.to_owned()).or_insert_with(|| {
            let taken = taken.entry(order.to_owned()).or_default();
            if *taken != step {
                return LocalTransaction::Rollback;
            }
            *taken += 1;
            LocalTransaction::Commit
        })
    }

    /// The response to a back-check. Another process may be about to commit, so a rollback is recorded before it is told.
    fn outcome(&self, message_id: &str) -> LocalTransaction {
        *self.tables().outcomes.entry(message_id.to_owned()).or_insert(LocalTransaction::Rollback)
    }

    /// Books a step, in the same transaction that notes it as handled.
    fn book_once(&self, order: &str, step: &str) {
        let Tables { handled, booked, .. } = &mut *self.tables();
        if handled.insert((order.to_owned(), step.to_owned())) {
            booked.entry(order.to_owned()).or_default().push(step.to_owned());
        }
    }

    /// Fails unless each step of each order is booked once, and in sequence.
    fn check(&self, orders: Range<u64>) -> Result<(), Error> {
        let tables = self.tables();
        for order in orders.map(name) {
            let booked = tables.booked.get(&order).map_or(&[][..], Vec::as_slice);
            if booked != STEPS {
                return Err(format!("{order} is booked as {booked:?}").into());
            }
        }
        Ok(())
    }
}

fn name(order: u64) -> String {
    format!("order-{order}")
}

/// Takes each order through its steps, from where the database has it. Keep the producer: it responds to back-checks.
async fn run_shop(client: &Client, database: &Database, orders: Range<u64>) -> Result<TransactionProducer, Error> {
    client.admin().create_topic(ORDERS, 4).await?;
    let asked = database.clone();
    let check = move |half: Received| std::future::ready(asked.outcome(&half.message_id()));
    let producer = client.producer("example-shop").transactional(check)?;
    for order in orders.map(name) {
        while let Some(step) = database.next_step(&order) {
            let message = Message::new(ORDERS, STEPS[step]).key(&order);
            let take_step = |half: &Sent| std::future::ready(database.take_step(&half.message_id, &order, step));
            match producer.send_ordered(message, &order, take_step).await {
                // Also if the broker has not heard the outcome: a back-check then asks for it.
                Ok(_) => {}
                Err(error) if error.retryable() => println!("shop     {order}: trying again: {error}"),
                Err(error) => return Err(error.into()),
            }
            sleep(PAUSE).await;
        }
    }
    Ok(producer)
}

/// Starts to pass each step to `book`, and to send a receipt for each payment.
async fn start_billing(
    client: &Client,
    database: &Database,
    book: fn(&Database, &str, &str),
) -> Result<PushConsumer, Error> {
    client.admin().create_topic(ORDERS, 4).await?;
    client.admin().create_topic(RECEIPTS, 4).await?;
    let receipts = client.producer("example-billing").start()?;
    let database = database.clone();
    let listener = move |message: Arc<Received>| {
        let database = database.clone();
        let receipts = receipts.clone();
        async move {
            let (Some(order), Ok(step)) = (message.keys().next(), str::from_utf8(&message.body)) else {
                return OrderlyAction::DeadLetter;
            };
            book(&database, order, step);
            // Also for a message that comes again: the last attempt may have ended between the booking and this send.
            if step == "paid" { send_receipt(&receipts, order).await } else { OrderlyAction::Done }
        }
    };
    let builder = client.push_consumer("example-billing").subscribe(ORDERS, "*").consume_from(ConsumeFrom::First);
    Ok(builder.orderly(listener).await?)
}

async fn send_receipt(receipts: &Producer, order: &str) -> OrderlyAction {
    let receipt = Message::new(RECEIPTS, format!("thank you for {order}")).id(format!("{order}-receipt"));
    match receipts.send_ordered(receipt, order).await {
        Ok(sent) if sent.is_duplicate => println!("billing  {order}: has its receipt already"),
        Ok(_) => println!("billing  {order}: charged, and the receipt is sent"),
        Err(error) => {
            println!("billing  {order}: trying again: {error}");
            return OrderlyAction::Suspend;
        }
    }
    OrderlyAction::Done
}

fn connect() -> Result<Client, Error> {
    let variable = |name| std::env::var(name).ok();
    let mut options = ClientOptions::new();
    if let Some(ca) = variable("METAQ_TLS_CA") {
        options = options.tls(TlsOptions::new().ca_file(ca));
    }
    if let Some(user) = variable("METAQ_USER") {
        let secret = variable("METAQ_SECRET").ok_or("METAQ_USER needs METAQ_SECRET")?;
        options = options.credentials(Credentials::new(user, secret));
    }
    Ok(Client::with_options(variable("NAMESRV_ADDR").as_deref().unwrap_or("127.0.0.1:9876"), options)?)
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Error> {
    let client = connect()?;
    let database = Database::default();
    // This database is empty at each start, so take order numbers that no earlier run has had.
    let first = std::time::UNIX_EPOCH.elapsed()?.as_secs() * 10;
    let orders = first..first + 4;

    let billing = start_billing(&client, &database, Database::book_once).await?;
    let shop = run_shop(&client, &database, orders.clone()).await?;
    while let Err(waiting) = database.check(orders.clone()) {
        println!("waiting  {waiting}; billing is {:?}", billing.status());
        sleep(PAUSE).await;
    }
    println!("each order is booked once, in sequence");

    shop.close().await;
    billing.stop(Duration::from_secs(5)).await?;
    client.close().await;
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use metaq::client::Action;
    use metaq::simulation::{Simulation, World};

    use super::*;

    /// Work for the minute in which faults happen.
    const ALL: Range<u64> = 0..30;

    fn simulation() -> Simulation {
        Simulation::new().settings("deduplicationWindowMs=600000")
    }

    fn describe(world: &mut World, book: fn(&Database, &str, &str)) {
        let database = Database::default();
        world.service("shop", database.clone(), async |client, database| {
            let _shop = run_shop(&client, &database, ALL).await?;
            pending().await
        });
        for name in ["billing-1", "billing-2"] {
            world.service(name, database.clone(), async move |client, database| {
                let _billing = start_billing(&client, &database, book).await?;
                pending().await
            });
        }
        world.check(move || database.check(ALL));
        expect_one_receipt_each(world);
    }

    fn expect_one_receipt_each(world: &mut World) {
        // A receipt that is only delivered again has the same queue and offset.
        type Places = BTreeSet<(i32, i64)>;
        let offsets: Arc<Mutex<BTreeMap<String, Places>>> = Arc::default();
        world.service("mail", offsets.clone(), async |client, offsets| {
            let builder =
                client.push_consumer("example-mail").subscribe(RECEIPTS, "*").consume_from(ConsumeFrom::First);
            let note = move |receipt: Arc<Received>| {
                offsets
                    .lock()
                    .unwrap()
                    .entry(receipt.message_id())
                    .or_default()
                    .insert((receipt.queue.queue_id, receipt.offset));
                async { Action::Done }
            };
            let _mail = builder.concurrently(note).await?;
            pending().await
        });
        world.check(move || {
            for order in ALL.map(name) {
                let count = offsets.lock().unwrap().get(&format!("{order}-receipt")).map_or(0, BTreeSet::len);
                if count != 1 {
                    return Err(format!("{order} has {count} receipts").into());
                }
            }
            Ok(())
        });
    }

    #[test]
    fn each_order_is_booked_once_on_one_node() {
        simulation().seeds(3..4).twice().run(|world| describe(world, Database::book_once));
    }

    #[test]
    #[ignore = "long tier"]
    fn each_order_is_booked_once_with_failover() {
        simulation().failover().seeds(0..1).twice().run(|world| describe(world, Database::book_once));
    }

    #[test]
    #[ignore = "long tier"]
    fn a_handler_that_is_not_idempotent_books_a_step_twice() {
        fn book_always(database: &Database, order: &str, step: &str) {
            database.tables().booked.entry(order.to_owned()).or_default().push(step.to_owned());
        }
        let simulation = simulation().seeds(3..10).settle_within(Duration::from_secs(150));
        let failure = simulation.try_run(|world| describe(world, book_always)).unwrap_err();
        println!("{failure}");
        let report = failure.to_string();
        assert!(STEPS.iter().any(|step| report.lines().next().unwrap().matches(step).count() > 1), "{report}");
        assert!(report.contains("consumed by billing-") && failure.repeats(), "{report}");
    }
}
