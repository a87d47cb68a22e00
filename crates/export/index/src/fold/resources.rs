//! Deployed definitions: processes, decisions, their requirements, forms, and other files.
//!
//! Rows of deleted ones stay: finished instances refer to them.

use skep_protocol::{
    DecisionIntent, DecisionRequirementsIntent, FormIntent, ProcessIntent, ResourceIntent, values,
};
use skep_query::{
    DecisionDefinitionColumn as DecisionColumn, DecisionRequirementsColumn as RequirementsColumn,
    Entity, FormColumn, ProcessDefinitionColumn as ProcessColumn, ResourceColumn, enums,
};

use super::choices::choice;
use super::definitions::Definition;
use super::model::Model;
use super::versions::{DECISIONS, FORMS, PROCESSES};
use super::{Fold, Result, agents};
use crate::Row;

const ACTIVE: i64 = choice(enums::PROCESS_DEFINITION_STATE, "ACTIVE");
const DRAINING: i64 = choice(enums::PROCESS_DEFINITION_STATE, "DRAINING");
const DELETED: i64 = choice(enums::PROCESS_DEFINITION_STATE, "DELETED");

/// Folds an event of a process definition.
pub(super) fn process(
    fold: &mut Fold,
    intent: ProcessIntent,
    value: &values::Process,
) -> Result<()> {
    let key = fold.key();
    let state = match intent {
        ProcessIntent::Created => return process_created(fold, value),
        // Its instances may go on until they end.
        ProcessIntent::Draining | ProcessIntent::Deleting => DRAINING,
        ProcessIntent::Deleted => DELETED,
        // What other partitions do with it.
        ProcessIntent::DeleteComplete
        | ProcessIntent::DeleteCompleted
        | ProcessIntent::FullyDeleted => return Ok(()),
    };
    if let Some(mut row) = fold.rows.get(Entity::ProcessDefinition, key)? {
        row.set(ProcessColumn::State, state);
    }
    if state == DELETED {
        agents::undefine(fold, key)?;
    }
    PROCESSES.deleted(fold.rows, key)
}

fn process_created(fold: &mut Fold, value: &values::Process) -> Result<()> {
    let key = fold.key();
    let resource = text_of(&value.resource);
    let id = &value.bpmn_process_id;
    let model = Model::read(&resource, id);
    let mut row = fold.rows.insert(Entity::ProcessDefinition, key);
    optional(&mut row, ProcessColumn::Name, model.name.as_deref());
    optional(
        &mut row,
        ProcessColumn::StartFormId,
        model.start_form.as_deref(),
    );
    let has_form = i64::from(model.start_form.is_some());
    optional(
        &mut row,
        ProcessColumn::VersionTag,
        Some(&value.version_tag),
    );
    row.set(ProcessColumn::HasStartForm, has_form)
        .set(ProcessColumn::State, ACTIVE)
        .set(ProcessColumn::Version, i64::from(value.version))
        .set_text(ProcessColumn::ResourceName, &value.resource_name)
        .set_text(ProcessColumn::DefinitionId, id)
        .set_text(ProcessColumn::TenantId, fold.exported.record.tenant.id())
        .set_text(ProcessColumn::Resource, &resource);
    let definition = Definition {
        id: id.clone(),
        version: i64::from(value.version),
        version_tag: value.version_tag.clone(),
        model,
    };
    fold.known
        .definitions
        .keep(key, definition, value.resource.len());
    agents::define(fold, key)?;
    PROCESSES.added(fold.rows, key, id, value.version)
}

/// Sets a text if there is one.
fn optional(row: &mut Row<'_>, column: impl Into<skep_query::Column>, text: Option<&str>) {
    if let Some(text) = text.filter(|text| !text.is_empty()) {
        row.set_text(column, text);
    }
}

/// The text of a resource. All new ones are UTF-8; earlier releases kept other encodings.
fn text_of(resource: &[u8]) -> std::borrow::Cow<'_, str> {
    skep_xml::text(resource).unwrap_or_else(|_| String::from_utf8_lossy(resource))
}

