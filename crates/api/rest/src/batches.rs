//! Batch operations: one command for everything that a filter finds. And the deletion of history.

mod body;
mod checks;
mod scope;

use serde_json::{Value, json};
use skep_dispatch::dependents::{Portions, Unknown, dependents};
use skep_gateway::commands::{Terms, batches};
use skep_protocol::values::{
    BatchOperationCreation, BatchOperationType, Dependents, HistoryDeletion, MappingInstruction,
};
use skep_protocol::{BatchOperationLifecycleManagementIntent, PartitionId, Tenant};
use skep_query::{Condition, Entity, Search, SearchRequest};

use crate::asked::Asked;
use crate::dry_runs::{DRY_RUN, is_wanted};
use crate::instances::{Mapping, Reference};
use crate::jobs::{JobChanges, changed};
use crate::problem::Problem;
use crate::search::{counted, other_answer};
use crate::shape::{Document, Key, answers, requests};

pub use self::body::{Filtered, StrayTenant};
use crate::batch_dry_runs::{self, Begun};

/// A longer filter is not kept for display: the engine reads the operation again for each item.
const STORED_FILTER_BYTES_MAX: usize = 16 << 10;

requests! {
    /// Which items to change.
    Batch {
        /// As in the search for these items. An empty one is refused.
        filter: Document,
        operation_reference: Option<i64>,
    }
    /// Which process instances to migrate, and where to.
    BatchMigration {
        /// As in the search for process instances. An empty one is refused.
        filter: Document,
        migration_plan: Option<MigrationPlan>,
        operation_reference: Option<i64>,
    }
    /// Where instances go on.
    MigrationPlan {
        target_process_definition_key: Key,
        mapping_instructions: Vec<Mapping>,
        /// Whether jobs and timers that the target defines differently are replaced.
        renew: bool,
    }
    /// Which process instances to modify, and how.
    BatchModification {
        /// As in the search for process instances. An empty one is refused.
        filter: Document,
        /// From where tokens are moved to where.
        move_instructions: Vec<Mapping>,
        operation_reference: Option<i64>,
    }
    /// Which jobs to change, and how.
    BatchJobUpdate {
        /// As in the search for jobs. An empty one is refused.
        filter: Document,
        changeset: Option<JobChanges>,
        operation_reference: Option<i64>,
    }
}

