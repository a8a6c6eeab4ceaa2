//! The settings in a consumer's response to GET_CONSUMER_RUNNING_INFO (307).

use serde::Deserialize;

/// A response, without the consumer's queues and rates.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct ConsumerSettings {
    pub properties: ConsumerProperties,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct ConsumerProperties {
    #[serde(rename = "PROP_THREADPOOL_CORE_SIZE")]
    threads: String,
    #[serde(rename = "maxReconsumeTimes")]
    max_reconsume_times: String,
}

impl ConsumerProperties {
    pub(crate) fn threads(&self) -> i64 {
        self.threads.parse().unwrap_or(1)
    }

    /// The limit on retries, if the application has set one. Java reports -1 otherwise.
    pub(crate) fn retries_max(&self) -> Option<i32> {
        self.max_reconsume_times.parse().ok().filter(|limit| *limit != -1)
    }
}
