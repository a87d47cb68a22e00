//! What clients do with processes that have what came since Zeebe 8.7.

use skep_engine::tables::prefix;
use skep_protocol::values::{
    ActivateElement, ClusterVariable, ClusterVariableKind, JobKind, JobResult, SecretReference,
};
use skep_protocol::{
    ClusterVariableIntent, Command, Key, ProcessInstanceIntent, SecretReferenceIntent,
    UserTaskIntent, values,
};
use skep_state::{KeyReader, TableKey};

use super::FOUND_MAX;
use crate::processes::newer::{LIMIT, LOGIN};
use crate::violation::{Check, Violation};
use crate::world::World;

/// The partition that distributes cluster variables.
const DISTRIBUTES: usize = 0;

impl World {
    /// Completes user tasks, lets conditions become true, and resumes what is suspended.
    pub(super) fn attend_to_newer(&mut self, partition: usize) -> Check {
        for task in self.keys_in(partition, prefix::USER_TASKS)? {
            let value = values::UserTask {
                variables: "{\"approved\":true}".to_owned(),
                ..values::UserTask::default()
            };
            let complete = Command::new(task, UserTaskIntent::Complete, value);
            self.submit(partition, complete);
        }
        for element in self.keys_in(partition, prefix::CONDITIONAL_SUBSCRIPTIONS)? {
            self.set(partition, element, "{\"ready\":true}".to_owned());
        }
        for instance in self.keys_in(partition, prefix::SUSPENDED_INSTANCES)? {
            self.submit_about(partition, instance, ProcessInstanceIntent::Resume);
        }
        // Instances wait for this one with an incident.
        let limit = TableKey::new(prefix::CLUSTER_VARIABLES)
            .text("")
            .text(LIMIT);
        if partition == DISTRIBUTES && self.found(partition, &limit, 1)?.is_empty() && self.does() {
            self.submit_cluster_variable(ClusterVariableIntent::Create, LIMIT);
        }
        Ok(())
    }

    /// Creates, changes or deletes a cluster variable, if it is there or not.
    pub(super) fn change_cluster_variable(&mut self) {
        let intents = [
            ClusterVariableIntent::Create,
            ClusterVariableIntent::Update,
            ClusterVariableIntent::Update,
            ClusterVariableIntent::Delete,
        ];
        let intent = *self.random.pick(&intents);
        let name = *self.random.pick(&[LIMIT, LOGIN]);
        self.submit_cluster_variable(intent, name);
    }

    fn submit_cluster_variable(&mut self, intent: ClusterVariableIntent, name: &str) {
        let number = self.random.below(4);
        let (kind, value) = match name {
            LIMIT => (ClusterVariableKind::Json, number.to_string()),
            _ => (
                ClusterVariableKind::SecretReference,
                format!("{{\"password\":\"camunda.secrets.PASSWORD-{number}\"}}"),
            ),
        };
        let variable = ClusterVariable {
            name: name.to_owned(),
            value,
            kind: kind.into(),
            ..ClusterVariable::default()
        };
        self.submit(DISTRIBUTES, Command::new(Key::NONE, intent, variable));
    }

    /// Whether a worker asks for leases. Those that do not never get a job that was leased once, so
    /// in the end all do where some do.
    pub(super) fn wants_lease(&mut self, partition: usize) -> bool {
        partition % 2 == 1
            || self.settings.has_newer && (!self.clients.arriving || self.random.chance(300))
    }

    /// Whether the gateway finds all secrets of a job, to put them in. If not, it tells the
    /// partition.
    pub(super) fn finds_secrets(&mut self, key: Key, job: &values::Job) -> Check<bool> {
        let Some(last) = job.secret_references.last() else {
            return Ok(true);
        };
        for secret in &job.secret_references {
            let reference = format!("camunda.secrets.{}\"", secret.name);
            if !job.variables.contains(&reference) {
                let detail = format!("job {key} has no reference for {secret:?}: {job:?}");
                return Err(Violation::new("clients", detail));
            }
        }
        if !self.random.chance(self.rates.job_faults) {
            return Ok(true);
        }
        if let Some(partition) = self.partition_of(key) {
            let missing = SecretReference {
                name: last.name.clone(),
                path: String::new(),
            };
            let intent = SecretReferenceIntent::ResolutionFail;
            self.submit(partition, Command::new(key, intent, missing));
        }
        Ok(false)
    }

    /// Suspends an instance that was created a moment ago.
    pub(super) fn suspend(&mut self) {
        if let Some((partition, key)) = self.recent() {
            self.submit_about(partition, key, ProcessInstanceIntent::Suspend);
        }
    }

    /// The first keys of a table, as far as clients look after them in this round.
    fn keys_in(&mut self, partition: usize, table: u8) -> Check<Vec<Key>> {
        let found = self.found(partition, &TableKey::new(table), FOUND_MAX)?;
        let keys = found.iter().map(|key| Key(KeyReader::new(key).i64()));
        let mut keys: Vec<Key> = keys.filter(|key| key.0 > 0).collect();
        keys.dedup();
        keys.retain(|_| self.does());
        Ok(keys)
    }

    /// What a worker sends besides variables, which listeners of tasks must not have.
    pub(super) fn decide(&mut self, kind: JobKind, job: &mut values::Job) {
        match kind {
            JobKind::BpmnElement | JobKind::ExecutionListener => {}
            JobKind::TaskListener => job.variables = String::new(),
            JobKind::AdHocSubProcess => {
                let goes_on = self.clients.arriving && self.random.chance(600);
                let chosen = ["one", "two"][self.random.below(2) as usize];
                let element = ActivateElement {
                    element_id: chosen.to_owned(),
                    variables: String::new(),
                };
                job.result = Some(Box::new(JobResult {
                    is_ad_hoc: true,
                    activate_elements: goes_on.then_some(element).into_iter().collect(),
                    is_completion_condition_fulfilled: !goes_on,
                    is_cancel_remaining_instances: !goes_on,
                    ..JobResult::default()
                }));
            }
        }
    }
}
