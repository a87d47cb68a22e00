//! The workers of this gateway that recently got no jobs of a process for lack of a permission.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::SystemTime;

use antidote::Mutex;
use skep_identity::Principal;
use skep_protocol::values::JobBatch;

use crate::limits::{SKIPPED_NAME_CHARS_MAX, SKIPPED_WORKER_RETENTION, SKIPPED_WORKERS_MAX};

/// A worker, and the jobs that it may not get.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Skip {
    pub caller_id: String,
    pub caller_type: &'static str,
    pub worker: String,
    pub job_type: String,
    pub tenant_id: String,
    pub process_id: String,
}

/// When and how often a [`Skip`] has happened.
#[derive(Debug, Clone)]
pub struct Occurrences {
    pub principal: Arc<Principal>,
    pub last: SystemTime,
    pub count: u64,
}

/// The list.
#[derive(Debug, Default)]
pub struct SkippedWorkers {
    skips: Mutex<BTreeMap<Skip, Occurrences>>,
    activations: AtomicU64,
}

impl SkippedWorkers {
    /// Records what a partition's answer has skipped.
    pub fn record(&self, principal: &Arc<Principal>, batch: &JobBatch) {
        if batch.skipped.is_empty() {
            return;
        }
        self.activations.fetch_add(1, Ordering::Relaxed);
        let shortened = |name: &str| name.chars().take(SKIPPED_NAME_CHARS_MAX).collect();
        let mut skips = self.skips.lock();
        for process in &batch.skipped {
            let skip = Skip {
                caller_id: principal.id.clone(),
                caller_type: principal.kind.name(),
                worker: shortened(&batch.worker),
                job_type: shortened(&batch.job_type),
                tenant_id: process.tenant_id.clone(),
                process_id: process.process_id.clone(),
            };
            let seen = Occurrences {
                principal: Arc::clone(principal),
                last: SystemTime::now(),
                count: skips.get(&skip).map_or(1, |seen| seen.count + 1),
            };
            skips.insert(skip, seen);
            if skips.len() > SKIPPED_WORKERS_MAX {
                let oldest = skips.values().map(|seen| seen.last).min();
                skips.retain(|_, seen| Some(seen.last) != oldest);
            }
        }
    }

    /// The recent entries, by caller.
    pub fn recent(&self) -> BTreeMap<Skip, Occurrences> {
        let mut skips = self.skips.lock();
        skips.retain(|_, seen| seen.last.elapsed().unwrap_or_default() < SKIPPED_WORKER_RETENTION);
        skips.clone()
    }

    /// The number of activations that have skipped jobs.
    pub fn activations(&self) -> u64 {
        self.activations.load(Ordering::Relaxed)
    }
}
