//! Random commands to a process instance.

use std::collections::BTreeMap;

use proptest::prelude::*;
use skep_bpmn::model::{Element, ElementKind, Process};
use skep_engine::tables::element_instances::StoredElementInstance;
use skep_engine::tables::prefix;
use skep_protocol::values::{BpmnElementType, TimerAction};
use skep_protocol::{
    Command, JobIntent, Key, ProcessInstanceMigrationIntent, ProcessInstanceModificationIntent,
    ProcessIntent, RejectionType, TimerUpdateIntent, UserTaskIntent, VariableDocumentIntent,
    values,
};
use skep_state::KeyReader;

use super::cluster_variables::{self, Change};
use super::workers::{self, Lease, Report, Worker};
use crate::harness::Harness;
use crate::helpers::{broadcast, migrate, resume, suspend, values_of};

/// A command, or time that passes.
#[derive(Debug, Clone)]
pub enum Step {
    /// A worker gets a job.
    Work(Worker, Report),
    /// Somebody completes a leased job that a worker still has.
    CompleteLate(Lease),
    /// Complete a user task, or assign it.
    Use {
        complete: bool,
    },
    Resolve,
    Advance,
    Set,
    Signal,
    Message,
    /// Change a cluster variable.
    ChangeShared(Change),
    /// Change the priority of the last job that has not ended.
    Prioritize {
        priority: i32,
    },
    /// Set a variable of any element instance.
    SetLocal(usize),
    /// Let all activated jobs time out.
    TimeOut,
    /// Fire any timer, or shift it by so many seconds.
    UpdateTimer(usize, Option<i64>),
    /// Activate any element, terminate any element instance, or both.
    Modify {
        activate: Option<usize>,
        terminate: Option<usize>,
    },
    /// Suspend any process instance.
    Suspend(usize),
    /// Resume all process instances.
    Resume,
    /// Migrate to the other version of the process, with or without its events.
    Migrate {
        events: bool,
    },
}

/// Any step.
pub fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        14 => (workers::worker(), workers::report())
            .prop_map(|(worker, report)| Step::Work(worker, report)),
        2 => workers::lease().prop_map(Step::CompleteLate),
        2 => any::<bool>().prop_map(|complete| Step::Use { complete }),
        2 => Just(Step::Resolve),
        3 => Just(Step::Advance),
        1 => Just(Step::Set),
        2 => Just(Step::Signal),
        2 => Just(Step::Message),
        2 => any::<bool>().prop_map(|events| Step::Migrate { events }),
        2 => cluster_variables::change().prop_map(Step::ChangeShared),
        1 => (-1..2).prop_map(|priority| Step::Prioritize { priority }),
        1 => any::<usize>().prop_map(Step::SetLocal),
        1 => Just(Step::TimeOut),
        2 => (any::<usize>(), proptest::option::of(-1..2_i64))
            .prop_map(|(which, seconds)| Step::UpdateTimer(which, seconds)),
        1 => any::<usize>().prop_map(Step::Suspend),
        2 => Just(Step::Resume),
        2 => any::<(Option<usize>, Option<usize>)>()
            .prop_map(|(activate, terminate)| Step::Modify { activate, terminate }),
    ]
}

