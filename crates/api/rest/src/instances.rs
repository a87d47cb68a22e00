//! Requests about process instances.

use skep_gateway::commands::instances;
use skep_gateway::trace_context;
use skep_protocol::ProcessInstanceIntent;
use skep_protocol::values::{
    MappingInstruction, ProcessInstanceCreation, ProcessInstanceMigration,
};

use super::asked::{Asked, Json};
use super::dry_runs::{Done, execute};
use super::problem::Problem;
use super::shape::{Document, Key, answers, requests};

requests! {
    /// Which process to start, and how. Either a key or an id is needed.
    NewInstance {
        process_definition_key: Option<Key>,
        /// The process's id in its model.
        process_definition_id: Option<String>,
        /// Its version; the latest by default. Only an id has versions.
        process_definition_version: Option<i32>,
        /// Its version tag instead: the latest version that has it is started.
        process_definition_version_tag: Option<String>,
        variables: Document,
        tenant_id: Option<String>,
        /// A number above 0 that all resulting records carry.
        operation_reference: Option<i64>,
        /// Where to start instead of the start event.
        start_instructions: Vec<StartInstruction>,
        /// After which elements the instance ends.
        runtime_instructions: Vec<RuntimeInstruction>,
        /// Whether to answer only when the instance has completed, with its variables.
        await_completion: bool,
        /// The variables that are wanted then; all by default.
        fetch_variables: Vec<String>,
        /// How long to wait for the answer, in milliseconds; 0 means the gateway's time limit.
        request_timeout: i64,
        /// At most ten, to find the instance by.
        tags: Vec<String>,
        /// What the instance is called elsewhere.
        business_id: Option<String>,
    }
    /// What happens while an instance runs.
    RuntimeInstruction {
        /// `TERMINATE_PROCESS_INSTANCE`.
        r#type: Option<String>,
        after_element_id: String,
    }
    /// An element at which an instance starts.
    StartInstruction { element_id: String }
    /// Only the client's reference to the operation.
    Reference {
        /// A number above 0 that all resulting records carry.
        operation_reference: Option<i64>,
    }
    /// What a running instance is called elsewhere.
    BusinessIdAssignment { business_id: String }
    /// Where an instance goes on.
    Migration {
        target_process_definition_key: Key,
        mapping_instructions: Vec<Mapping>,
        /// Whether jobs and timers that the target defines differently are replaced.
        renew: bool,
        operation_reference: Option<i64>,
    }
    /// An element and its counterpart in the other process.
    Mapping { source_element_id: String, target_element_id: String }
}

answers! {
    /// An instance that was started.
    CreatedInstance {
        process_definition_id: String,
        process_definition_version: i32,
        process_definition_key: Key,
        process_instance_key: Key,
        tenant_id: String,
        /// Those of the completed instance, if it was waited for.
        variables: Document,
        tags: Vec<String>,
        business_id: Option<String>,
    }
}

/// The only kind of runtime instruction.
const TERMINATE: &str = "TERMINATE_PROCESS_INSTANCE";

fn present(text: String) -> Option<String> {
    Some(text).filter(|text| !text.is_empty())
}

/// Starts an instance, and waits for its end if that is asked for.
pub async fn create(asked: Asked, new: NewInstance) -> Result<Json<CreatedInstance>, Problem> {
    let tenant = asked.enter_tenant(new.tenant_id.as_deref())?;
    let terms = asked.referred_within(new.operation_reference, new.request_timeout)?;
    let terms = terms.in_tenant(tenant.clone());
    let (awaited, gateway) = (new.await_completion, &asked.gateway);
    let mut creation = creation(new)?;
    creation.trace_parent = trace_context::read(&asked.headers);
    if !awaited {
        let created = instances::create(gateway, creation, terms).await?;
        return Ok(Json(CreatedInstance {
            process_definition_id: created.bpmn_process_id,
            process_definition_version: created.version,
            process_definition_key: Key(created.process_definition_key),
            process_instance_key: Key(created.process_instance_key),
            tenant_id: tenant.id().to_owned(),
            variables: Document::of(String::new()),
            tags: created.tags,
            business_id: present(created.business_id),
        }));
    }
    let result = instances::create_with_result(gateway, &asked.caller, creation, terms).await?;
    let (bytes, bytes_max) = (result.variables.len(), gateway.config.max_message_size);
    instances::check_size(result.process_instance_key, bytes, bytes_max)?;
    Ok(Json(CreatedInstance {
        process_definition_id: result.bpmn_process_id,
        process_definition_version: result.version,
        process_definition_key: Key(result.process_definition_key),
        process_instance_key: Key(result.process_instance_key),
        tenant_id: tenant.id().to_owned(),
        variables: Document::of(result.variables),
        tags: result.tags,
        business_id: present(result.business_id),
    }))
}

