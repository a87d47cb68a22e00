//! PROCESS_INSTANCE_MIGRATION: moves a process instance to another process definition.
//!
//! Every element instance becomes an instance of the target element in the mapping. Jobs, user
//! tasks, variables, incidents and subscriptions keep their keys and contents; only their elements
//! change. Tokens that wait at joining gateways go along. On request, jobs and timers that the
//! target defines differently are [replaced](renewals).
//!
//! Everything is checked before the first change.

mod catch_events;
mod checks;
mod compensations;
mod joins;
mod renewals;
mod starts;
mod subscriptions;
mod tasks;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use skep_bpmn::model::{Element, ElementIndex, INNER_INSTANCE, Process};
use skep_protocol::{
    Command, IncidentIntent, JobIntent, Key, ProcessInstanceIntent, ProcessInstanceMigrationIntent,
    RecordValue, Rejection, UserTaskIntent, VariableIntent, values,
};

use crate::behaviours::user_tasks::Properties;
use crate::behaviours::{
    ad_hoc, agents, banned, business_ids, deletions, deliveries, instance_tree,
    jobs as job_behaviour, message_starts,
};
use crate::definitions::Definition;
use crate::instances::ElementInstance;
use crate::past::{Mapping, Version};
use crate::processing::{Processing, Result};
use crate::tables::element_instances::ElementState;
use crate::tables::{incidents, jobs, user_tasks, variables};

/// Mapping and target of a migration.
struct Migration {
    target: Arc<Definition>,
    /// Target element ids by source element id.
    mapping: BTreeMap<String, String>,
    /// The scopes that wait for their start event in order to subscribe.
    starting: BTreeSet<Key>,
    /// The tasks that replace jobs, by element instance.
    new_tasks: BTreeMap<Key, Properties>,
    /// The compensation subscriptions, by active scope.
    compensations: BTreeMap<Key, Vec<compensations::Planned>>,
    /// What replaces outdated jobs and timers, by element instance.
    renewals: BTreeMap<Key, renewals::Renewal>,
}

impl Migration {
    /// The id of the target element.
    fn mapped(&self, id: &str) -> Option<&str> {
        self.mapping.get(id).map(String::as_str)
    }

    /// The target element of a source element.
    fn target_of(&self, element: &Element) -> Option<&Element> {
        if element.index == Process::ROOT {
            return Some(self.target.root());
        }
        if let Some(sub_process) = element.id.strip_suffix(INNER_INSTANCE) {
            // Inner instances follow their ad-hoc sub-process.
            let target = format!("{}{INNER_INSTANCE}", self.mapped(sub_process)?);
            return self.target.element_by_id(&target);
        }
        self.target.element_by_id(self.mapped(&element.id)?)
    }

    /// The element instance after the migration; `None` if its element is not mapped.
    fn become_of(&self, before: &ElementInstance) -> Option<ElementInstance> {
        let mut after = before.clone();
        after.process = Arc::clone(&self.target);
        after.element = self.target_of(before.element())?.index;
        after.interrupted_by = before
            .interrupted_by
            .and_then(|event| self.interruption(before.process.element(event), &before.process));
        Some(after)
    }

    /// The target of an interrupting event. The start event of an event sub-process need not be
    /// mapped itself.
    fn interruption(&self, event: &Element, source: &Process) -> Option<ElementIndex> {
        if let Some(target) = self.target_of(event) {
            return Some(target.index);
        }
        let scope = self.target_of(source.element(event.flow_scope?))?.scope()?;
        scope.start_events.first().copied()
    }
}

