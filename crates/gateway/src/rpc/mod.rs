//! The gRPC calls: they turn messages into commands, and answers and failures into messages and
//! statuses. One file per family.

mod activate_jobs;
mod conditionals;
mod deadline;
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

use skep_protocol::{Actor, OperationReference};
use tonic::metadata::MetadataMap;
use tonic::{Request, Response, Status};

use crate::commands::{self, Gateway, Terms};
use crate::failure::Failure;
use crate::proto::{self, gateway_server};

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

/// The gRPC service.
pub struct Calls(pub Arc<Gateway>);

/// Implements each call of the service by its function.
macro_rules! calls {
    ($( $call:ident($request:ident) -> $response:ident = $function:path; )+) => {
        #[tonic::async_trait]
        impl gateway_server::Gateway for Calls {
            type ActivateJobsStream = activate_jobs::JobStream;
            type StreamActivatedJobsStream = stream_jobs::PushedJobs;

            async fn activate_jobs(
                &self,
                request: Request<proto::ActivateJobsRequest>,
            ) -> Result<Response<activate_jobs::JobStream>, Status> {
                activate_jobs::activate(&self.0, request)
            }

            async fn stream_activated_jobs(
                &self,
                request: Request<proto::StreamActivatedJobsRequest>,
            ) -> Result<Response<stream_jobs::PushedJobs>, Status> {
                stream_jobs::open(&self.0, request)
            }

            async fn topology(
                &self,
                request: Request<proto::TopologyRequest>,
            ) -> Result<Response<proto::TopologyResponse>, Status> {
                let mut response = Response::new(topology::topology(&self.0, request).await?);
                // The versions in the message are those of the Zeebe API, which clients compare.
                let version = tonic::metadata::MetadataValue::from_static(env!("CARGO_PKG_VERSION"));
                response.metadata_mut().insert("skep-version", version);
                Ok(response)
            }

            $( async fn $call(
                &self,
                request: Request<proto::$request>,
            ) -> Result<Response<proto::$response>, Status> {
                $function(&self.0, request).await.map(Response::new)
            } )+
        }
    };
}

calls! {
    complete_job(CompleteJobRequest) -> CompleteJobResponse = jobs::complete;
    fail_job(FailJobRequest) -> FailJobResponse = jobs::fail;
    throw_error(ThrowErrorRequest) -> ThrowErrorResponse = jobs::throw_error;
    update_job_retries(UpdateJobRetriesRequest) -> UpdateJobRetriesResponse = jobs::update_retries;
    update_job_timeout(UpdateJobTimeoutRequest) -> UpdateJobTimeoutResponse = jobs::update_timeout;
    update_job_priority(UpdateJobPriorityRequest) -> UpdateJobPriorityResponse = jobs::update_priority;
    assign_process_instance_business_id(AssignProcessInstanceBusinessIdRequest) -> AssignProcessInstanceBusinessIdResponse
        = instances::assign_business_id;
    create_process_instance(CreateProcessInstanceRequest) -> CreateProcessInstanceResponse = instances::create;
    create_process_instance_with_result(CreateProcessInstanceWithResultRequest) -> CreateProcessInstanceWithResultResponse
        = instances::create_with_result;
    cancel_process_instance(CancelProcessInstanceRequest) -> CancelProcessInstanceResponse = instances::cancel;
    modify_process_instance(ModifyProcessInstanceRequest) -> ModifyProcessInstanceResponse = instances::modify;
    migrate_process_instance(MigrateProcessInstanceRequest) -> MigrateProcessInstanceResponse = instances::migrate;
    set_variables(SetVariablesRequest) -> SetVariablesResponse = variables::set;
    resolve_incident(ResolveIncidentRequest) -> ResolveIncidentResponse = incidents::resolve;
    publish_message(PublishMessageRequest) -> PublishMessageResponse = messages::publish;
    evaluate_decision(EvaluateDecisionRequest) -> EvaluateDecisionResponse = decisions::evaluate;
    evaluate_conditional(EvaluateConditionalRequest) -> EvaluateConditionalResponse = conditionals::evaluate;
    broadcast_signal(BroadcastSignalRequest) -> BroadcastSignalResponse = signals::broadcast;
    deploy_process(DeployProcessRequest) -> DeployProcessResponse = resources::deploy_processes;
    delete_resource(DeleteResourceRequest) -> DeleteResourceResponse = resources::delete;
    deploy_resource(DeployResourceRequest) -> DeployResourceResponse = resources::deploy;
}
