//! What members do, in one program: each would compile all of `openraft`'s generic code again.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod bring_up;
mod catch_up;
mod cluster;
mod damaged;
mod group;
mod membership;
mod restart;
mod rollback;
mod support;