fn creation(new: NewInstance) -> Result<ProcessInstanceCreation, Problem> {
    let id = new.process_definition_id.filter(|id| !id.is_empty());
    let tag = new.process_definition_version_tag.unwrap_or_default();
    let has_version = new.process_definition_version.is_some_and(|it| it >= 0);
    if !tag.is_empty() && (new.process_definition_key.is_some() || has_version) {
        let detail = "Only one of [processDefinitionKey, processDefinitionVersion, processDefinitionVersionTag] is allowed.";
        return Err(Problem::invalid_argument(detail));
    }
    let (id, version, key) = match (id, new.process_definition_key) {
        (Some(id), None) => (id, new.process_definition_version.unwrap_or(-1), -1),
        // Clients send a version along with a key, which has only one.
        (None, Some(Key(key))) => (String::new(), -1, key),
        (Some(_), Some(_)) => {
            let detail = "Only one of [processDefinitionId, processDefinitionKey] is allowed.";
            return Err(Problem::invalid_argument(detail));
        }
        (None, None) => {
            let detail = "At least one of [processDefinitionId, processDefinitionKey] is required.";
            return Err(Problem::invalid_argument(detail));
        }
    };
    if new.business_id.as_deref() == Some("") {
        let detail = "The value for businessId is '' but must have 1 to 256 characters.";
        return Err(Problem::invalid_argument(detail));
    }
    let starts = new.start_instructions.into_iter();
    let ends = new.runtime_instructions.into_iter().map(|instruction| {
        let kind = instruction.r#type.unwrap_or_else(|| TERMINATE.to_owned());
        match kind.eq_ignore_ascii_case(TERMINATE) {
            true => Ok(instruction.after_element_id),
            false => Err(Problem::invalid_argument(format!(
                "The type of a runtime instruction is '{kind}' but must be '{TERMINATE}'."
            ))),
        }
    });
    Ok(ProcessInstanceCreation {
        bpmn_process_id: id,
        version,
        version_tag: tag,
        process_definition_key: key,
        variables: new.variables.text(),
        start_instructions: starts.map(|start| start.element_id).collect(),
        fetch_variables: new.fetch_variables,
        tags: new.tags,
        business_id: new.business_id.unwrap_or_default(),
        terminate_after: ends.collect::<Result<_, _>>()?,
        ..ProcessInstanceCreation::default()
    })
}

/// Gives a business id to a running instance that has none.
pub async fn assign_business_id(asked: Asked, sent: BusinessIdAssignment) -> Result<(), Problem> {
    let (key, terms) = (asked.key()?, asked.terms());
    if sent.business_id.is_empty() {
        return Err(Problem::invalid_argument("No businessId provided."));
    }
    Ok(instances::assign_business_id(&asked.gateway, key, sent.business_id, terms).await?)
}

/// Cancels an instance.
pub async fn cancel(asked: Asked, sent: Reference) -> Result<Done, Problem> {
    let terms = asked.referred(sent.operation_reference)?;
    execute(&asked, instances::cancellation(asked.key()?), terms).await
}

/// Suspends an instance.
pub async fn suspend(asked: Asked, sent: Reference) -> Result<Done, Problem> {
    stop_or_go_on(asked, sent, ProcessInstanceIntent::Suspend).await
}

/// Lets a suspended instance go on.
pub async fn resume(asked: Asked, sent: Reference) -> Result<Done, Problem> {
    stop_or_go_on(asked, sent, ProcessInstanceIntent::Resume).await
}

async fn stop_or_go_on(
    asked: Asked,
    sent: Reference,
    intent: ProcessInstanceIntent,
) -> Result<Done, Problem> {
    let terms = asked.referred(sent.operation_reference)?;
    execute(&asked, instances::command_to(asked.key()?, intent), terms).await
}

/// Moves an instance to another version or process.
pub async fn migrate(asked: Asked, sent: Migration) -> Result<Done, Problem> {
    let terms = asked.referred(sent.operation_reference)?;
    if sent.target_process_definition_key == Key::default() {
        return Err(Problem::invalid_argument(
            "No targetProcessDefinitionKey provided.",
        ));
    }
    let mapping = sent.mapping_instructions.into_iter();
    let migration = ProcessInstanceMigration {
        process_instance_key: asked.key()?,
        target_process_definition_key: sent.target_process_definition_key.0,
        mapping_instructions: mapping
            .map(|mapping| MappingInstruction {
                source_element_id: mapping.source_element_id,
                target_element_id: mapping.target_element_id,
            })
            .collect(),
        renews: sent.renew,
    };
    execute(&asked, instances::migration_of(migration), terms).await
}
