//! Messages, generated from `proto/*.proto`.
//!
//! The feature `client` adds the clients. The code is committed, so that a build need not compile
//! the generator: `UPDATE_GOLDEN=1 cargo test -p xtask protobuf` renews it.

#![allow(missing_docs, clippy::all)]

include!("../proto/gateway_protocol.rs");

/// The standard health service.
pub mod health {
    include!("../proto/grpc.health.v1.rs");
}
