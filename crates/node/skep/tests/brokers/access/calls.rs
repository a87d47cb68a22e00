//! A valid request for each gRPC call, with the outcome in the form of a REST answer.

use std::time::Duration;

use serde_json::{Value, json};
use skep_gateway::proto::gateway_client::GatewayClient;
use skep_gateway::proto::migrate_process_instance_request::{MappingInstruction, MigrationPlan};
use skep_gateway::proto::modify_process_instance_request::ActivateInstruction;
use skep_gateway::proto::*;
use tokio::runtime::Runtime;
use tonic::transport::Channel;
use tonic::{Code, Request, Status};

use super::credentials;
use super::objects::{Objects, small_process};
use crate::common::Place;

pub struct Grpc(pub Runtime, pub GatewayClient<Channel>);

impl Grpc {
    pub fn connect(place: &Place) -> Grpc {
        let runtime = Runtime::new().unwrap();
        let address = format!("http://{}", place.variable("ZEEBE_ADDRESS"));
        let client = runtime.block_on(GatewayClient::connect(address)).unwrap();
        Grpc(runtime, client)
    }

    /// A job stream counts as empty after `patience`.
    pub fn call(
        &mut self,
        method: &str,
        user: &str,
        objects: &mut Objects,
        patience: Duration,
    ) -> (u16, Value) {
        let status = match self
            .0
            .block_on(send(&mut self.1, method, user, objects, patience))
        {
            Ok(answer) => {
                let is_in_default = answer.as_ref().is_some_and(|it| it.contains("<default>"));
                assert_eq!(is_in_default, method == "DeployProcess", "{answer:?}");
                return (200, json!(answer));
            }
            Err(status) => status,
        };
        let code = match status.code() {
            Code::Unauthenticated => 401,
            Code::PermissionDenied => 403,
            Code::NotFound => 404,
            _ => 500,
        };
        (code, json!({"detail": status.message()}))
    }
}

pub fn signed<T>(user: &str, message: T) -> Request<T> {
    let mut request = Request::new(message);
    if let Some(header) = credentials(user) {
        request
            .metadata_mut()
            .insert("authorization", header.parse().unwrap());
    }
    request
}

#[rustfmt::skip]
#[allow(deprecated, clippy::needless_update, reason = "all calls, in one form")]
async fn send(client: &mut GatewayClient<Channel>, method: &str, user: &str, objects: &mut Objects, patience: Duration) -> Result<Option<String>, Status> {
    macro_rules! new {
        ($type:ident $(, $field:ident: $value:expr)*) => { $type { $($field: $value.into(),)* ..Default::default() } };
    }
    macro_rules! open {
        ($call:ident, $($request:tt)+) => { client.$call(signed(user, new!($($request)+))).await?.into_inner() };
    }
    macro_rules! call {
        ($($request:tt)+) => { Some(format!("{:?}", open!($($request)+))) };
    }
    let mut key = |name: &str| objects.get(name).parse::<i64>().unwrap();
    Ok(match method {
        "ActivateJobs" => {
            let mut jobs = open!(activate_jobs, ActivateJobsRequest, r#type: objects.get("jobType"), timeout: 600_000, max_jobs_to_activate: 1, request_timeout: -1, tenant_ids: ["north".to_owned()]);
            jobs.message().await?.and_then(|it| it.jobs.first().map(|job| format!("{job:?}")))
        }
        "StreamActivatedJobs" => {
            // A stream gets only jobs that are created while it is open.
            objects.renew();
            let mut jobs = open!(stream_activated_jobs, StreamActivatedJobsRequest, r#type: objects.get("order"), timeout: 600_000, tenant_ids: ["north".to_owned()]);
            objects.get("jobKey");
            let first = tokio::time::timeout(patience, jobs.message()).await;
            first.unwrap_or(Ok(None))?.map(|job| format!("{job:?}"))
        }
        "AssignProcessInstanceBusinessId" => call!(assign_process_instance_business_id, AssignProcessInstanceBusinessIdRequest, process_instance_key: key("smallKey"), business_id: user),
        "BroadcastSignal" => call!(broadcast_signal, BroadcastSignalRequest, signal_name: objects.get("correlationKey"), tenant_id: "north"),
        "CancelProcessInstance" => call!(cancel_process_instance, CancelProcessInstanceRequest, process_instance_key: key("smallKey")),
        "CompleteJob" => call!(complete_job, CompleteJobRequest, job_key: key("jobKey")),
        "CreateProcessInstance" => call!(create_process_instance, CreateProcessInstanceRequest, bpmn_process_id: "instant", version: -1, tenant_id: "north"),
        "CreateProcessInstanceWithResult" => call!(create_process_instance_with_result, CreateProcessInstanceWithResultRequest, request: new!(CreateProcessInstanceRequest, bpmn_process_id: "instant", version: -1, tenant_id: "north")),
        "DeleteResource" => call!(delete_resource, DeleteResourceRequest, resource_key: key("otherDefinitionKey")),
        "DeployProcess" => call!(deploy_process, DeployProcessRequest, processes: [new!(ProcessRequestObject, name: "a.bpmn", definition: small_process("a"))]),
        "DeployResource" => call!(deploy_resource, DeployResourceRequest, resources: [new!(Resource, name: "a.bpmn", content: small_process("a"))], tenant_id: "north"),
        "EvaluateConditional" => call!(evaluate_conditional, EvaluateConditionalRequest, variables: r#"{"hot": true}"#, tenant_id: "north"),
        "EvaluateDecision" => call!(evaluate_decision, EvaluateDecisionRequest, decision_id: "price", tenant_id: "north"),
        "FailJob" => call!(fail_job, FailJobRequest, job_key: key("jobKey")),
        "MigrateProcessInstance" => {
            let mapping = new!(MappingInstruction, source_element_id: "work", target_element_id: "work");
            let plan = new!(MigrationPlan, target_process_definition_key: key("otherDefinitionKey"), mapping_instructions: [mapping]);
            call!(migrate_process_instance, MigrateProcessInstanceRequest, process_instance_key: key("smallKey"), migration_plan: plan)
        }
        "ModifyProcessInstance" => call!(modify_process_instance, ModifyProcessInstanceRequest, process_instance_key: key("smallKey"), activate_instructions: [new!(ActivateInstruction, element_id: "work")]),
        "PublishMessage" => call!(publish_message, PublishMessageRequest, name: "other", tenant_id: "north"),
        "ResolveIncident" => call!(resolve_incident, ResolveIncidentRequest, incident_key: key("incidentKey")),
        "SetVariables" => call!(set_variables, SetVariablesRequest, element_instance_key: key("smallKey"), variables: r#"{"a": 1}"#),
        "ThrowError" => call!(throw_error, ThrowErrorRequest, job_key: key("jobKey"), error_code: "late"),
        "Topology" => call!(topology, TopologyRequest),
        "UpdateJobPriority" => call!(update_job_priority, UpdateJobPriorityRequest, job_key: key("jobKey"), priority: 5),
        "UpdateJobRetries" => call!(update_job_retries, UpdateJobRetriesRequest, job_key: key("jobKey"), retries: 5),
        "UpdateJobTimeout" => call!(update_job_timeout, UpdateJobTimeoutRequest, job_key: key("jobKey"), timeout: 600_000, job_lease_token: objects.get("lease")),
        _ => panic!("no request for {method}"),
    })
}
