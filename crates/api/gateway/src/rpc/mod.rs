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

use std::pin::pin;
use std::sync::Arc;

use prost::Message;
use skep_protocol::access::{IdSet, Permission as P, ResourceType as R};
use skep_protocol::{OperationReference, Tenant};
use tonic::metadata::MetadataValue;
use tonic::{Code, Request, Response, Status};

use crate::access::{Caller, Rule};
use crate::commands::{Gateway, Terms};
use crate::failure::Failure;
use crate::grpc::{Call, Running};
use crate::limits::{CLIENT_TIMEOUT_MAX, CONDITIONS_BYTES_MAX, POLL_HEADER_DELAY};
use crate::outcome;
use crate::trace_context;

pub const SERVICE: &str = "gateway_protocol.Gateway";

/// When the answer to a request is due, and the client's operation reference.
fn terms<T>(gateway: &Gateway, caller: &Caller, request: &Request<T>, sent: Option<u64>) -> Terms {
    let deadline = deadline::deadline(request.metadata(), gateway.config.request_timeout);
    Terms {
        reference: reference(sent),
        ..Terms::of(caller, deadline)
    }
}

/// The client's operation reference. Clients may send any number; Zeebe's records have it signed.
fn reference(sent: Option<u64>) -> OperationReference {
    sent.map_or(OperationReference::NONE, |number| {
        OperationReference(number as i64)
    })
}

/// The tenant in which a call starts new work.
fn enter_tenant(
    gateway: &Gateway,
    caller: &Caller,
    rpc: &str,
    id: &str,
) -> Result<Tenant, Failure> {
    gateway.enter_tenant(caller, format_args!("gRPC request {rpc}"), id)
}

/// Defines the service, so that no method lacks a rule.
macro_rules! calls {
    ($($name:literal, $rule:expr, $kind:ident($handler:path $(, $option:expr)?);)+) => {
        /// The methods of the gRPC service with their rules.
        pub const CALLS: &[(&str, Rule)] = &[$(($name, $rule)),+];

        /// Starts a call of this service.
        pub fn start<'a>(gateway: &'a Arc<Gateway>, caller: Caller, call: Call<'a>) -> Running<'a> {
            match call.route().1 {
                $($name => $kind!(gateway, caller, call, $rule, $handler $(, $option)?),)+
                _ => call.refuse(Status::unimplemented("The service has no such method")),
            }
        }
    };
}

macro_rules! unary {
    ($gateway:ident, $caller:ident, $call:ident, $rule:expr, $handler:path $(, $finish:expr)?) => {
        $call.unary($gateway.config.max_message_size, move |request: Request<_>| async move {
            let retries_timeouts = outcome::retries_timeouts(request.metadata());
            let handler = pin!(checked($rule, $caller, request, move |caller, request| async move {
                $handler($gateway, &caller, request).await.map(Response::new)$(.map(|it| $finish($gateway, it)))?
            }));
            match $gateway.unless_abandoned(handler).await {
                Err(status) if retries_timeouts => Err(outcome::without_timeout(status)),
                answer => answer,
            }
        })
    };
}

macro_rules! streaming {
    ($gateway:ident, $caller:ident, $call:ident, $rule:expr, $handler:path, $header_delay:expr) => {
        $call.streaming(
            $gateway.config.max_message_size,
            $header_delay,
            move |request| {
                checked($rule, $caller, request, move |caller, request| {
                    std::future::ready($handler($gateway, &caller, request))
                })
            },
        )
    };
}

const ACTIVATE: Rule = Rule::Filtered(R::ProcessDefinition, P::UpdateProcessInstance);
const CREATE: Rule = Rule::Engine(R::ProcessDefinition, P::CreateProcessInstance);
const UPDATE: Rule = Rule::Engine(R::ProcessDefinition, P::UpdateProcessInstance);

