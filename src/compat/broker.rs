//! The released modules below `metaq::actors::broker`.

pub use super::supervisor::{BrokerActor, BrokerMessage};
pub use crate::server::BrokerHandle;

/// The delay levels.
pub mod delay {
    pub use crate::actors::broker::delayed::{DelayMessage, State, restored};
    pub use crate::compat::adapters::{DelayActor, DelayArguments, progress};
}

/// Deliveries of due messages.
pub mod due {
    pub use crate::actors::broker::deliveries::{Deliveries, Due, Outcome};
}

/// Errors as responses.
pub mod errors {
    pub use crate::actors::state::store_failure;
    pub use crate::frontend::remoting::responses::{refusal, send_refusal};
}

/// Requests other than sends and pulls.
pub mod handlers {
    pub use crate::compat::adapters::{Call, handle, only_on_master};
    pub use crate::frontend::remoting::handlers::Refused;
}

/// `LogMaintenance`.
pub mod housekeeper {
    pub use crate::actors::log_maintenance::{
        LogMaintenance as Housekeeper, MaintenanceArguments as HousekeeperArguments,
        MaintenanceMessage as HousekeeperMessage, State,
    };
    pub use crate::actors::log_writer::DispatchSignal;
}

/// `MetadataFlusher`.
pub mod keeper {
    pub use crate::actors::broker::metadata_flusher::State;
    pub use crate::actors::state::{FlusherMessage as KeeperMessage, SettingsError};
    pub use crate::compat::adapters::{Keeper, KeeperArguments};
}

/// A slave's copy of its master's tables.
pub mod metadata_sync {
    pub use crate::actors::broker::slave_sync::{MetadataSyncMessage, State, header, marks};
    pub use crate::compat::adapters::{MetadataSync, MetadataSyncArguments};
}

/// Promotion of a slave.
pub mod promotion {
    pub use crate::actors::broker::handle::Promoted;
    pub use crate::compat::promotion::{PromotionActor, PromotionArguments, PromotionMessage};
}

/// Registration with the NameServers.
pub mod registrar {
    pub use crate::actors::broker::registration::{Accepted, RegistrarMessage, State};
    pub use crate::compat::adapters::Registrar;
}

/// The replica group and its file.
pub mod replica_group {
    pub use crate::actors::state::KnownGroup;
}

/// Start and stop of replication.
pub mod replication {
    pub use crate::actors::state::options::is_slave;
    pub use crate::server::replication::{OpenedReplication as Replication, RunningReplication};
}

/// Config files.
pub mod saved {
    pub use crate::actors::state::Saved;
}

/// The remoting front end.
pub mod service {
    pub use crate::actors::state::{QueueCache, QueueHandles};
    pub use crate::frontend::remoting::responses::ReplyTo;
    pub use crate::frontend::remoting::service::{BrokerConnection, BrokerService};
    pub use crate::ops::pull::ConsumedCache;
}

/// The state of a broker.
pub mod shared {
    pub use crate::compat::settings::Settings;
    pub use crate::compat::shared::{Parts, Shared, monotonic};
}

/// Messages with a delivery time.
pub mod timer {
    pub use crate::actors::broker::timed::{ApacheProgress, RECALLS_PER_SECOND_MAX, State, TimerMessage, TimerStatus};
    pub use crate::compat::adapters::TimerActor;
}

/// `TransactionChecker`.
pub mod transaction {
    pub use crate::actors::broker::transaction_checker::{HalfMessages, State, TransactionMessage, TransactionRequest};
    pub use crate::compat::adapters::TransactionActor;

    /// Transactions that were given up and resumed.
    pub mod resumed {
        pub use crate::compat::adapters::resumed;
    }
}
