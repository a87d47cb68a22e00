//! The tests of the public interface, in one program, so that it is linked once.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

mod json;
mod past;
mod samples;
mod support;
mod tail;
mod worker;
