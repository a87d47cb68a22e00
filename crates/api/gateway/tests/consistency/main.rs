//! Searches, statistics and batch operations of the REST API, over a real engine and a real index.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

#[allow(dead_code, reason = "the engine's tests use the rest")]
#[path = "../../../../engine/engine/tests/conformance/random/blocks.rs"]
mod blocks;
#[allow(dead_code, reason = "the engine's tests use the rest")]
#[path = "../../../../engine/engine/tests/conformance/random/cluster_variables.rs"]
mod cluster_variables;
#[allow(dead_code, reason = "the engine's tests use the rest")]
#[path = "../../../../engine/engine/tests/conformance/harness.rs"]
mod harness;
#[allow(dead_code, reason = "the engine's tests use the rest")]
#[path = "../../../../engine/engine/tests/conformance/helpers.rs"]
mod helpers;
#[allow(unused, reason = "the engine's tests use the rest")]
#[path = "../../../../engine/engine/tests/conformance/hierarchy.rs"]
mod hierarchy;
#[allow(dead_code, reason = "the API's tests use the rest")]
#[path = "../api/model/rest.rs"]
mod rest;
#[allow(dead_code, reason = "the engine's tests use the rest")]
#[path = "../../../../engine/engine/tests/conformance/random/steps.rs"]
mod steps;
#[allow(dead_code, reason = "the engine's tests use the rest")]
#[path = "../../../../engine/engine/tests/conformance/random/workers.rs"]
mod workers;

mod job_types;
mod messages;
mod operations;
mod oracle;
mod random;
mod searches;
mod timers;
mod world;
