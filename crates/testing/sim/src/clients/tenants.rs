//! Clients of three tenants with the same processes and names, and the check of their isolation.
//!
//! A client writes its tenant into the variables that it sends. So a job shows whether a message or
//! command of another tenant has reached its instance.

use std::sync::LazyLock;

use skep_protocol::access::{IdSet, JobScope, Rights};
use skep_protocol::{Command, Key, RecordValue, Tenant, values};

use crate::processes::CREATED;
use crate::violation::{Check, Violation};
use crate::world::World;

/// In the stored form.
const TENANTS: [&str; 3] = ["", "north", "south"];

/// The workers by name. The first gets all jobs.
pub(super) static WORKERS: LazyLock<[(&str, JobScope); 5]> = LazyLock::new(|| {
    let scope = |tenants: &[&str], processes| {
        JobScope(Some(Rights::for_jobs(only(tenants), processes).into()))
    };
    [
        (
            "all",
            scope(&[Tenant::DEFAULT_ID, "north", "south"], IdSet::All),
        ),
        ("default", JobScope::default()),
        ("north", scope(&["north"], IdSet::All)),
        ("south", scope(&["south"], IdSet::All)),
        (
            "restricted",
            scope(&[Tenant::DEFAULT_ID, "north"], only(&CREATED[..1])),
        ),
    ]
});

fn only(ids: &[&str]) -> IdSet {
    IdSet::Only(ids.iter().map(|id| (*id).to_owned()).collect())
}

fn signature(tenant: &Tenant) -> String {
    format!("\"writtenBy{}\":true", tenant.stored())
}

impl World {
    /// The tenants of this run.
    pub(super) fn tenants(&self) -> Vec<Tenant> {
        let count = if self.settings.has_tenants {
            TENANTS.len()
        } else {
            1
        };
        TENANTS
            .into_iter()
            .take(count)
            .map(Tenant::from_stored)
            .collect()
    }

    /// A random tenant. Runs without tenants draw no number.
    pub(super) fn some_tenant(&mut self) -> Tenant {
        match self.settings.has_tenants {
            true => self.random.pick(&TENANTS.map(Tenant::from_stored)).clone(),
            false => Tenant::default(),
        }
    }

    /// Chooses the worker of an activation.
    pub(super) fn some_worker(&mut self, wanted: &mut values::JobBatch) -> JobScope {
        let (name, scope) = match (self.settings.has_tenants, self.clients.arriving) {
            (false, _) => return JobScope::default(),
            (true, false) => &WORKERS[0],
            (true, true) => self.random.pick(&*WORKERS),
        };
        (*name).clone_into(&mut wanted.worker);
        scope.clone()
    }

    /// Sends a command with variables as a member of one tenant.
    pub(super) fn submit_in(&mut self, tenant: Tenant, partition: usize, mut command: Command) {
        if self.settings.has_tenants {
            let variables = match &mut command.value {
                RecordValue::ProcessInstanceCreation(value) => &mut value.variables,
                RecordValue::Message(value) => &mut value.variables,
                RecordValue::MessageCorrelation(value) => &mut value.variables,
                RecordValue::VariableDocument(value) => &mut value.variables,
                other => unreachable!("{other:?} has no variables"),
            };
            *variables = match variables.strip_prefix('{') {
                Some(rest) => format!("{{{},{rest}", signature(&tenant)),
                None => format!("{{{}}}", signature(&tenant)),
            };
            let rights = Rights {
                tenants: only(&[tenant.id()]),
                ..Rights::UNRESTRICTED
            };
            command = command.in_tenant(tenant).limited_to(Some(rights.into()));
        }
        self.submit(partition, command);
    }
}

/// Checks that a job is within its worker's scope, and has no data of another tenant.
pub(super) fn check(key: Key, job: &values::Job) -> Check {
    let Some((worker, scope)) = WORKERS.iter().find(|(name, _)| job.worker == *name) else {
        return Ok(());
    };
    let (own, process) = (Tenant::from_stored(&job.tenant), &job.bpmn_process_id);
    let mut writers = TENANTS
        .into_iter()
        .map(Tenant::from_stored)
        .filter(|one| job.variables.contains(&signature(one)));
    let fault = match writers.find(|one| *one != own) {
        Some(other) => format!("has variables of tenant {other}"),
        None if !scope.includes(&own, process) => format!("was given to worker '{worker}'"),
        None => return Ok(()),
    };
    Err(Violation::new(
        "tenants",
        format!("job {key} of process {process} in tenant {own} {fault}"),
    ))
}
