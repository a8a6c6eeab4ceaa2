//! The released modules below `metaq::broker::admin`, whose functions return a remoting response.

use crate::broker::BrokerError;
use crate::broker::admin::health::Health;
use crate::broker::admin::statistics::Statistics;
use crate::broker::clients::Clients;
use crate::broker::groups::GroupView;
use crate::broker::offsets::OffsetTable;
use crate::broker::topics::{TopicTable, TopicView};
use crate::config::broker::BrokerConfig;
use crate::env::Millis;
use crate::frontend::remoting::handlers::json;
use crate::frontend::remoting::handlers::statistics::{runtime_response, settings_response, stats_response};
use crate::frontend::remoting::responses::refusal;
use crate::proto::body::{DataVersion, GroupForbidden};
use crate::proto::filter::SubscriptionData;
use crate::proto::remoting::Response;
use crate::store::Store;

/// A response, or why there is none.
pub type Answer = Result<Response, BrokerError>;

/// Who is connected.
pub mod clients {
    use super::*;
    use crate::ops::admin::clients as today;

    /// The response to request 203.
    pub fn consumer_connections(group: &str, clients: &Clients) -> Answer {
        Ok(json(&today::consumer_connections(group, clients)?))
    }

    /// The response to request 204.
    pub fn producer_connections(group: &str, clients: &Clients) -> Answer {
        Ok(json(&today::producer_connections(group, clients)?))
    }

    /// The response to request 328.
    pub fn all_producers(clients: &Clients, now: Millis, wall: Millis) -> Answer {
        Ok(json(&today::all_producers(clients, now, wall)))
    }

    /// The response to request 345.
    pub fn subscription(group: &str, topic: &str, clients: &Clients) -> Answer {
        Ok(json(&today::subscription(group, topic, clients)))
    }
}

/// Offsets of groups beside each other.
pub mod offsets {
    use super::*;
    use crate::ops::admin::offsets as today;
    pub use crate::ops::admin::offsets::clone_offsets;

    /// The response to request 308.
    pub fn correction_offsets(
        topic: &str,
        compare: &str,
        filter: &str,
        offsets: &OffsetTable,
        store: &Store,
    ) -> Answer {
        Ok(json(&today::correction_offsets(topic, compare, filter, offsets, store)))
    }
}

/// How far groups are.
pub mod progress {
    use super::*;
    use crate::ops::admin::progress as today;
    pub use crate::ops::admin::progress::{Progress, Wanted, progress};

    /// The response to request 208.
    pub fn consume_stats(broker: &str, store: &Store, statistics: &Statistics, progress: &[Progress]) -> Answer {
        Ok(json(&today::consume_stats(broker, store, statistics, progress)?))
    }

    /// The response to request 317.
    pub fn broker_consume_stats(
        broker: &str,
        address: &str,
        store: &Store,
        statistics: &Statistics,
        progress: &[Progress],
        ordered_only: bool,
    ) -> Answer {
        Ok(json(&today::broker_consume_stats(broker, address, store, statistics, progress, ordered_only)?))
    }

    /// The response to request 303.
    pub fn consume_time_span(broker: &str, store: &Store, progress: &Progress, wall: Millis) -> Answer {
        Ok(json(&today::consume_time_span(broker, store, progress, wall)?))
    }
}

/// The entries of a queue.
pub mod queues {
    use super::*;
    use crate::ops::admin::queues as today;
    pub use crate::ops::admin::queues::{ENTRIES_MAX, EntryQuery, asked_subscription};

    /// The response to request 321.
    pub fn entries(query: &EntryQuery<'_>, subscription: Option<SubscriptionData>, store: &Store) -> Answer {
        match today::entries(query, subscription, store) {
            Err(error @ (BrokerError::NoQueue { .. } | BrokerError::NoQueueEntry { .. })) => Ok(refusal(&error)),
            entries => Ok(json(&entries?)),
        }
    }
}

/// The broker as a whole.
pub mod runtime {
    use super::*;
    pub use crate::broker::admin::facts::{DelayProgress, TimerFacts};
    use crate::ops::admin::runtime as today;
    pub use crate::ops::admin::runtime::{Copies, Copy, RuntimeFacts};

    /// The response to request 26.
    pub fn broker_config(config: &BrokerConfig, version: &DataVersion) -> Answer {
        Ok(settings_response(&config.clone().into(), version))
    }

    /// The response to request 28.
    pub fn runtime_info(facts: &RuntimeFacts<'_>, store: &Store, statistics: &Statistics) -> Answer {
        Ok(runtime_response(today::runtime_info(facts, store, statistics, &Health::default())))
    }

    /// The response to request 315.
    pub fn stats_data(name: &str, key: &str, cluster: &str, statistics: &Statistics) -> Answer {
        Ok(stats_response(name, key, cluster, statistics))
    }
}

/// Single topics and groups.
pub mod topics {
    use super::*;
    use crate::ops::admin::topics as today;
    pub use crate::ops::admin::topics::unused_topics;

    /// The response to request 202.
    pub fn topic_stats(
        broker: &str,
        topic: &str,
        view: Option<&TopicView>,
        store: &Store,
        statistics: &Statistics,
    ) -> Answer {
        Ok(json(&today::topic_stats(broker, topic, view, store, statistics)?))
    }

    /// The response to request 300.
    pub fn groups_of_topic(topic: &str, clients: &Clients, offsets: &OffsetTable) -> Answer {
        Ok(json(&today::groups_of_topic(topic, clients, offsets)))
    }

    /// The response to request 343.
    pub fn topics_of_group(group: &str, address: &str, offsets: &OffsetTable) -> Answer {
        Ok(json(&today::topics_of_group(group, address, offsets)))
    }

    /// The response to request 305.
    pub fn system_topics(topics: &TopicTable) -> Answer {
        Ok(json(&today::system_topics(topics)))
    }

    /// The response to request 351.
    pub fn topic_config(topic: &str, view: Option<&TopicView>) -> Answer {
        view.map(|view| json(view.config())).ok_or_else(|| BrokerError::TopicConfigMissing { topic: topic.to_owned() })
    }

    /// The response to request 352.
    pub fn group_config(group: &str, view: Option<&GroupView>) -> Answer {
        view.map(|view| json(view.config())).ok_or_else(|| BrokerError::GroupConfigMissing { group: group.to_owned() })
    }

    /// The response to request 353.
    pub fn group_forbidden(group: &str, topic: &str, readable: bool) -> Answer {
        Ok(json(&GroupForbidden { group: group.to_owned(), readable, topic: topic.to_owned() }))
    }
}
