//! Calls about deployed resources.

use skep_protocol::Tenant;
use skep_protocol::values::{self, DeploymentResource};
use tonic::metadata::MetadataValue;
use tonic::{Request, Response, Status};

use super::{enter_tenant, terms};
use crate::access::Caller;
use crate::commands::{Gateway, check_name, resources};
use crate::failure::Failure;
use crate::limits::WARNINGS_BYTES_MAX;
use crate::proto::batch_operation_created_result::BatchOperationTypeEnum;
use crate::proto::{
    BatchOperationCreatedResult, DecisionMetadata, DecisionRequirementsMetadata,
    DeleteResourceRequest, DeleteResourceResponse, DeployProcessRequest, DeployProcessResponse,
    DeployResourceRequest, DeployResourceResponse, Deployment, FormMetadata, ProcessMetadata,
    deployment,
};

pub async fn deploy(
    gateway: &Gateway,
    caller: &Caller,
    request: Request<DeployResourceRequest>,
) -> Result<(DeployResourceResponse, Vec<String>), Status> {
    let terms = terms(gateway, caller, &request, None);
    let request = request.into_inner();
    let tenant = enter_tenant(gateway, caller, "DeployResource", &request.tenant_id)?;
    let terms = terms.in_tenant(tenant.clone());
    for resource in &request.resources {
        check_name("name of a resource", &resource.name)?;
        check_type(&resource.name)?;
    }
    let deployed = request
        .resources
        .into_iter()
        .map(|resource| DeploymentResource {
            resource_name: resource.name,
            resource: resource.content,
        })
        .collect();
    let (key, mut created) = resources::deploy(gateway, deployed, terms).await?;
    let warnings = std::mem::take(&mut created.warnings);
    let response = DeployResourceResponse {
        key: key.0,
        deployments: deployments(created, &tenant),
        tenant_id: tenant.id().to_owned(),
    };
    Ok((response, warnings))
}

/// Moves the warnings of a deployment to the metadata, since Zeebe's message has no field for them.
pub fn with_warnings<T>(_: &Gateway, response: Response<(T, Vec<String>)>) -> Response<T> {
    let (message, warnings) = response.into_inner();
    let mut response = Response::new(message);
    let mut bytes = 0;
    for warning in &warnings {
        bytes += warning.len();
        let text = match bytes <= WARNINGS_BYTES_MAX {
            true => warning,
            false => "The gateway's log has further warnings about this deployment",
        };
        let value = MetadataValue::from_bytes(text.as_bytes());
        response
            .metadata_mut()
            .append_bin("skep-warning-bin", value);
        if bytes > WARNINGS_BYTES_MAX {
            break;
        }
    }
    response
}

/// Refuses files that the engine only keeps: the answer could not tell their keys. The REST API
/// deploys them.
fn check_type(name: &str) -> Result<(), Failure> {
    const KNOWN: [&str; 5] = ["bpmn", "xml", "dmn", "form", "rpa"];
    let (_, extension) = name.rsplit_once('.').unwrap_or_default();
    if KNOWN
        .iter()
        .any(|known| known.eq_ignore_ascii_case(extension))
    {
        return Ok(());
    }
    Err(Failure::Invalid(format!(
        "Expected to deploy new resources, but '{name}' has an unknown resource type: its name must end with .bpmn, .dmn, \
         .form or .rpa. The REST API deploys other files"
    )))
}

/// The deployed resources: processes, then decisions, then decision requirements graphs, then
/// forms.
fn deployments(created: values::Deployment, tenant: &Tenant) -> Vec<Deployment> {
    let processes = created.processes.into_iter().map(|it| metadata(it, tenant));
    let decisions = created.decisions.into_iter().map(|it| decision(it, tenant));
    let graphs = created
        .decision_requirements
        .into_iter()
        .map(|it| requirements(it, tenant));
    let forms = created.forms.into_iter().map(|it| form(it, tenant));
    processes
        .map(deployment::Metadata::Process)
        .chain(decisions.map(deployment::Metadata::Decision))
        .chain(graphs.map(deployment::Metadata::DecisionRequirements))
        .chain(forms.map(deployment::Metadata::Form))
        .map(|metadata| Deployment {
            metadata: Some(metadata),
        })
        .collect()
}

pub async fn deploy_processes(
    gateway: &Gateway,
    caller: &Caller,
    request: Request<DeployProcessRequest>,
) -> Result<DeployProcessResponse, Status> {
    let terms = terms(gateway, caller, &request, None);
    // The request has no field for a tenant.
    let tenant = enter_tenant(gateway, caller, "DeployProcess", Tenant::DEFAULT_ID)?;
    let terms = terms.in_tenant(tenant.clone());
    let deployed = request
        .into_inner()
        .processes
        .into_iter()
        .map(|process| DeploymentResource {
            resource_name: process.name,
            resource: process.definition,
        })
        .collect();
    let (key, created) = resources::deploy(gateway, deployed, terms).await?;
    Ok(DeployProcessResponse {
        key: key.0,
        processes: created
            .processes
            .into_iter()
            .map(|it| metadata(it, &tenant))
            .collect(),
    })
}

pub async fn delete(
    gateway: &Gateway,
    caller: &Caller,
    request: Request<DeleteResourceRequest>,
) -> Result<DeleteResourceResponse, Status> {
    let terms = terms(
        gateway,
        caller,
        &request,
        request.get_ref().operation_reference,
    );
    let request = request.get_ref();
    let and_history = request.delete_history.unwrap_or_default();
    let batch = resources::delete(gateway, request.resource_key, and_history, terms).await?;
    Ok(DeleteResourceResponse {
        resource_key: request.resource_key.to_string(),
        batch_operation: batch.map(|(key, kind)| BatchOperationCreatedResult {
            batch_operation_key: key.to_string(),
            batch_operation_type: BatchOperationTypeEnum::from_str_name(kind.name())
                .unwrap_or_default()
                .into(),
        }),
    })
}

fn metadata(process: values::ProcessMetadata, tenant: &Tenant) -> ProcessMetadata {
    ProcessMetadata {
        bpmn_process_id: process.bpmn_process_id,
        version: process.version,
        process_definition_key: process.process_definition_key,
        resource_name: process.resource_name,
        tenant_id: tenant.id().to_owned(),
    }
}

fn decision(decision: values::DecisionMetadata, tenant: &Tenant) -> DecisionMetadata {
    DecisionMetadata {
        dmn_decision_id: decision.decision_id,
        dmn_decision_name: decision.decision_name,
        version: decision.version,
        decision_key: decision.decision_key,
        dmn_decision_requirements_id: decision.decision_requirements_id,
        decision_requirements_key: decision.decision_requirements_key,
        tenant_id: tenant.id().to_owned(),
    }
}

fn requirements(
    graph: values::DecisionRequirementsMetadata,
    tenant: &Tenant,
) -> DecisionRequirementsMetadata {
    DecisionRequirementsMetadata {
        dmn_decision_requirements_id: graph.decision_requirements_id,
        dmn_decision_requirements_name: graph.decision_requirements_name,
        version: graph.version,
        decision_requirements_key: graph.decision_requirements_key,
        resource_name: graph.resource_name,
        tenant_id: tenant.id().to_owned(),
    }
}

fn form(form: values::FormMetadata, tenant: &Tenant) -> FormMetadata {
    FormMetadata {
        form_id: form.form_id,
        version: form.version,
        form_key: form.form_key,
        resource_name: form.resource_name,
        tenant_id: tenant.id().to_owned(),
    }
}
