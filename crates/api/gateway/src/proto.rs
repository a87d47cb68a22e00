//! Messages, generated from `proto/*.proto`.
//!
//! The feature `client` adds the clients.

#![allow(missing_docs, clippy::all)]

tonic::include_proto!("gateway_protocol");

/// The standard health service.
pub mod health {
    tonic::include_proto!("grpc.health.v1");
}
