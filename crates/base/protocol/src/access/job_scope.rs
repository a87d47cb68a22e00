//! The jobs that an activation may get (docs/internals/job-activation.md).

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use super::{Grants, IdSet, Permission, ResourceType, Rights};
use crate::values::JobBatch;
use crate::{Command, JobBatchIntent, Key, Tenant};

const NEEDED: (ResourceType, Permission) = (
    ResourceType::ProcessDefinition,
    Permission::UpdateProcessInstance,
);

/// The jobs of the permitted processes in all tenants of some rights. Without rights, it is all jobs
/// of the default tenant.
///
/// Scopes are compared by address, because rights can be large. Equal rights at different addresses
/// only cause redundant requests.
#[derive(Debug, Clone, Default)]
pub struct JobScope(pub Option<Arc<Rights>>);

impl Rights {
    /// The processes whose jobs the caller may activate.
    pub fn job_processes(&self) -> &IdSet {
        self.ids(NEEDED.0, NEEDED.1)
    }

    /// The least rights that activate the jobs of these tenants and processes.
    pub fn for_jobs(tenants: IdSet, processes: IdSet) -> Rights {
        let grants = Grants {
            by_id: [(NEEDED, processes)].into(),
            ..Grants::default()
        };
        Rights {
            tenants,
            grants: Some(grants),
            ..Rights::UNRESTRICTED
        }
    }
}

impl JobScope {
    /// Identifies the scope while its rights are allocated.
    pub fn id(&self) -> usize {
        self.0
            .as_ref()
            .map_or(0, |rights| Arc::as_ptr(rights).addr())
    }

    /// Whether it may include jobs of a tenant.
    pub fn has_tenant(&self, tenant: &Tenant) -> bool {
        self.0
            .as_ref()
            .map_or(tenant.is_default(), |rights| rights.has_tenant(tenant))
    }

    /// The permitted processes.
    pub fn processes(&self) -> &IdSet {
        self.0
            .as_ref()
            .map_or(&IdSet::All, |rights| rights.job_processes())
    }

    /// Whether it includes the jobs of a process.
    pub fn includes(&self, tenant: &Tenant, process_id: &str) -> bool {
        self.has_tenant(tenant) && self.processes().contains(process_id)
    }

    /// The command that activates its jobs. Its records belong to the first tenant.
    pub fn activate(&self, wanted: JobBatch) -> Command {
        let first = match self.0.as_ref().map(|rights| &rights.tenants) {
            Some(IdSet::Only(ids)) => ids.first().and_then(|id| Tenant::parse(id).ok()),
            _ => None,
        };
        Command::new(Key::NONE, JobBatchIntent::Activate, wanted)
            .in_tenant(first.unwrap_or_default())
            .limited_to(self.0.clone())
    }
}

impl PartialEq for JobScope {
    fn eq(&self, other: &JobScope) -> bool {
        self.id() == other.id()
    }
}

impl Eq for JobScope {}

impl Hash for JobScope {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.id().hash(state);
    }
}