/// Folds an event of a decision.
pub(super) fn decision(
    fold: &mut Fold,
    intent: DecisionIntent,
    value: &values::Decision,
) -> Result<()> {
    let key = fold.key();
    if intent == DecisionIntent::Deleted {
        return DECISIONS.deleted(fold.rows, key);
    }
    let requirements = value.decision_requirements_key;
    let graph = fold.rows.get(Entity::DecisionRequirements, requirements)?;
    let (name, version) = graph.map_or((None, None), |row| {
        let name = row.text(RequirementsColumn::Name);
        (name, row.number(RequirementsColumn::Version))
    });
    let requirements_id = &value.decision_requirements_id;
    let mut row = fold.rows.insert(Entity::DecisionDefinition, key);
    row.set(DecisionColumn::Version, i64::from(value.version))
        .set(DecisionColumn::RequirementsKey, requirements)
        .set(
            DecisionColumn::RequirementsVersion,
            version.unwrap_or_default(),
        )
        .set_text(DecisionColumn::DecisionId, &value.decision_id)
        .set_text(DecisionColumn::Name, &value.decision_name)
        .set_text(DecisionColumn::RequirementsId, requirements_id)
        .set_text(
            DecisionColumn::RequirementsName,
            name.as_deref().unwrap_or(requirements_id),
        )
        .set_text(DecisionColumn::TenantId, fold.exported.record.tenant.id());
    DECISIONS.added(fold.rows, key, &value.decision_id, value.version)
}

/// Folds an event of a decision requirements graph.
pub(super) fn requirements(
    fold: &mut Fold,
    intent: DecisionRequirementsIntent,
    value: &values::DecisionRequirements,
) -> Result<()> {
    if intent == DecisionRequirementsIntent::Deleted {
        return Ok(());
    }
    let key = fold.key();
    fold.rows
        .insert(Entity::DecisionRequirements, key)
        .set(RequirementsColumn::Version, i64::from(value.version))
        .set_text(
            RequirementsColumn::RequirementsId,
            &value.decision_requirements_id,
        )
        .set_text(RequirementsColumn::Name, &value.decision_requirements_name)
        .set_text(RequirementsColumn::ResourceName, &value.resource_name)
        .set_text(
            RequirementsColumn::TenantId,
            fold.exported.record.tenant.id(),
        )
        .set_text(RequirementsColumn::Resource, &text_of(&value.resource));
    Ok(())
}

/// Folds an event of a form.
pub(super) fn form(fold: &mut Fold, intent: FormIntent, value: &values::Form) -> Result<()> {
    let key = fold.key();
    if intent == FormIntent::Deleted {
        return FORMS.deleted(fold.rows, key);
    }
    fold.rows
        .insert(Entity::Form, key)
        .set(FormColumn::Version, i64::from(value.version))
        .set_text(FormColumn::FormId, &value.form_id)
        .set_text(FormColumn::Schema, &text_of(&value.resource))
        .set_text(FormColumn::TenantId, fold.exported.record.tenant.id());
    FORMS.added(fold.rows, key, &value.form_id, value.version)
}

/// Folds an event of another file. Nothing refers to the row of a deleted one.
pub(super) fn plain(
    fold: &mut Fold,
    intent: ResourceIntent,
    value: &values::Resource,
) -> Result<()> {
    let key = fold.key();
    match intent {
        ResourceIntent::Created => {}
        ResourceIntent::Deleted => return fold.rows.delete(Entity::Resource, key),
        ResourceIntent::Fetch | ResourceIntent::Fetched => return Ok(()),
    }
    // Each character stands for a byte, since the file need not be a text.
    let content: String = value.resource.iter().copied().map(char::from).collect();
    let mut row = fold.rows.insert(Entity::Resource, key);
    optional(
        &mut row,
        ResourceColumn::VersionTag,
        Some(&value.version_tag),
    );
    row.set(ResourceColumn::Version, i64::from(value.version))
        .set(ResourceColumn::DeploymentKey, value.deployment_key)
        .set_text(ResourceColumn::ResourceId, &value.resource_id)
        .set_text(ResourceColumn::ResourceName, &value.resource_name)
        .set_text(ResourceColumn::TenantId, fold.exported.record.tenant.id())
        .set_text(ResourceColumn::Content, &content);
    Ok(())
}