answers! {
    /// A batch operation that has begun.
    CreatedBatch { batch_operation_key: Key, batch_operation_type: &'static str }
}

type Created = Result<Begun, Problem>;

/// Creates a batch operation for what the filter finds.
pub async fn create(
    asked: &Asked,
    items: (Entity, &Document, StrayTenant),
    reference: Option<i64>,
    kind: BatchOperationType,
    rest: BatchOperationCreation,
) -> Created {
    let terms = asked.referred(reference)?;
    let (condition, creation) = prepare(asked, items, kind, rest).await?;
    if is_wanted(&asked.query, &[DRY_RUN])? {
        let rest = BatchOperationCreation {
            entity_filter: String::new(),
            ..creation
        };
        let preview = batch_dry_runs::preview(asked, condition, kind, rest, terms).await?;
        return Ok(Begun::Tried(preview));
    }
    begin(asked, creation, terms).await.map(Begun::Created)
}

/// Checks a batch operation, and limits it to the caller's rights. Returns it with its filter.
pub async fn prepare(
    asked: &Asked,
    (entity, filter, stray): (Entity, &Document, StrayTenant),
    kind: BatchOperationType,
    mut rest: BatchOperationCreation,
) -> Result<(Condition, BatchOperationCreation), Problem> {
    let mut search = SearchRequest::for_batch(entity, &filter.text())?.search()?;
    rest.set_batch_operation_type(kind);
    if let Some(rights) = asked.caller.rights() {
        let names_tenant = search.condition.names("tenantId");
        search.condition = scope::restrict(&rights, entity, search.condition, &mut rest)?;
        if !names_tenant && !rest.tenant_ids.is_empty() {
            stray.refuse()?;
        }
    }
    checks::check(asked, &search.condition, &rest).await?;
    rest.entity_filter = stored_filter(&search, filter);
    Ok((search.condition, rest))
}

/// Creates a batch operation that was prepared.
pub async fn begin(
    asked: &Asked,
    rest: BatchOperationCreation,
    terms: Terms,
) -> Result<CreatedBatch, Problem> {
    let kind = rest.batch_operation_type();
    let actor = asked.actor();
    let (actor_type, actor_id) = actor.map_or_else(Default::default, |actor| {
        (actor.kind.name().to_owned(), actor.id.clone())
    });
    let creation = BatchOperationCreation {
        actor_type,
        actor_id,
        ..rest
    };
    let key = batches::create(&asked.gateway, creation, terms).await?;
    Ok(CreatedBatch {
        batch_operation_key: Key(key.0),
        batch_operation_type: kind.name(),
    })
}

/// The search, with the filter as the client wrote it, which the index shows.
fn stored_filter(search: &Search, filter: &Document) -> String {
    let (mut stored, text) = (json!(search), filter.text());
    let mut filter: Value = serde_json::from_str(&text).unwrap_or_default();
    for field in ["processInstanceKey", "timerKey"] {
        if text.len() > STORED_FILTER_BYTES_MAX
            && let Some(Value::Object(operators)) = filter.get_mut(field)
            && let Some(Value::Array(keys)) = operators.remove("$in")
        {
            operators.insert("$count".to_owned(), keys.len().into());
        }
    }
    if filter.to_string().len() <= STORED_FILTER_BYTES_MAX {
        stored["filter"] = filter;
    }
    stored.to_string()
}

fn mapping(instructions: Vec<Mapping>) -> Vec<MappingInstruction> {
    let instructions = instructions.into_iter();
    instructions
        .map(|one| MappingInstruction {
            source_element_id: one.source_element_id,
            target_element_id: one.target_element_id,
        })
        .collect()
}

/// A handler for a kind of batch operation that needs nothing but the filter.
macro_rules! plain {
    ($( $(#[$doc:meta])+ $name:ident: $entity:ident $kind:ident; )+) => { $(
        $(#[$doc])+
        pub async fn $name(asked: Asked, Filtered(sent, stray): Filtered<Batch>) -> Created {
            let items = (Entity::$entity, &sent.filter, stray);
            let rest = BatchOperationCreation::default();
            create(&asked, items, sent.operation_reference, BatchOperationType::$kind, rest).await
        }
    )+ };
}

plain! {
    /// Cancels process instances.
    cancel: ProcessInstance CancelProcessInstance;
    /// Suspends process instances.
    suspend: ProcessInstance SuspendProcessInstance;
    /// Lets suspended process instances go on.
    resume: ProcessInstance ResumeProcessInstance;
    /// Resolves the incidents of process instances.
    resolve_incidents: ProcessInstance ResolveIncident;
    /// Deletes what is known about ended process instances.
    delete_instances: ProcessInstance DeleteProcessInstance;
    /// Deletes what is known about decision instances.
    delete_decisions: DecisionInstance DeleteDecisionInstance;
}

/// Migrates process instances.
pub async fn migrate(asked: Asked, Filtered(sent, stray): Filtered<BatchMigration>) -> Created {
    let plan = sent.migration_plan.unwrap_or_default();
    if plan.target_process_definition_key == Key::default() {
        return Err(Problem::invalid_argument(
            "No targetProcessDefinitionKey provided.",
        ));
    }
    let rest = BatchOperationCreation {
        target_process_definition_key: plan.target_process_definition_key.0,
        mapping_instructions: mapping(plan.mapping_instructions),
        renews: plan.renew,
        ..Default::default()
    };
    let items = (Entity::ProcessInstance, &sent.filter, stray);
    let kind = BatchOperationType::MigrateProcessInstance;
    create(&asked, items, sent.operation_reference, kind, rest).await
}

/// Moves tokens of process instances.
pub async fn modify(asked: Asked, Filtered(sent, stray): Filtered<BatchModification>) -> Created {
    if sent.move_instructions.is_empty() {
        return Err(Problem::invalid_argument("No moveInstructions provided."));
    }
    let rest = BatchOperationCreation {
        move_instructions: mapping(sent.move_instructions),
        ..Default::default()
    };
    let items = (Entity::ProcessInstance, &sent.filter, stray);
    let kind = BatchOperationType::ModifyProcessInstance;
    create(&asked, items, sent.operation_reference, kind, rest).await
}

/// Changes jobs.
pub async fn update_jobs(asked: Asked, Filtered(sent, stray): Filtered<BatchJobUpdate>) -> Created {
    let rest = BatchOperationCreation {
        job_changes: Some(Box::new(changed(sent.changeset.unwrap_or_default())?)),
        ..Default::default()
    };
    let items = (Entity::Job, &sent.filter, stray);
    let kind = BatchOperationType::UpdateJob;
    create(&asked, items, sent.operation_reference, kind, rest).await
}

/// Resolves all incidents of one process instance and of those that it called.
pub async fn resolve_incidents_of(asked: Asked, sent: Reference) -> Created {
    let key = asked.key()?;
    let instance = asked
        .indexes()
        .known(Entity::ProcessInstance, key, &[])
        .await?;
    let (resource_type, permission) = BatchOperationType::ResolveIncident.item_permission();
    let process = instance.text("processDefinitionId").unwrap_or_default();
    asked.caller.require(resource_type, permission, process)?;
    let mut filter = json!({"processInstanceKey": key.to_string()});
    if asked.caller.checks().tenants {
        filter["tenantId"] = instance.text("tenantId").into();
    }
    let filter = Document::of(filter.to_string());
    let items = (Entity::ProcessInstance, &filter, StrayTenant::default());
    let (kind, rest) = (BatchOperationType::ResolveIncident, Default::default());
    create(&asked, items, sent.operation_reference, kind, rest).await
}

async fn manage(
    asked: Asked,
    intent: BatchOperationLifecycleManagementIntent,
) -> Result<(), Problem> {
    Ok(batches::manage(&asked.gateway, asked.key()?, intent, asked.terms()).await?)
}

/// Ends a batch operation. What it has done stays done.
pub async fn cancel_batch(asked: Asked, (): ()) -> Result<(), Problem> {
    manage(asked, BatchOperationLifecycleManagementIntent::Cancel).await
}

/// Stops a batch operation until it is resumed.
pub async fn suspend_batch(asked: Asked, (): ()) -> Result<(), Problem> {
    manage(asked, BatchOperationLifecycleManagementIntent::Suspend).await
}

/// Lets a batch operation go on.
pub async fn resume_batch(asked: Asked, (): ()) -> Result<(), Problem> {
    manage(asked, BatchOperationLifecycleManagementIntent::Resume).await
}

/// Deletes what is known about an ended process instance.
pub async fn delete_instance(asked: Asked, sent: Reference) -> Result<(), Problem> {
    delete(asked, sent, Entity::ProcessInstance).await
}

/// Deletes what is known about a decision instance.
pub async fn delete_decision(asked: Asked, sent: Reference) -> Result<(), Problem> {
    delete(asked, sent, Entity::DecisionInstance).await
}

async fn delete(asked: Asked, sent: Reference, entity: Entity) -> Result<(), Problem> {
    let (key, mut terms) = (asked.key()?, asked.referred(sent.operation_reference)?);
    let is_decision = entity == Entity::DecisionInstance;
    let (field, id, kind) = match is_decision {
        true => (
            "decisionEvaluationKey",
            "decisionDefinitionId",
            BatchOperationType::DeleteDecisionInstance,
        ),
        false => (
            "processInstanceKey",
            "processDefinitionId",
            BatchOperationType::DeleteProcessInstance,
        ),
    };
    // The engine does not know what has ended, so tenant and permission are checked here.
    let indexes = asked.indexes().of_tenants().with_all_history();
    let count = counted(
        entity,
        Condition::is(field, key),
        &["tenantId", id, "state"],
    );
    let partition = indexes.partition_of(entity, key)?;
    let groups = match partition {
        Some(partition) => indexes.count_on(partition, count).await?,
        None => Vec::new(),
    };
    if groups.is_empty() {
        return Err(Problem::not_found(format!(
            "Nothing is known with the {field} '{key}'"
        )));
    }
    let (resource_type, permission) = kind.item_permission();
    for group in &groups {
        let [tenant, id] = [0, 1].map(|place| group.values[place].text().unwrap_or_default());
        asked.caller.require(resource_type, permission, id)?;
        terms.tenant = Tenant::parse(tenant).unwrap_or_default();
    }
    terms.rights = None;
    let mut deletion = HistoryDeletion {
        resource_key: key,
        is_decision,
        ..HistoryDeletion::default()
    };
    if let Some(partition) = partition.filter(|_| !is_decision) {
        let is_running = groups
            .iter()
            .any(|it| matches!(it.values[2].text(), Some("ACTIVE" | "SUSPENDED")));
        let found = match is_running {
            true => Some(Dependents {
                is_running,
                ..Dependents::default()
            }),
            false => dependents_of(&asked, &terms, partition, key).await?,
        };
        deletion.dependents = found.map(Box::new);
    }
    Ok(batches::delete_history(&asked.gateway, deletion, terms).await?)
}

/// The dependents for an instance's command. If they do not fit, they are deleted here.
async fn dependents_of(
    asked: &Asked,
    terms: &Terms,
    partition: PartitionId,
    key: i64,
) -> Result<Option<Dependents>, Problem> {
    let indexes = &asked.indexes().of_tenants().with_all_history();
    let ask = |question| async move { indexes.ask(partition, &question).await };
    let problem = |unknown| match unknown {
        Unknown::Query(problem) => problem,
        Unknown::OtherAnswer | Unknown::TooMany => other_answer(),
    };
    match dependents(&[key], ask).await {
        Err(Unknown::TooMany) => {}
        found => return Ok(found.map_err(problem)?.remove(&key)),
    }
    let mut portions = Portions::of(key);
    while let Some(portion) = portions.next(&ask).await.map_err(problem)? {
        batches::delete_history(&asked.gateway, portion, terms.clone()).await?;
    }
    Ok(None)
}
