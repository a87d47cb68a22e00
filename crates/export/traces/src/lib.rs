//! Sends the spans of process instances to an OpenTelemetry collector, over OTLP.
//!
//! The engine samples instances and puts each span into the record with which it ends. The exporter
//! of each partition encodes these spans and hands them to a queue, which one thread sends.
//!
//! **Invariants**
//! - A span has no text that can come from a variable: no error message, correlation key, business
//!   id, job type or message name.
//! - The exporter never fails. What the queue cannot hold, or the collector does not accept, is
//!   dropped and counted.
//! - Errors have no headers, and of the URL only the server.
//!
//! **Absent on purpose**: OpenTelemetry's SDK, metrics and logs, and state for each instance.

mod collector;
mod exporter;
pub mod limits;
pub mod otlp;
mod queue;
mod sender;
mod spans;

pub use collector::SetupError;
pub use exporter::{Origin, TraceExporter, TraceSink};
