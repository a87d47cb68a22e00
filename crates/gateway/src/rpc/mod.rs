//! The gRPC calls: they turn messages into commands, and answers and failures into messages and
//! statuses. One file per family.

mod activate_jobs;
mod conditionals;
pub mod deadline;
mod decisions;
mod incidents;
mod instances;
mod jobs;
mod messages;
mod resources;
mod signals;
mod stream_jobs;
pub mod topology;
mod variables;

use std::sync::Arc;

use futures::TryFutureExt;
use skep_protocol::{Actor, OperationReference};
use tonic::metadata::{MetadataMap, MetadataValue};
use tonic::{Request, Response, Status};

use crate::commands::{self, Gateway, Terms};
use crate::failure::Failure;
use crate::grpc::{Call, Running};
use crate::limits::POLL_HEADER_DELAY;

pub const SERVICE: &str = "gateway_protocol.Gateway";

/// When the answer to a request is due, and the client's operation reference.
fn terms<T>(gateway: &Gateway, request: &Request<T>, sent: Option<u64>) -> Terms {
    Terms {
        deadline: deadline::deadline(request.metadata(), gateway.config.request_timeout),
        reference: reference(sent),
        actor: actor(gateway, request.metadata()),
    }
}

/// The client, if it had to say who it is.
fn actor(gateway: &Gateway, metadata: &MetadataMap) -> Option<Arc<Actor>> {
    gateway.actor(metadata.get("authorization")?.as_encoded_bytes())
}

/// The client's operation reference. Clients may send any number; Zeebe's records have it signed.
fn reference(sent: Option<u64>) -> OperationReference {
    sent.map_or(OperationReference::NONE, |number| {
        OperationReference(number as i64)
    })
}

/// Refuses unknown tenants.
fn check_tenant(rpc: &str, tenant_id: &str) -> Result<(), Failure> {
    commands::check_tenant(format_args!("gRPC request {rpc}"), tenant_id)
}

/// Starts a call of this service.
pub fn start<'a>(gateway: &'a Arc<Gateway>, call: Call<'a>) -> Running<'a> {
    let bytes_max = gateway.config.max_message_size;
    macro_rules! unary {
        ($handler:path) => {
            call.unary(bytes_max, |request| {
                $handler(gateway, request).map_ok(Response::new)
            })
        };
    }
    match call.route().1 {
        "ActivateJobs" => call.streaming(bytes_max, Some(POLL_HEADER_DELAY), |request| {
            activate_jobs::activate(gateway, request)
        }),
        "StreamActivatedJobs" => call.streaming(bytes_max, None, |request| {
            stream_jobs::open(gateway, request)
        }),
        "Topology" => call.unary(bytes_max, |request| {
            topology::topology(gateway, request).map_ok(with_version)
        }),
        "CompleteJob" => unary!(jobs::complete),
        "FailJob" => unary!(jobs::fail),
        "ThrowError" => unary!(jobs::throw_error),
        "UpdateJobRetries" => unary!(jobs::update_retries),
        "UpdateJobTimeout" => unary!(jobs::update_timeout),
        "UpdateJobPriority" => unary!(jobs::update_priority),
        "AssignProcessInstanceBusinessId" => unary!(instances::assign_business_id),
        "CreateProcessInstance" => unary!(instances::create),
        "CreateProcessInstanceWithResult" => unary!(instances::create_with_result),
        "CancelProcessInstance" => unary!(instances::cancel),
        "ModifyProcessInstance" => unary!(instances::modify),
        "MigrateProcessInstance" => unary!(instances::migrate),
        "SetVariables" => unary!(variables::set),
        "ResolveIncident" => unary!(incidents::resolve),
        "PublishMessage" => unary!(messages::publish),
        "EvaluateDecision" => unary!(decisions::evaluate),
        "EvaluateConditional" => unary!(conditionals::evaluate),
        "BroadcastSignal" => unary!(signals::broadcast),
        "DeployProcess" => unary!(resources::deploy_processes),
        "DeleteResource" => unary!(resources::delete),
        "DeployResource" => unary!(resources::deploy),
        _ => call.refuse(Status::unimplemented("The service has no such method")),
    }
}

/// Adds Skep's version. Those in the message are versions of the Zeebe API, which clients compare.
fn with_version<T>(message: T) -> Response<T> {
    let mut response = Response::new(message);
    let version = MetadataValue::from_static(env!("CARGO_PKG_VERSION"));
    response.metadata_mut().insert("skep-version", version);
    response
}
