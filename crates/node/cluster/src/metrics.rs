//! Counters of partitions, requests and transfers, which the broker exposes as metrics.

pub mod counters;
pub mod request_stats;
pub mod transfers;
