//! Settings files and the keys of Apache RocketMQ.
