//! Calls about process instances.

use std::time::Duration;

use prost::Message as _;
use skep_protocol::trace::TraceContext;
use skep_protocol::values::{
    ActivateInstruction, MappingInstruction, MoveInstruction, ProcessInstanceCreation,
    ProcessInstanceMigration, ProcessInstanceModification, TerminateInstruction,
    VariableInstruction,
};
use tonic::{Request, Status};

use super::{deadline, enter_tenant, reference, terms};
use crate::access::Caller;
use crate::commands::{Gateway, Terms, instances};
use crate::documents;
use crate::failure::Failure;
use crate::proto::process_instance_creation_runtime_instruction::Instruction;
use crate::proto::{
    AssignProcessInstanceBusinessIdRequest, AssignProcessInstanceBusinessIdResponse,
    CancelProcessInstanceRequest, CancelProcessInstanceResponse, CreateProcessInstanceRequest,
    CreateProcessInstanceResponse, CreateProcessInstanceWithResultRequest,
    CreateProcessInstanceWithResultResponse, MigrateProcessInstanceRequest,
    MigrateProcessInstanceResponse, ModifyProcessInstanceRequest, ModifyProcessInstanceResponse,
    modify_process_instance_request,
};
use crate::trace_context;

pub async fn create(
    gateway: &Gateway,
    caller: &Caller,
    request: Request<CreateProcessInstanceRequest>,
) -> Result<CreateProcessInstanceResponse, Status> {
    let terms = terms(
        gateway,
        caller,
        &request,
        request.get_ref().operation_reference,
    );
    let trace_parent = trace_context::read(request.metadata().as_ref());
    let request = request.into_inner();
    let tenant = enter_tenant(gateway, caller, "CreateProcessInstance", &request.tenant_id)?;
    let terms = terms.in_tenant(tenant.clone());
    let creation = creation(request, Vec::new(), trace_parent)?;
    let created = instances::create(gateway, creation, terms).await?;
    Ok(CreateProcessInstanceResponse {
        process_definition_key: created.process_definition_key,
        bpmn_process_id: created.bpmn_process_id,
        version: created.version,
        process_instance_key: created.process_instance_key,
        tenant_id: tenant.id().to_owned(),
        tags: created.tags,
        business_id: Some(created.business_id).filter(|id| !id.is_empty()),
    })
}

pub async fn create_with_result(
    gateway: &Gateway,
    caller: &Caller,
    request: Request<CreateProcessInstanceWithResultRequest>,
) -> Result<CreateProcessInstanceWithResultResponse, Status> {
    let timeout = match u64::try_from(request.get_ref().request_timeout) {
        Ok(milliseconds @ 1..) => Duration::from_millis(milliseconds),
        _ => gateway.config.request_timeout,
    };
    let deadline = deadline::deadline(request.metadata(), timeout);
    let trace_parent = trace_context::read(request.metadata().as_ref());
    let CreateProcessInstanceWithResultRequest {
        request,
        fetch_variables,
        ..
    } = request.into_inner();
    let request = request.unwrap_or_default();
    let tenant = enter_tenant(
        gateway,
        caller,
        "CreateProcessInstanceWithResult",
        &request.tenant_id,
    )?;
    let terms = Terms {
        reference: reference(request.operation_reference),
        tenant: tenant.clone(),
        ..Terms::of(caller, deadline)
    };
    let creation = creation(request, fetch_variables, trace_parent)?;
    let result = instances::create_with_result(gateway, caller, creation, terms).await?;
    let response = CreateProcessInstanceWithResultResponse {
        process_definition_key: result.process_definition_key,
        bpmn_process_id: result.bpmn_process_id,
        version: result.version,
        process_instance_key: result.process_instance_key,
        variables: documents::or_empty_object(result.variables),
        tenant_id: tenant.id().to_owned(),
        tags: result.tags,
        business_id: Some(result.business_id).filter(|id| !id.is_empty()),
    };
    let (bytes, bytes_max) = (response.encoded_len(), gateway.config.max_message_size);
    instances::check_size(response.process_instance_key, bytes, bytes_max)?;
    Ok(response)
}

fn creation(
    request: CreateProcessInstanceRequest,
    fetch_variables: Vec<String>,
    trace_parent: Option<Box<TraceContext>>,
) -> Result<ProcessInstanceCreation, Failure> {
    let ends = request.runtime_instructions.into_iter();
    let ends = ends.map(|instruction| match instruction.instruction {
        Some(Instruction::Terminate(terminate)) => Ok(terminate.after_element_id),
        None => {
            let text = "Expected each runtime instruction to say after which element the instance ends, but one is empty or unknown";
            Err(Failure::Invalid(text.to_owned()))
        }
    });
    let start_instructions = request.start_instructions.into_iter();
    Ok(ProcessInstanceCreation {
        bpmn_process_id: request.bpmn_process_id,
        version: request.version,
        process_definition_key: request.process_definition_key,
        variables: request.variables,
        start_instructions: start_instructions
            .map(|instruction| instruction.element_id)
            .collect(),
        fetch_variables,
        tags: request.tags,
        business_id: request.business_id.unwrap_or_default(),
        terminate_after: ends.collect::<Result<_, _>>()?,
        trace_parent,
        ..ProcessInstanceCreation::default()
    })
}

