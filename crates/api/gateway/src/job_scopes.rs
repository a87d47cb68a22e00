//! Narrows a caller's rights to the jobs that it asks for.
//!
//! Workers with the same tenants and processes share one [`JobScope`], and so their line of polls and
//! their marks at the brokers.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Weak};

use antidote::Mutex;
use skep_protocol::Tenant;
use skep_protocol::access::{IdSet, JobScope, Rights};

use crate::access::Caller;
use crate::failure::Failure;
use crate::limits::JOB_SCOPE_IDS_MAX;

/// What a cache entry counts for besides its ids.
const ENTRY_IDS: usize = 16;

/// The tenants that an activation asks for.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct TenantFilter {
    /// The name of the request, for errors.
    pub request: &'static str,
    pub ids: Vec<String>,
    /// Whether all tenants of the caller are meant instead.
    pub is_assigned: bool,
}

/// A caller that activates jobs.
#[derive(Debug, Clone)]
pub struct Worker {
    pub caller: Caller,
    pub scope: JobScope,
}

impl Worker {
    /// Its user or client id, if credentials are required.
    pub fn caller_id(&self) -> Option<&str> {
        self.caller
            .principal()
            .map(|principal| principal.id.as_str())
    }

    /// Whether it lacks the permission for some processes.
    pub fn is_restricted(&self) -> bool {
        *self.scope.processes() != IdSet::All
    }
}

/// The scopes of recent activations.
#[derive(Default)]
pub struct JobScopes(Mutex<Entries>);

#[derive(Default)]
struct Entries {
    /// By the address of the caller's rights, which the weak pointer keeps from being reused.
    by_rights: HashMap<usize, (Weak<Rights>, HashMap<TenantFilter, JobScope>)>,
    distinct: HashSet<Arc<Rights>>,
    ids: usize,
}

impl JobScopes {
    /// Fails if the filter names a tenant in which the caller may not act.
    pub fn admit(&self, caller: &Caller, filter: &TenantFilter) -> Result<Worker, Failure> {
        let worker = |scope| {
            Ok(Worker {
                caller: caller.clone(),
                scope,
            })
        };
        let Some(rights) = caller.rights() else {
            for id in &filter.ids {
                caller.tenant(filter.request, id)?;
            }
            return worker(JobScope::default());
        };
        let lock = || self.0.lock();
        if let Some((_, scopes)) = lock().by_rights.get(&Arc::as_ptr(&rights).addr())
            && let Some(scope) = scopes.get(filter)
        {
            return worker(scope.clone());
        }
        // With `ASSIGNED` the ids are not validated, so they must not fill the cache.
        if filter.is_assigned && caller.checks().tenants && !filter.ids.is_empty() {
            return self.admit(
                caller,
                &TenantFilter {
                    ids: Vec::new(),
                    ..*filter
                },
            );
        }
        let narrowed = Rights::for_jobs(
            tenants(caller, &rights, filter)?,
            rights.job_processes().clone(),
        );
        worker(lock().insert(&rights, filter, narrowed))
    }

    /// Completes when a worker's scope has changed, and fails when its request would be refused.
    pub async fn changed(
        &self,
        mut worker: Worker,
        filter: &TenantFilter,
    ) -> Result<Worker, Failure> {
        loop {
            let now = self.admit(&worker.caller.changed().await?, filter)?;
            if now.scope.0 != worker.scope.0 {
                return Ok(now);
            }
            worker = now;
        }
    }
}

fn tenants(caller: &Caller, rights: &Rights, filter: &TenantFilter) -> Result<IdSet, Failure> {
    if filter.is_assigned && caller.checks().tenants {
        return Ok(rights.tenants.clone());
    }
    let ids = filter
        .ids
        .iter()
        .map(String::as_str)
        .chain(filter.ids.is_empty().then_some(""));
    let checked = ids.map(|id| Ok(caller.tenant(filter.request, id)?.to_string()));
    checked.collect::<Result<_, _>>().map(IdSet::Only)
}

impl Entries {
    fn insert(
        &mut self,
        rights: &Arc<Rights>,
        filter: &TenantFilter,
        narrowed: Rights,
    ) -> JobScope {
        if self.ids >= JOB_SCOPE_IDS_MAX {
            *self = Entries::default();
        }
        self.ids += ENTRY_IDS + filter.ids.len();
        let scope = JobScope(self.intern(narrowed));
        let entry = self.by_rights.entry(Arc::as_ptr(rights).addr());
        let (_, scopes) = entry.or_insert_with(|| (Arc::downgrade(rights), HashMap::new()));
        scopes.insert(filter.clone(), scope.clone());
        scope
    }

    /// `None` for all jobs of the default tenant.
    fn intern(&mut self, rights: Rights) -> Option<Arc<Rights>> {
        let count = |ids: &IdSet| match ids {
            IdSet::All => 0,
            IdSet::Only(ids) => ids.len(),
        };
        let (tenants, processes) = (&rights.tenants, rights.job_processes());
        if count(tenants) == 1 && tenants.contains(Tenant::DEFAULT_ID) && *processes == IdSet::All {
            return None;
        }
        if let Some(known) = self.distinct.get(&rights) {
            return Some(Arc::clone(known));
        }
        self.ids += count(tenants) + count(processes);
        let rights = Arc::new(rights);
        self.distinct.insert(Arc::clone(&rights));
        Some(rights)
    }
}
