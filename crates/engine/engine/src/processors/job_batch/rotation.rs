//! Serves the tenants of an activation round-robin, so that neither the backlog nor the priorities of
//! one delay the others.
//!
//! **Invariant**: the result does not depend on which empty queues are remembered.

use skep_protocol::access::IdSet;
use skep_protocol::values::{JobBatch, SkippedProcess};
use skep_protocol::{Command, Key, Tenant};
use smallvec::SmallVec;

use super::turn::Turn;
use crate::behaviours::job_pauses;
use crate::limits::SKIPPED_PROCESSES_MAX;
use crate::processing::{Processing, Result};
use crate::tables::jobs::{self, ProcessQueue};

type Tenants = SmallVec<Tenant, 2>;

/// The jobs of all tenants of an activation's rights, or else of its own tenant.
pub(super) struct Rotation<'a> {
    command: &'a Command,
    wanted: &'a JobBatch,
    /// The permitted processes.
    pub processes: &'a IdSet,
    /// The tenants that have not had a turn; the last is next.
    waiting: Tenants,
    turns: SmallVec<Turn<'a>, 1>,
    current: usize,
}

impl<'a> Rotation<'a> {
    /// The key of the batch decides the order of the tenants.
    pub fn new(
        p: &mut Processing,
        command: &'a Command,
        wanted: &'a JobBatch,
        key: Key,
    ) -> Result<Rotation<'a>> {
        let mut waiting = tenants(p, command, &wanted.job_type)?;
        if let Some(paused) = job_pauses::tenants(p, &wanted.job_type)? {
            waiting.retain(|tenant| !paused.contains(tenant.id()));
        }
        waiting.sort_by_cached_key(|tenant| shuffled(tenant, key));
        let rights = command.rights.as_ref();
        Ok(Rotation {
            command,
            wanted,
            processes: rights.map_or(&IdSet::All, |rights| rights.job_processes()),
            waiting,
            turns: SmallVec::new(),
            current: 0,
        })
    }

    /// The next job, of which the worker wants `wanted`. One from a shared queue may be forbidden.
    pub fn next(&mut self, p: &mut Processing, wanted: usize) -> Result<Option<Key>> {
        loop {
            if self.current == self.turns.len() {
                match self.waiting.pop() {
                    Some(tenant) => self.begin_turn(p, tenant),
                    None if self.turns.is_empty() => return Ok(None),
                    None => self.current = 0,
                }
            }
            let share = wanted.div_ceil(self.turns.len() + self.waiting.len());
            match self.turn().next(p, share)? {
                Some(key) => return Ok(Some(key)),
                None => self.turns.remove(self.current).end(p),
            }
        }
    }

    fn begin_turn(&mut self, p: &mut Processing, tenant: Tenant) {
        let with_lease = self.wanted.with_lease;
        let mut turn = Turn::of_processes(p, &self.wanted.job_type, tenant, |queue| {
            (with_lease || !queue.is_leased) && self.processes.contains(&queue.process_id)
        });
        turn.add_shared(p, with_lease);
        self.turns.push(turn);
    }

    /// The turn that gave the last job.
    pub fn turn(&mut self) -> &mut Turn<'a> {
        &mut self.turns[self.current]
    }

    /// Continues with the next tenant.
    pub fn advance(&mut self) {
        self.current += 1;
    }

    /// Remembers where the queues start now.
    pub fn end(&mut self, p: &mut Processing) {
        self.turns.drain(..).for_each(|turn| turn.end(p));
    }

    /// The first forbidden processes that have waiting jobs in the activation's tenants.
    pub fn skipped(&self, p: &mut Processing) -> Result<Vec<SkippedProcess>> {
        let (mut skipped, job_type) = (Vec::new(), &self.wanted.job_type);
        if *self.processes == IdSet::All {
            return Ok(skipped);
        }
        for tenant in tenants(p, self.command, job_type)? {
            let fronts = p
                .remembered
                .process_fronts(job_type)
                .and_then(|all| all.get(&tenant));
            let ids = fronts
                .into_iter()
                .flatten()
                .map(|(queue, _)| &queue.process_id);
            let mut forbidden: Vec<_> = ids
                .filter(|id| !self.processes.contains(id))
                .cloned()
                .collect();
            forbidden.dedup();
            for process_id in forbidden {
                let is_own = |queue: &ProcessQueue| queue.process_id == process_id;
                let turn = Turn::of_processes(p, job_type, tenant.clone(), is_own);
                if has_job(p, turn)? {
                    skipped.push(SkippedProcess {
                        tenant_id: tenant.to_string(),
                        process_id: process_id.into(),
                    });
                }
                if skipped.len() == SKIPPED_PROCESSES_MAX {
                    return Ok(skipped);
                }
            }
        }
        Ok(skipped)
    }
}

/// The tenants of an activation that may have jobs, in ascending order.
fn tenants(p: &mut Processing, command: &Command, job_type: &str) -> Result<Tenants> {
    let Some(fronts) = p.remembered.process_fronts(job_type) else {
        let fronts = jobs::process_fronts(p.txn, job_type)?;
        p.remembered.set_process_fronts(job_type, fronts);
        return tenants(p, command, job_type);
    };
    let Some(rights) = &command.rights else {
        return Ok(Tenants::from([command.tenant.clone()]));
    };
    let mut found: Tenants = match &rights.tenants {
        // Iterates over the smaller set.
        IdSet::Only(ids) if ids.len() < fronts.len() => ids
            .iter()
            .map(|id| Tenant::from_stored(id))
            .filter(|one| fronts.contains_key(one))
            .collect(),
        _ => fronts
            .keys()
            .filter(|one| !one.is_default() && rights.has_tenant(one))
            .cloned()
            .collect(),
    };
    if rights.has_tenant(&Tenant::default()) {
        found.insert(0, Tenant::default());
    }
    Ok(found)
}

/// A hash that is the same on every machine.
fn shuffled(tenant: &Tenant, key: Key) -> u64 {
    let bytes = tenant.id().bytes().chain([0]);
    bytes.fold(key.0.unsigned_abs(), |hash, byte| {
        (hash ^ (hash >> 29) ^ u64::from(byte)).wrapping_mul(0x9e37_79b9_7f4a_7c15)
    })
}

/// Whether a turn has a job of an instance that is not banned.
fn has_job(p: &mut Processing, mut turn: Turn) -> Result<bool> {
    let mut found = false;
    while !found && let Some(key) = turn.next(p, 1)? {
        let instance = super::queued(p, key)?.job.process_instance_key;
        found = !p.banned.contains(p.txn, Key(instance))?;
    }
    turn.give_back();
    turn.end(p);
    Ok(found)
}
