//! What nodes do together about slow or wrong brokers: they exchange vitals, agree on the time, and
//! transfer leaderships (docs/internals/decisions/overload.md).

mod clocks;
pub mod exchange;
pub mod leaders;
mod succession;

pub(crate) use self::leaders::transfer;
pub(crate) use self::succession::Reason;
pub use self::succession::SLOW_MS;
