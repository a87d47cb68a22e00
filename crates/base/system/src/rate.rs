//! Rate limits: token buckets with a rate and a burst.
//!
//! Owns: buckets that refill with time, a single one or one per address.
//!
//! Invariants:
//! - Time is always passed in by the caller, so that tests need no clock.
//! - A single bucket takes no lock. The table of addresses has a maximum size, however many
//!   addresses there are.
//!
//! Deliberately absent: waiting. A caller who finds the bucket empty refuses the work.

mod addresses;
mod bucket;

pub use addresses::PerAddress;
pub use bucket::{Bucket, Rate};
