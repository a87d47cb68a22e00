//! Links an instance that comes back to the one that it continues, and remembers its rewinds.

use skep_protocol::values::{ProcessInstanceRewind, Succession};
use skep_protocol::{Feature, Key, ProcessInstanceRewindIntent};

use super::replace::Present;
use crate::limits::REWIND_POINTS_KEPT_MAX;
use crate::past::PastInstance;
use crate::processing::{Processing, Result};
use crate::tables::element_instances;
use crate::tables::returned::{self, Returned, Rewound};

/// Where a past instance comes from.
pub(super) struct Lineage {
    /// Its key and those of its called instances, at the point.
    at_point: Vec<Key>,
    /// For a rewind its last successor, if it has one; otherwise the instance itself.
    last: Key,
    /// Whether that still runs.
    is_running: bool,
}

impl Lineage {
    pub fn of(p: &Processing, past: &PastInstance) -> Result<Lineage> {
        let mut last = past.key();
        if past.rewind.is_some() {
            last = returned::lineage(p.txn, last)?.pop().unwrap_or(last);
        }
        Ok(Lineage {
            at_point: past.process_instances().collect(),
            last,
            is_running: element_instances::get(p.txn, last)?.is_some(),
        })
    }

    pub const fn last(&self) -> Key {
        self.last
    }

    /// The running instance that the past one replaces.
    pub fn running(&self) -> Option<Key> {
        self.is_running.then_some(self.last)
    }

    /// The called instances that have new keys. `past` has its final ones.
    pub fn called(&self, past: &PastInstance) -> Vec<Succession> {
        let pairs = self.at_point.iter().zip(past.process_instances()).skip(1);
        let renewed = pairs.filter(|(former, new)| *former != new);
        Vec::from_iter(renewed.map(|(former, new)| Succession {
            former_key: former.0,
            process_instance_key: new.0,
        }))
    }

    /// Stores the successors, and the point of a rewind. `past` has its final keys.
    pub fn store(&self, p: &mut Processing, past: &PastInstance) -> Result<()> {
        let earlier = returned::get(p.txn, self.last)?.unwrap_or_default();
        let former = std::iter::once(&self.last).chain(&self.at_point[1..]);
        let entry = Returned {
            time: p.now(),
            ..Returned::default()
        };
        for (&former, new) in former.zip(past.process_instances()) {
            let entry = Returned {
                process_instance_key: new.0,
                ..entry.clone()
            };
            if former != new {
                returned::set(p.txn, former, &entry)?;
            }
        }
        let mut points = earlier.points;
        points.extend(past.rewind.iter().map(|rewind| Rewound {
            point: rewind.instructions.point.clone(),
            point_time: rewind.time,
            time: p.now(),
        }));
        points.drain(..points.len().saturating_sub(REWIND_POINTS_KEPT_MAX));
        if !points.is_empty() {
            let entry = Returned {
                points,
                batch_operation_key: past.rewind.as_ref().map_or(0, |it| it.batch_operation_key),
                ..entry
            };
            returned::set(p.txn, past.key(), &entry)?;
        }
        Ok(())
    }

    /// The event for a past instance that still has its former keys.
    pub fn event(&self, past: &PastInstance, present: &Present) -> ProcessInstanceRewind {
        let event = ProcessInstanceRewind {
            key_at_point: past.key().0,
            former_key: if self.is_running { 0 } else { self.last.0 },
            ..ProcessInstanceRewind::default()
        };
        let Some(rewind) = &past.rewind else {
            return event;
        };
        ProcessInstanceRewind {
            batch_operation_key: rewind.batch_operation_key,
            point_time: rewind.time,
            reason: rewind.instructions.reason.clone(),
            abandoned: rewind.since.path.clone(),
            reinstated: rewind.since.marked.clone(),
            replaced: present.replaced(past),
            ..event
        }
    }
}

/// Gives the elements the first key of their process instance, if that gets another one.
pub(super) fn note_original_keys(p: &Processing, past: &mut PastInstance, present: &Present) {
    for element in &mut past.elements {
        let own = element.instance.process_instance_key;
        if p.supports(Feature::Rewinds) && present.kept_keys.get(&own) != Some(&own) {
            let given = element.instance.given.get_or_insert_default();
            if given.original_key == 0 {
                given.original_key = own;
            }
        }
    }
}

/// Writes REWOUND.
pub(super) fn tell(p: &mut Processing, key: Key, mut event: ProcessInstanceRewind) {
    if p.supports(Feature::Rewinds) {
        event.process_instance_key = key.0;
        p.event(key, ProcessInstanceRewindIntent::Rewound, event);
    }
}