/// Evaluates a PROCESS_INSTANCE_MIGRATION command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::ProcessInstanceMigration(value) = &command.value else {
        unreachable!("a PROCESS_INSTANCE_MIGRATION command carries a migration");
    };
    if banned::refuses(p, command, command.key.0)? {
        return Ok(());
    }
    let root = p.instance(command.key)?;
    let is_alive =
        |root: &ElementInstance| root.is_process() && root.state != ElementState::Terminating;
    let Some(root) = root.filter(is_alive) else {
        let reason = format!(
            "Expected to migrate process instance but no process instance found with key '{}'",
            command.key
        );
        p.reject(command, Rejection::not_found(reason));
        return Ok(());
    };
    let target = Key(value.target_process_definition_key);
    let found = p.definitions.process(p.txn, target)?;
    let Some(target) = found.filter(|target| target.tenant == root.process.tenant) else {
        let reason = format!(
            "Expected to migrate process instance to process definition but no process definition found with key '{target}'"
        );
        p.reject(command, Rejection::not_found(reason));
        return Ok(());
    };
    match check(p, &root, target, value)? {
        Ok((migration, instances)) => migrate(p, command, value, &migration, &instances),
        Err(rejection) => {
            p.reject(command, rejection);
            Ok(())
        }
    }
}

type Checked<T> = std::result::Result<T, Rejection>;

/// Checks the migration. Returns it with the element instances to migrate.
fn check(
    p: &mut Processing,
    root: &ElementInstance,
    target: Arc<Definition>,
    value: &values::ProcessInstanceMigration,
) -> Result<Checked<(Migration, Vec<ElementInstance>)>> {
    if target.is_deleting {
        return Ok(Err(deletions::draining(&target)));
    }
    if let Some(rejection) = checks::correlation_key(p, root, &target)? {
        return Ok(Err(rejection));
    }
    if let Some(rejection) = checks::restored_messages(p, root, &target)? {
        return Ok(Err(rejection));
    }
    let mapping = match checks::mapping(root, &target, value) {
        Ok(mapping) => mapping,
        Err(rejection) => return Ok(Err(rejection)),
    };
    let mut migration = Migration {
        target,
        mapping,
        new_tasks: BTreeMap::new(),
        starting: BTreeSet::new(),
        compensations: BTreeMap::new(),
        renewals: BTreeMap::new(),
    };
    let instances = instance_tree::all(p, root)?;
    for instance in &instances {
        if instance.subscribes_later {
            migration.starting.insert(instance.key);
        }
        if migration.starting.contains(&instance.flow_scope_key) {
            // Its incident is really one of its scope, so the plan need not name it.
            let id = &instance.element().id;
            migration
                .mapping
                .entry(id.to_string())
                .or_insert_with(|| id.to_string());
        }
        if let Err(rejection) = checks::instance(p, root, instance, &migration)? {
            return Ok(Err(rejection));
        }
        match compensations::plan(p, &migration, instance)? {
            Ok(plan) => migration.compensations.insert(instance.key, plan),
            Err(rejection) => return Ok(Err(rejection)),
        };
        match renewals::prepare(p, &migration, instance, value.renews)? {
            Ok(renewal) => migration.renewals.insert(instance.key, renewal),
            Err(rejection) => return Ok(Err(rejection)),
        };
        match tasks::prepare(p, &migration, instance)? {
            Ok(task) => migration
                .new_tasks
                .extend(task.map(|task| (instance.key, task))),
            Err(rejection) => return Ok(Err(rejection)),
        }
    }
    Ok(Ok((migration, instances)))
}

fn migrate(
    p: &mut Processing,
    command: &Command,
    value: &values::ProcessInstanceMigration,
    migration: &Migration,
    instances: &[ElementInstance],
) -> Result<()> {
    let version = |definition: &Definition| Version {
        key: definition.key.0,
        process_id: definition.id.to_string(),
    };
    deliveries::turns::migrate(p, command.key, || Mapping {
        source: version(&instances[0].process),
        target: version(&migration.target),
        ids: migration.mapping.clone(),
    })?;
    for instance in instances {
        migrate_instance(p, migration, instance)?;
    }
    for instance in instances.iter().filter_map(|it| migration.become_of(it)) {
        ad_hoc::describe_again(p, &instance)?;
    }
    let (root, target) = (&instances[0], &migration.target);
    if root.process.id != target.id {
        business_ids::instance_migrated(p, root, &target.id);
        message_starts::instance_migrated(p, root.key, &target.id)?;
        message_starts::business_id_is_free(p, root)?;
    }
    agents::instance_migrated(p, root, value)?;
    let mut migrated = value.clone();
    migrated.process_instance_key = command.key.0;
    let intent = ProcessInstanceMigrationIntent::Migrated;
    p.event(command.key, intent, migrated.clone());
    p.respond(command.key, intent, migrated);
    deletions::instance_ended(p, root)
}