calls! {
    "ActivateJobs", ACTIVATE, streaming(activate_jobs::activate, Some(POLL_HEADER_DELAY));
    "AssignProcessInstanceBusinessId", UPDATE, unary(instances::assign_business_id);
    "BroadcastSignal", UPDATE, unary(signals::broadcast);
    "CancelProcessInstance", Rule::Engine(R::ProcessDefinition, P::CancelProcessInstance), unary(instances::cancel);
    "CompleteJob", UPDATE, unary(jobs::complete);
    "CreateProcessInstance", CREATE, unary(instances::create);
    "CreateProcessInstanceWithResult", CREATE, unary(instances::create_with_result);
    "DeleteResource", Rule::Engine(R::Resource, P::DeleteProcess), unary(resources::delete);
    "DeployProcess", Rule::All(R::Resource, P::Create), unary(resources::deploy_processes);
    "DeployResource", Rule::All(R::Resource, P::Create), unary(resources::deploy, resources::with_warnings);
    "EvaluateConditional", CREATE, unary(conditionals::evaluate);
    "EvaluateDecision", Rule::Engine(R::DecisionDefinition, P::CreateDecisionInstance), unary(decisions::evaluate);
    "FailJob", UPDATE, unary(jobs::fail);
    "MigrateProcessInstance", UPDATE, unary(instances::migrate);
    "ModifyProcessInstance", Rule::Engine(R::ProcessDefinition, P::ModifyProcessInstance), unary(instances::modify);
    "PublishMessage", Rule::Engine(R::Message, P::Create), unary(messages::publish);
    "ResolveIncident", UPDATE, unary(incidents::resolve);
    "SetVariables", UPDATE, unary(variables::set);
    "StreamActivatedJobs", ACTIVATE, streaming(stream_jobs::open, None);
    "ThrowError", UPDATE, unary(jobs::throw_error);
    "Topology", Rule::Diagnostic, unary(topology::topology, with_metadata);
    "UpdateJobPriority", UPDATE, unary(jobs::update_priority);
    "UpdateJobRetries", UPDATE, unary(jobs::update_retries);
    "UpdateJobTimeout", UPDATE, unary(jobs::update_timeout);
}

/// The rule of a method. Only authenticated callers learn that one is unknown.
pub fn rule(method: &str) -> Rule {
    let known = CALLS.iter().find(|(name, _)| *name == method);
    known.map_or(Rule::Diagnostic, |(_, rule)| *rule)
}

/// Runs a handler under its rule. A refused call has had no effect, and runs once more if the
/// caller's rights turn out to have changed.
async fn checked<Q: Message + Default, A, F: Future<Output = Result<A, Status>>>(
    rule: Rule,
    mut caller: Caller,
    mut request: Request<Q>,
    handler: impl Fn(Caller, Request<Q>) -> F,
) -> Result<A, Status> {
    // One allocation. A clone would take several, and keep the buffer of the headers alive.
    let mut copy = caller.is_checked().then(|| {
        let timeout = deadline::client_timeout(request.metadata());
        let trace_parent = trace_context::read(request.metadata().as_ref());
        (request.get_ref().encode_to_vec(), timeout, trace_parent)
    });
    loop {
        let refusal = match rule.check(&caller, IdSet::WILDCARD) {
            Err(failure) => failure.into(),
            Ok(()) => match handler(caller.clone(), request).await {
                Err(status) if status.code() == Code::PermissionDenied => status,
                answer => return answer,
            },
        };
        let Some((message, timeout, trace_parent)) = copy.take() else {
            return Err(refusal);
        };
        caller = caller.refreshed().await.ok_or(refusal)?;
        let message = Q::decode(&message[..]).map_err(|it| Status::internal(it.to_string()))?;
        request = Request::new(message);
        if let Some(context) = trace_parent {
            trace_context::write(&context, request.metadata_mut().as_mut());
        }
        if let Some(timeout) = timeout {
            request.set_timeout(timeout.min(CLIENT_TIMEOUT_MAX));
        }
    }
}

/// Adds Skep's version, the site's role, the verdict and the conditions. The versions in the message are those of
/// the Zeebe API, which clients compare.
fn with_metadata<T>(gateway: &Gateway, mut response: Response<T>) -> Response<T> {
    let role = MetadataValue::from_static(gateway.brokers.topology().site_name());
    response.metadata_mut().insert("skep-site-role", role);
    let version = MetadataValue::from_static(env!("CARGO_PKG_VERSION"));
    response.metadata_mut().insert("skep-version", version);
    let verdict = gateway.brokers.verdict_facts().verdict();
    let verdict = serde_json::to_vec(&verdict).unwrap_or_default();
    let mut room = CONDITIONS_BYTES_MAX;
    if let Some(left) = room.checked_sub(verdict.len()) {
        room = left;
        let value = MetadataValue::from_bytes(&verdict);
        response
            .metadata_mut()
            .insert_bin("skep-verdict-bin", value);
    }
    for (node, condition) in gateway.brokers.conditions() {
        let json = serde_json::to_vec(&(node.0, condition)).unwrap_or_default();
        let Some(left) = room.checked_sub(json.len()) else {
            response.metadata_mut().insert(
                "skep-conditions-truncated",
                MetadataValue::from_static("true"),
            );
            break;
        };
        room = left;
        response
            .metadata_mut()
            .append_bin("skep-condition-bin", MetadataValue::from_bytes(&json));
    }
    response
}
