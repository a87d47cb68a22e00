//! The gRPC protocol on HTTP/2, for calls with one request message
//! (`docs/internals/decisions/grpc-on-h2.md`).
//!
//! **Invariants**
//! - A handler starts only after its whole request has arrived.
//! - A handler or its stream is dropped when the client cancels the call or the connection ends.
//!   A stream is also dropped at the client's deadline.
//! - A stream is not polled while its last messages wait for flow control.
//! - A panic ends its call and no other.
//!
//! **Absent on purpose**: services, authentication, streams from clients, compressed responses.

mod call;
mod connection;
mod corked;
mod keep_alive;
mod message;

pub use call::{Call, Running};
pub use connection::serve_connection;