pub async fn assign_business_id(
    gateway: &Gateway,
    caller: &Caller,
    request: Request<AssignProcessInstanceBusinessIdRequest>,
) -> Result<AssignProcessInstanceBusinessIdResponse, Status> {
    let terms = terms(
        gateway,
        caller,
        &request,
        request.get_ref().operation_reference,
    );
    let request = request.into_inner();
    let (key, id) = (request.process_instance_key, request.business_id);
    instances::assign_business_id(gateway, key, id, terms).await?;
    Ok(AssignProcessInstanceBusinessIdResponse {})
}

pub async fn cancel(
    gateway: &Gateway,
    caller: &Caller,
    request: Request<CancelProcessInstanceRequest>,
) -> Result<CancelProcessInstanceResponse, Status> {
    let terms = terms(
        gateway,
        caller,
        &request,
        request.get_ref().operation_reference,
    );
    instances::cancel(gateway, request.get_ref().process_instance_key, terms).await?;
    Ok(CancelProcessInstanceResponse {})
}

pub async fn modify(
    gateway: &Gateway,
    caller: &Caller,
    request: Request<ModifyProcessInstanceRequest>,
) -> Result<ModifyProcessInstanceResponse, Status> {
    let terms = terms(
        gateway,
        caller,
        &request,
        request.get_ref().operation_reference,
    );
    let request = request.into_inner();
    let mut modification = ProcessInstanceModification {
        process_instance_key: request.process_instance_key,
        ..Default::default()
    };
    for one in request.activate_instructions {
        modification
            .activate_instructions
            .push(ActivateInstruction {
                element_id: one.element_id,
                ancestor_scope_key: one.ancestor_element_instance_key,
                variable_instructions: scoped(one.variable_instructions),
                ancestor_scope_keys: Vec::new(),
            });
    }
    for one in request.terminate_instructions {
        match (one.element_instance_key, one.element_id) {
            (element_instance_key, id) if id.is_empty() => modification
                .terminate_instructions
                .push(TerminateInstruction {
                    element_instance_key,
                }),
            (key, id) if key <= 0 => modification.terminate_element_ids.push(id),
            (key, id) => {
                let text = format!(
                    "Expected each terminate instruction to have an element instance key or an element id, but one has both: '{key}' and '{id}'"
                );
                return Err(Failure::Invalid(text).into());
            }
        }
    }
    let moves = request.move_instructions.into_iter();
    modification
        .move_instructions
        .extend(moves.map(|one| MoveInstruction {
            source_element_instance_key: one.source_element_instance_key,
            source_element_id: one.source_element_id,
            target_element_id: one.target_element_id,
            variable_instructions: scoped(one.variable_instructions),
            ancestor_scope_key: one.ancestor_element_instance_key,
            infer_ancestor_scope_from_source_hierarchy:
                one.infer_ancestor_scope_from_source_hierarchy,
            use_source_parent_key_as_ancestor_scope_key:
                one.use_source_parent_key_as_ancestor_scope_key,
        }));
    instances::modify(gateway, modification, terms).await?;
    Ok(ModifyProcessInstanceResponse {})
}

fn scoped(
    variables: Vec<modify_process_instance_request::VariableInstruction>,
) -> Vec<VariableInstruction> {
    let variables = variables.into_iter().map(|one| VariableInstruction {
        element_id: one.scope_id,
        variables: one.variables,
    });
    variables.collect()
}

pub async fn migrate(
    gateway: &Gateway,
    caller: &Caller,
    request: Request<MigrateProcessInstanceRequest>,
) -> Result<MigrateProcessInstanceResponse, Status> {
    let terms = terms(
        gateway,
        caller,
        &request,
        request.get_ref().operation_reference,
    );
    let request = request.into_inner();
    let plan = request.migration_plan.unwrap_or_default();
    let mapping = plan.mapping_instructions.into_iter();
    let migration = ProcessInstanceMigration {
        process_instance_key: request.process_instance_key,
        target_process_definition_key: plan.target_process_definition_key,
        mapping_instructions: mapping
            .map(|instruction| MappingInstruction {
                source_element_id: instruction.source_element_id,
                target_element_id: instruction.target_element_id,
            })
            .collect(),
        renews: false,
    };
    instances::migrate(gateway, migration, terms).await?;
    Ok(MigrateProcessInstanceResponse {})
}
