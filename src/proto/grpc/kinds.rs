//! The values of the protocol's enums. 0 is always "unspecified".

pub mod client_type {
    pub const PRODUCER: i32 = 1;
    pub const PUSH_CONSUMER: i32 = 2;
    pub const SIMPLE_CONSUMER: i32 = 3;
    pub const PULL_CONSUMER: i32 = 4;
    pub const LITE_PUSH_CONSUMER: i32 = 5;
    pub const LITE_SIMPLE_CONSUMER: i32 = 6;
}

pub mod message_type {
    pub const NORMAL: i32 = 1;
    pub const FIFO: i32 = 2;
    pub const DELAY: i32 = 3;
    pub const TRANSACTION: i32 = 4;
    pub const LITE: i32 = 5;
    pub const PRIORITY: i32 = 6;

    const NAMES: [&str; 6] = ["NORMAL", "FIFO", "DELAY", "TRANSACTION", "LITE", "PRIORITY"];

    /// The only type that a topic with this `message.type` takes; `None` if it takes all.
    pub(crate) fn of_attribute(value: &str) -> Option<i32> {
        NAMES.iter().position(|name| *name == value).map(|at| at as i32 + 1)
    }

    pub(crate) fn name(kind: i32) -> &'static str {
        (1..).zip(NAMES).find(|(number, _)| *number == kind).map_or("UNSPECIFIED", |(_, name)| name)
    }
}

pub mod permission {
    pub const NONE: i32 = 1;
    pub const READ: i32 = 2;
    pub const WRITE: i32 = 3;
    pub const READ_WRITE: i32 = 4;
}

pub mod address_scheme {
    pub const IPV4: i32 = 1;
    pub const IPV6: i32 = 2;
    pub const DOMAIN_NAME: i32 = 3;
}

pub mod filter_type {
    pub const TAG: i32 = 1;
    pub const SQL: i32 = 2;
}

pub mod digest_type {
    pub const CRC32: i32 = 1;
    pub const MD5: i32 = 2;
}

pub mod encoding {
    pub const IDENTITY: i32 = 1;
    pub const GZIP: i32 = 2;
}

pub mod resolution {
    pub const COMMIT: i32 = 1;
    pub const ROLLBACK: i32 = 2;
}

pub mod transaction_source {
    pub const CLIENT: i32 = 1;
    #[cfg(feature = "internals")]
    pub const SERVER_CHECK: i32 = 2;
}