fn migrate_instance(
    p: &mut Processing,
    migration: &Migration,
    before: &ElementInstance,
) -> Result<()> {
    let instance = migration
        .become_of(before)
        .expect("all element instances were checked to have a target");
    p.instances.change(before.key, |stored| {
        stored.process = Arc::clone(&instance.process);
        stored.element = instance.element;
        stored.interrupted_by = instance.interrupted_by;
    });
    let intent = ProcessInstanceIntent::ElementMigrated;
    p.event(instance.key, intent, instance.value());
    if let Some(properties) = migration.new_tasks.get(&before.key) {
        tasks::convert(p, before, &instance, properties)?;
    } else {
        migrate_job(p, &instance)?;
    }
    migrate_user_task(p, instance.key)?;
    migrate_incident(p, &instance, instance.key)?;
    migrate_variables(p, &instance)?;
    if starts::is_pending(before) {
        starts::migrate(p, migration, before)?;
    }
    compensations::migrate(p, migration, before.key);
    subscriptions::migrate(p, migration, before, &instance)?;
    renewals::apply(p, &migration.renewals[&before.key], &instance)?;
    joins::migrate(p, migration, before, &instance)
}

fn migrate_job(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    let key = instance.job_key;
    if !key.is_some() {
        return Ok(());
    }
    let Some(before) = jobs::get(p.txn, key)? else {
        return Ok(());
    };
    let mut after = before.clone();
    after.job.process_definition_key = instance.process.key.0;
    after.job.process_definition_version = instance.process.version;
    after.job.bpmn_process_id = (&instance.process.id).into();
    after.job.element_id = (&instance.element().id).into();
    job_behaviour::change(p, key, &before, &after);
    p.event(key, JobIntent::Migrated, after.job);
    migrate_incident(p, instance, key)
}

fn migrate_user_task(p: &mut Processing, element: Key) -> Result<()> {
    let instance = p.existing_instance(element)?;
    let key = instance.user_task_key;
    if !key.is_some() {
        return Ok(());
    }
    if let Some(mut task) = user_tasks::get(p.txn, key)? {
        task.process_definition_key = instance.process.key.0;
        task.process_definition_version = instance.process.version;
        task.bpmn_process_id = instance.process.id.to_string();
        task.element_id = instance.element().id.to_string();
        user_tasks::update(p.txn, key, &task);
        p.event(key, UserTaskIntent::Migrated, task);
    }
    Ok(())
}

/// Migrates the incident of an element instance or of its job.
fn migrate_incident(p: &mut Processing, instance: &ElementInstance, owner: Key) -> Result<()> {
    let Some(key) = incidents::of_owner(p.txn, owner)? else {
        return Ok(());
    };
    if let Some(mut incident) = incidents::get(p.txn, key)? {
        incident.process_definition_key = instance.process.key.0;
        incident.bpmn_process_id = instance.process.id.to_string();
        incident.element_id = instance.element().id.to_string();
        incidents::update(p.txn, key, &incident);
        p.event(key, IncidentIntent::Migrated, incident);
    }
    Ok(())
}

/// Stored variables do not contain their process, so only the record stream needs an event.
fn migrate_variables(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    if !instance.has_variables {
        return Ok(());
    }
    for (name, variable) in variables::of_scope(p.txn, instance.key)? {
        let value = values::Variable {
            name,
            value: "null".to_owned(),
            scope_key: instance.key.0,
            process_instance_key: instance.process_instance_key.0,
            process_definition_key: instance.process.key.0,
            bpmn_process_id: (&instance.process.id).into(),
        };
        p.event(Key(variable.key), VariableIntent::Migrated, value);
    }
    Ok(())
}
