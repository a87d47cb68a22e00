//! Rows of processes that the engine has really run.

#![allow(clippy::unwrap_used, reason = "these are tests, helpers included")]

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
#[allow(dead_code, reason = "the engine's tests use the rest")]
#[path = "../../../../engine/engine/tests/conformance/random/steps.rs"]
mod steps;
#[allow(dead_code, reason = "the engine's tests use the rest")]
#[path = "../../../../engine/engine/tests/conformance/random/workers.rs"]
mod workers;

mod backfill;
mod batches;
mod costs;
mod facts;
mod instances;
mod random;
mod resources;
mod work;
mod world;
