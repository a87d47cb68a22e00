//! The order in which a tenant's jobs of a type are handed out: by priority, then by age, from all
//! queues that a worker may get jobs of.
//!
//! **Invariant**: a type whose jobs have neither priorities nor leases costs the read of its one
//! queue. That its other queues are empty is remembered.

use std::collections::VecDeque;

use skep_protocol::{Key, Tenant};
use skep_state::TableKey;
use smallvec::SmallVec;

use crate::processing::{Processing, Result};
use crate::tables::jobs::{self, Place, ProcessQueue, Queue};

/// Number of jobs to read at once: few queues are longer than a worker's request.
const LOOKED_UP_AT_ONCE: usize = 64;

/// The jobs that a worker may get, read as far as it needs them.
pub(super) struct Turn<'a> {
    job_type: &'a str,
    tenant: Tenant,
    lines: SmallVec<Line, 3>,
    /// The line of the last job, with its place.
    last: Option<(usize, Place)>,
}

/// A queue, read in pages.
struct Line {
    queue: Queue,
    /// Set for a process queue, which is read like [`Queue::Prioritized`].
    of_process: Option<ProcessQueue>,
    prefix: TableKey,
    page: VecDeque<Place>,
    /// Where the next page begins.
    next: Place,
    /// The first job that was left for other workers.
    left: Option<Place>,
    has_found: bool,
    has_ended: bool,
}

impl<'a> Turn<'a> {
    /// Reads the process queues that are `chosen`.
    pub fn of_processes(
        p: &mut Processing,
        job_type: &'a str,
        tenant: Tenant,
        chosen: impl Fn(&ProcessQueue) -> bool,
    ) -> Turn<'a> {
        let fronts = p
            .remembered
            .process_fronts(job_type)
            .and_then(|all| all.get(&tenant));
        let mut lines: SmallVec<Line, 3> = SmallVec::new();
        for (queue, next) in fronts
            .into_iter()
            .flatten()
            .filter(|(queue, _)| chosen(queue))
        {
            let prefix = queue.prefix(job_type, tenant.stored());
            lines.push(Line {
                of_process: Some(queue.clone()),
                ..Line::new(Queue::Prioritized, prefix, *next)
            });
        }
        lines.sort_unstable_by_key(|line| line.next);
        Turn {
            job_type,
            tenant,
            lines,
            last: None,
        }
    }

    /// Adds the queues that all processes of the default tenant share.
    pub fn add_shared(&mut self, p: &Processing, with_lease: bool) {
        let job_type = self.job_type;
        let queues = match (self.tenant.is_default(), with_lease) {
            (false, _) => &[][..],
            (true, true) => &[Queue::Usual, Queue::Prioritized, Queue::Leased][..],
            (true, false) => &[Queue::Usual, Queue::Prioritized][..],
        };
        let lines = queues.iter().map(|&queue| {
            let prefix = queue.of_type(job_type);
            let next = match queue {
                Queue::Usual => Place::usual(p.remembered.front(&prefix)),
                _ => p.remembered.ranked_front(&prefix).unwrap_or(Place::FIRST),
            };
            Line::new(queue, prefix, next)
        });
        self.lines.extend(lines);
    }

    /// The next job, of which the worker wants `wanted`.
    pub fn next(&mut self, p: &Processing, wanted: usize) -> Result<Option<Key>> {
        let mut first: Option<(usize, Place)> = None;
        for (index, line) in self.lines.iter_mut().enumerate() {
            if line.page.is_empty() && first.is_some_and(|(_, other)| other < line.next) {
                continue;
            }
            let place = line.first(p, wanted)?;
            if let Some(place) = place
                && first.is_none_or(|(_, other)| place < other)
            {
                first = Some((index, place));
            }
        }
        self.last = first;
        if let Some((index, _)) = first {
            self.lines[index].page.pop_front();
        }
        Ok(first.map(|(_, place)| place.key))
    }

    /// Number of further jobs that have been read already.
    pub fn known(&self) -> usize {
        self.lines.iter().map(|line| line.page.len()).sum()
    }

    /// Returns the last job to its queue.
    pub fn give_back(&mut self) {
        if let Some((index, place)) = self.last.take() {
            self.lines[index].page.push_front(place);
        }
    }

    /// Leaves the last job to other workers, although this one looks at later jobs. Without this, a
    /// job that was not handed out is never looked at again.
    pub fn leave(&mut self) {
        if let Some((index, place)) = self.last {
            let left = &mut self.lines[index].left;
            *left = Some(left.map_or(place, |first| first.min(place)));
        }
    }

    /// Remembers where the queues start now.
    pub fn end(self, p: &mut Processing) {
        for line in self.lines {
            let front = line.page.front().copied().unwrap_or(line.next);
            let front = line.left.map_or(front, |left| left.min(front));
            if let Some(queue) = line.of_process {
                set_process_front(p, self.job_type, &self.tenant, queue, front);
                continue;
            }
            match line.queue {
                Queue::Usual if line.has_found => {
                    // However few: one old entry in the store would make every request read it.
                    p.remembered.set_front(&line.prefix, front.key);
                }
                Queue::Usual => {}
                Queue::Prioritized | Queue::Leased => {
                    p.remembered.passed_ranked(&line.prefix, front);
                }
            }
        }
    }
}

/// Empty queues are forgotten, so that idle tenants cost nothing.
fn set_process_front(
    p: &mut Processing,
    job_type: &str,
    tenant: &Tenant,
    queue: ProcessQueue,
    front: Place,
) {
    if let Some(all) = p.remembered.process_fronts(job_type)
        && let Some(fronts) = all.get_mut(tenant)
    {
        match front == Place::LAST {
            true => fronts.remove(&queue),
            false => fronts.insert(queue, front),
        };
        if fronts.is_empty() {
            all.remove(tenant);
        }
    }
}

impl Line {
    fn new(queue: Queue, prefix: TableKey, next: Place) -> Line {
        Line {
            queue,
            of_process: None,
            prefix,
            page: VecDeque::new(),
            next,
            left: None,
            has_found: false,
            has_ended: next == Place::LAST,
        }
    }

    fn first(&mut self, p: &Processing, wanted: usize) -> Result<Option<Place>> {
        if self.page.is_empty() && !self.has_ended {
            let limit = LOOKED_UP_AT_ONCE.min(wanted);
            let page = jobs::activatable(p.txn, self.queue, &self.prefix, self.next, limit)?;
            self.has_found |= !page.is_empty();
            self.has_ended = page.len() < limit;
            self.next = match (page.last(), self.queue) {
                (_, Queue::Prioritized | Queue::Leased) if self.has_ended => Place::LAST,
                (Some(last), _) => last.after(),
                (None, _) => self.next,
            };
            self.page = page.into();
        }
        Ok(self.page.front().copied())
    }
}