/// Does a step. `n` is the value of the variables that it sets.
pub fn apply(harness: &mut Harness, step: &Step, n: i64) {
    match step {
        Step::Work(worker, report) => workers::work(harness, *worker, *report, n),
        Step::CompleteLate(lease) => workers::complete_late(harness, *lease),
        Step::Use { complete } => {
            let intent = match complete {
                true => UserTaskIntent::Complete,
                false => UserTaskIntent::Assign,
            };
            use_tasks(harness, intent, 1);
        }
        Step::ChangeShared(change) => cluster_variables::apply(harness, *change),
        Step::Prioritize { priority } => {
            let value = values::Job {
                priority: *priority,
                changed_attributes: vec![values::job_attributes::PRIORITY.to_owned()],
                ..Default::default()
            };
            let created = harness.events(JobIntent::Created);
            let mut created: Vec<Key> = created.iter().map(|record| record.key).collect();
            created.sort_by_key(|key| key.0);
            // Later ones may have ended.
            let update = |job: &Key| harness.report(*job, JobIntent::Update, value.clone());
            created.iter().rev().map(update).find(Result::is_ok);
        }
        Step::SetLocal(which) => {
            if let Some(scope) = any_of(&harness.element_instances(), *which) {
                let value = values::VariableDocument {
                    scope_key: scope.0,
                    local: true,
                    variables: format!(r#"{{"n":{n}}}"#),
                };
                // The answer may wait for listeners.
                harness.request(Command::new(
                    Key::NONE,
                    VariableDocumentIntent::Update,
                    value,
                ));
            }
        }
        Step::TimeOut => harness.advance(60_000),
        Step::UpdateTimer(which, seconds) => update_timer(harness, *which, *seconds),
        Step::Suspend(which) => {
            let instances = process_instances(harness);
            if let Some(place) = which.checked_rem(instances.len()) {
                let _ = suspend(harness, instances[place]);
            }
        }
        Step::Resume => resume_all(harness),
        Step::Modify {
            activate,
            terminate,
        } => modify(harness, *activate, *terminate),
        Step::Resolve => resolve_all(harness),
        Step::Advance => harness.advance(1_000),
        Step::Set => {
            let instance = harness.key_of("p");
            let variables = format!(r#"{{"n":{n},"ready":{n}}}"#);
            let _ = harness.set_variables(instance, &variables, false);
        }
        Step::Signal => broadcast(harness, "alarm", "{}").map(drop).unwrap(),
        Step::Message => publish(harness, &format!(r#"{{"n":{n}}}"#)),
        Step::Migrate { events } => migrate_to_other(harness, *events),
    }
}

fn update_timer(harness: &mut Harness, which: usize, seconds: Option<i64>) {
    let timers = harness.content(prefix::TIMERS..=prefix::TIMERS);
    let Some(place) = which.checked_rem(timers.len()) else {
        return;
    };
    let mut fields = KeyReader::new(&timers[place].0);
    let update = values::TimerUpdate {
        owner_key: fields.i64(),
        action: seconds
            .map_or(TimerAction::Trigger, |_| TimerAction::Shift)
            .into(),
        millis: seconds.unwrap_or_default() * 1_000,
        timer: None,
    };
    if let Err(rejection) = harness.ask(Command::new(
        Key(fields.i64()),
        TimerUpdateIntent::Update,
        update,
    )) {
        assert_eq!(rejection.rejection_type, RejectionType::InvalidState);
    }
}

fn process_instances(harness: &Harness) -> Vec<Key> {
    let instances = harness.element_instances().into_iter();
    let instances = instances.filter(|(_, instance)| instance.flow_scope_key < 0);
    instances.map(|(key, _)| Key(key)).collect()
}

/// Suspends all process instances.
pub fn suspend_all(harness: &mut Harness) {
    for instance in process_instances(harness) {
        let _ = suspend(harness, instance);
    }
}

/// Lets all suspended process instances go on.
pub fn resume_all(harness: &mut Harness) {
    for instance in process_instances(harness) {
        let _ = resume(harness, instance);
    }
}

fn any_of(instances: &BTreeMap<i64, StoredElementInstance>, which: usize) -> Option<Key> {
    let place = which.checked_rem(instances.len())?;
    instances.keys().nth(place).map(|&key| Key(key))
}

fn modify(harness: &mut Harness, activate: Option<usize>, terminate: Option<usize>) {
    let instance = harness.key_of("p");
    let process = first_version(harness);
    let activate = activate.map(|which| values::ActivateInstruction {
        element_id: process.elements[which % process.elements.len()]
            .id
            .to_string(),
        ..Default::default()
    });
    let instances = harness.element_instances();
    let terminate = terminate
        .and_then(|which| any_of(&instances, which))
        .map(|key| values::TerminateInstruction {
            element_instance_key: key.0,
        });
    let modification = values::ProcessInstanceModification {
        process_instance_key: instance.0,
        activate_instructions: activate.into_iter().collect(),
        terminate_instructions: terminate.into_iter().collect(),
        ..Default::default()
    };
    let intent = ProcessInstanceModificationIntent::Modify;
    if let Err(rejection) = harness.ask(Command::new(instance, intent, modification)) {
        let expected = [
            RejectionType::InvalidArgument,
            RejectionType::InvalidState,
            RejectionType::NotFound,
        ];
        assert!(
            expected.contains(&rejection.rejection_type),
            "{rejection:?}"
        );
    }
}

fn first_version(harness: &Harness) -> Process {
    let versions: Vec<values::Process> = values_of(harness, ProcessIntent::Created);
    let version = versions
        .iter()
        .find(|version| version.bpmn_process_id == "p");
    skep_bpmn::parse("p.bpmn", &version.unwrap().resource)
        .unwrap()
        .remove(0)
}

/// Both versions of the process are identical, so the instance either continues as before, or is
/// not migrated.
fn migrate_to_other(harness: &mut Harness, events: bool) {
    let instance = harness.key_of("p");
    let versions: Vec<values::Process> = values_of(harness, ProcessIntent::Created);
    let versions: Vec<values::Process> = versions
        .into_iter()
        .filter(|version| version.bpmn_process_id == "p")
        .collect();
    let migrated: Vec<values::ProcessInstanceMigration> =
        values_of(harness, ProcessInstanceMigrationIntent::Migrated);
    // Instances are created with the last version.
    let target = &versions[migrated.len() % 2];
    let process = skep_bpmn::parse("p.bpmn", &target.resource)
        .unwrap()
        .remove(0);
    let is_meant = |element: &&Element| {
        let is_attached = matches!(
            element.kind,
            ElementKind::BoundaryEvent(_) | ElementKind::StartEvent(_)
        );
        element.index != Process::ROOT && (events || !is_attached)
    };
    let ids: Vec<String> = process
        .elements
        .iter()
        .filter(is_meant)
        .map(|element| element.id.to_string())
        .chain(process.flows.iter().map(|flow| flow.id.to_string()))
        .collect();
    let mapping: Vec<(&str, &str)> = ids.iter().map(|id| (id.as_str(), id.as_str())).collect();
    let key = Key(target.process_definition_key);
    if let Err(rejection) = migrate(harness, instance, key, &mapping) {
        let expected = [RejectionType::InvalidState, RejectionType::NotFound];
        assert!(
            expected.contains(&rejection.rejection_type),
            "{rejection:?}"
        );
    }
}

/// Sends a command about each of the first user tasks, which may wait for listeners.
pub fn use_tasks(harness: &mut Harness, intent: UserTaskIntent, max: usize) {
    let tasks = harness.content(prefix::USER_TASKS..=prefix::USER_TASKS);
    let keys = tasks.iter().take(max).map(|(key, _)| {
        let mut reader = KeyReader::new(key);
        Key(reader.i64())
    });
    for key in keys.collect::<Vec<Key>>() {
        harness.request(Command::new(key, intent, values::UserTask::default()));
    }
}

/// Publishes all messages that the processes wait for.
pub fn publish(harness: &mut Harness, variables: &str) {
    for name in ["go", "knock"] {
        harness.publish(name, "k", variables);
    }
}

/// Gives all failed jobs retries, and resolves all incidents.
pub fn resolve_all(harness: &mut Harness) {
    // A restored instance keeps the order of its keys, but not that of its records.
    let mut incidents = harness.incidents();
    incidents.sort_by_key(|(key, _)| key.0);
    for (incident, value) in incidents {
        if value.job_key > 0 {
            let retries = values::Job {
                retries: 1,
                ..Default::default()
            };
            let _ = harness.report(Key(value.job_key), JobIntent::UpdateRetries, retries);
        }
        let _ = harness.resolve(incident);
    }
}

/// Makes the conditions true for which the processes wait. `ready` is another number each time.
pub fn make_ready(harness: &mut Harness, ready: usize) {
    let instances = harness.element_instances().into_iter();
    let processes = instances.filter(|(_, one)| one.element_type() == BpmnElementType::Process);
    for key in processes.map(|(key, _)| Key(key)).collect::<Vec<_>>() {
        // It may have ended because of the one before.
        let _ = harness.set_variables(key, &format!(r#"{{"ready":{ready}}}"#), true);
    }
}
