//! What a replica does, in one program, so that it is linked once.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod channels;
mod checkpoints;
mod crash_loop;
mod cuts;
mod dry_runs;
mod empty_batches;
mod feature_level;
mod fence;
mod followers;
mod growth;
mod job_waiters;
mod key_floor;
mod precedence;
mod processing_pause;
mod refused;
mod replaced;
mod sizes;
mod support;
mod time;
mod turns;
