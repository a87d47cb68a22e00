//! Workers whose activations wait at the nodes, and the check that they miss no job.

use skep_engine::tables::{jobs, prefix};
use skep_partition::Parking;
use skep_protocol::access::JobScope;
use skep_protocol::node_message::JobWait;
use skep_protocol::values::JobBatch;
use skep_protocol::{Key, Tenant};
use skep_state::{KeyRange, KeyReader, Read, StateError, TableKey, Visit};

use super::Asked;
use super::tenants::WORKERS;
use crate::processes::JOB_TYPES;
use crate::violation::{Check, Violation};
use crate::world::{Place, Step, World};

/// Waiters of a node: few, so that jobs often find none.
const WAITERS_MAX: usize = 6;

fn activation(job_type: &str) -> JobBatch {
    JobBatch {
        job_type: job_type.into(),
        worker: "waiter".into(),
        fills_secrets: true,
        ..JobBatch::default()
    }
}

impl World {
    /// Sends a waiting activation to the presumed leader of each partition.
    pub(super) fn park_waiters(&mut self) {
        if !self.settings.has_waiters {
            return;
        }
        for partition in 0..self.partitions.len() {
            let node = self.addressee(partition);
            if self.host(Place { partition, node }).waiters.waiting() >= WAITERS_MAX {
                continue;
            }
            let job_type = *self.random.pick(&JOB_TYPES);
            let mut wanted = JobBatch {
                timeout: self.random.between(2_000, 60_000),
                max_jobs_to_activate: self.random.between(1, 4) as i32,
                ..activation(job_type)
            };
            let wait = JobWait {
                scope: self.some_worker(&mut wanted),
                wanted,
                only_new: self.random.chance(200),
            };
            let request = self.begin_request(Asked::Jobs);
            let mut led = self.partitions.iter().filter_map(|one| {
                one.hosts[node]
                    .replica
                    .as_ref()?
                    .is_leading()
                    .then_some(one.id)
            });
            let waiters = &self.partitions[partition].hosts[node].waiters;
            let arrival = (request.request, request.request.is_multiple_of(2));
            if let Parking::Ask(id) = waiters.park(&wait, request, arrival, &mut led) {
                let command = wait.scope.activate(wait.wanted);
                self.schedule(0, Step::Command(id.0 as usize - 1, command, request));
            }
        }
    }

    /// Checks that a leader has no job of a type for which its node would park a poll.
    pub fn check_drained(&self, place: Place) -> Check {
        let partition = &self.partitions[place.partition];
        let (id, host) = (partition.id, &partition.hosts[place.node]);
        let is_checked = self.settings.has_waiters && !host.replaced_unheard;
        let Some(replica) = host
            .replica
            .as_ref()
            .filter(|one| is_checked && one.is_idle_leader())
        else {
            return Ok(());
        };
        for job_type in JOB_TYPES {
            for (worker, scope) in &*WORKERS {
                let undrained =
                    host.waiters
                        .undrained(&activation(job_type), scope, &mut [id].into_iter());
                let failed = |error: StateError| Violation::new("state", error.to_string());
                if undrained.is_empty()
                    && has_job(&replica.inspect().state, job_type, scope).map_err(failed)?
                {
                    let text = format!(
                        "partition {id} counts as drained for worker '{worker}', but has a job of type {job_type}"
                    );
                    return Err(Violation::new("waiters", text));
                }
            }
        }
        Ok(())
    }
}

/// Whether a job of a scope waits for a worker without a lease.
fn has_job(state: &dyn Read, job_type: &str, scope: &JobScope) -> Result<bool, StateError> {
    let mut keys = Vec::new();
    for table in [prefix::ACTIVATABLE_JOBS, prefix::PROCESS_JOBS] {
        let queue = TableKey::new(table).text(job_type);
        let end = queue.end();
        let range = KeyRange {
            from: queue.as_bytes(),
            to: Some(&end),
        };
        state.scan(range, &mut |key, _| {
            // A reader skips one byte.
            keys.push(Key(KeyReader::new(&key[key.len() - 9..]).i64()));
            Visit::Next
        })?;
    }
    for key in keys {
        let job = jobs::get(state, key)?.expect("a queued job exists").job;
        if job.lease_token.is_empty()
            && scope.includes(&Tenant::from_stored(&job.tenant), &job.bpmn_process_id)
        {
            return Ok(true);
        }
    }
    Ok(false)
}
