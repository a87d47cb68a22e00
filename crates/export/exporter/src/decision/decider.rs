//! Collects the facts for a decision, and records its consequences in the checkpoint.

use std::sync::Arc;
use std::time::Instant;

use skep_protocol::{PartitionId, Position};

use super::{Available, Decision, History, Observed, Refusal, Timelines, decide, start};
use crate::{
    CheckpointStore, Claim, Content, Epochs, ExportError, Lineage, SinkKind, SinkPosition,
    SinkState, Status, Tenure,
};

/// Makes the decisions of one exporter of one partition.
pub struct Decider {
    kind: SinkKind,
    partition: PartitionId,
    status: Arc<Status>,
    lineage: Arc<dyn Lineage>,
    store: Option<Arc<dyn CheckpointStore>>,
    /// The partition's epochs, as of the last decision.
    epochs: Option<Epochs>,
    /// The timeline of the last decision, and that of the last write.
    decided_as: Option<u64>,
    held_as: Option<u64>,
    /// The change of the exporter under which the sink was first refused.
    refused_under: Option<u64>,
    was_foreign: bool,
    refuted: Option<(Option<u64>, Position, i64)>,
    watch: Option<Watch>,
}

/// A heartbeat that is watched while the sink is refused.
struct Watch {
    change: u64,
    heartbeat: i64,
    since: Instant,
    changed_at: Instant,
}

impl Decider {
    /// For the exporter with this status. Without a store, it inherits nothing.
    pub fn new(
        kind: SinkKind,
        partition: PartitionId,
        status: Arc<Status>,
        lineage: Arc<dyn Lineage>,
        store: Option<Arc<dyn CheckpointStore>>,
    ) -> Decider {
        Decider {
            kind,
            partition,
            status,
            lineage,
            store,
            epochs: None,
            decided_as: None,
            held_as: None,
            refused_under: None,
            was_foreign: false,
            refuted: None,
            watch: None,
        }
    }

    /// The partition's timelines and log archive.
    pub fn lineage(&self) -> &Arc<dyn Lineage> {
        &self.lineage
    }

    /// The partition's epochs, as of the last decision; `None` without an index.
    pub const fn epochs(&self) -> Option<&Epochs> {
        self.epochs.as_ref()
    }

    /// Determines where an exporter starts, when it first leads. This needs no contact with the
    /// sink; `last` is the last record of one on this node.
    pub fn settle(&self, last: Option<SinkPosition>) -> Result<(), ExportError> {
        let mut found = self.status.checkpoint();
        if found.is_settled {
            return Ok(());
        }
        if let Some(store) = &self.store {
            let inherited = found.inherit(&**store, &*self.lineage, last);
            inherited.map_err(ExportError::Archive)?;
        }
        found.settle();
        self.status.commit(|own| {
            own.merge(&found);
            (own.exported, own.is_settled) = (found.exported, true);
        })
    }

    /// Notes that the log has no record like the last one of this claim.
    pub fn refute(&mut self, claim: &Claim) {
        self.refuted = Some((claim.timeline, claim.position, claim.time));
    }

    /// Decides. A gap is stored before the sink can pass it; the caller logs it.
    pub fn decide(
        &mut self,
        sink: &SinkState,
        available: Available,
    ) -> Result<Decision, ExportError> {
        let history = self.history(sink, available)?;
        let checkpoint = self.status.checkpoint();
        assert!(checkpoint.is_settled, "an exporter is settled first");
        let decision = decide(&checkpoint, sink, &history);
        let change = history.observed.change;
        self.decided_as = Some(history.timeline);
        self.epochs = history.epochs.map(|known| known.0);
        match decision {
            Decision::Refuse(refusal) => {
                self.refused_under.get_or_insert(change);
                if matches!(refusal, Refusal::Foreign | Refusal::Contested) {
                    (self.was_foreign, self.watch) = (true, None);
                }
                if refusal == Refusal::Contested {
                    let until = change.saturating_add(1).max(checkpoint.contested_until);
                    self.status.commit(|own| own.contested_until = until)?;
                }
            }
            Decision::Continue(resume) | Decision::Rewind(resume) | Decision::Gap(_, resume) => {
                let mut start = start(&checkpoint, sink);
                if (self.kind, resume.content) == (SinkKind::Rows, Content::Empty) {
                    // It gets everything that the index has.
                    start = start.min(available.after);
                }
                let has_sink = checkpoint.tenure == Tenure::Current;
                if self.kind.keeps_position() && !(has_sink && checkpoint.start == Some(start)) {
                    self.status.commit(|own| {
                        own.lower_start(start);
                        own.tenure = Tenure::Current;
                    })?;
                }
            }
        }
        if let Decision::Gap(gap, _) = decision {
            self.status.add_gap(gap);
            self.status.store()?;
        }
        Ok(decision)
    }

    /// Notes that this replica does not export, so that its own cluster may move the heartbeat.
    pub const fn follow(&mut self) {
        self.watch = None;
    }

    /// Notes that the sink has accepted a position that follows the last decision.
    pub const fn has_written(&mut self) {
        (self.held_as, self.was_foreign) = (self.decided_as, false);
        (self.refused_under, self.refuted, self.watch) = (None, None, None);
    }

    fn history(
        &mut self,
        sink: &SinkState,
        mut available: Available,
    ) -> Result<History, ExportError> {
        let lineage = Arc::clone(&self.lineage);
        let (mut timeline, mut timelines, mut epochs) = (0, Timelines::default(), None);
        let has = match &sink.claim {
            _ if !self.kind.keeps_position() => self.status.checkpoint().exported,
            claim => {
                timeline = lineage.claim_id(self.kind).map_err(ExportError::Archive)?;
                timelines = self.relate(sink, timeline).map_err(ExportError::Archive)?;
                let position = claim.as_ref().map_or(available.end, |one| one.position);
                let writer = claim.as_ref().and_then(|one| one.epochs.election());
                let known = lineage.epochs(position, writer);
                epochs = known.map_err(ExportError::Sink)?;
                match claim {
                    Some(claim) if claim.timeline == Some(timeline) => claim.complete,
                    Some(_) => Position(0),
                    None => self.status.checkpoint().start.unwrap_or_default(),
                }
            }
        };
        // An exporter that is up to date does not depend on the backup store.
        let is_behind = has < available.after;
        available.has_archive &= lineage.has_archive();
        // A sink without a position cannot wait for a store that refuses the cluster.
        if is_behind
            && available.has_archive
            && !self.kind.keeps_position()
            && let Some(store) = &self.store
        {
            available.has_archive = store.is_admitted().map_err(ExportError::Archive)?;
        }
        let beginning = match is_behind && available.has_archive {
            true => lineage.beginning().map_err(ExportError::Archive)?,
            false => Position(0),
        };
        Ok(History {
            kind: self.kind,
            partition: self.partition,
            may_be_added: lineage.may_be_added(),
            beginning,
            timeline,
            epochs,
            available,
            timelines,
            observed: self.observe(sink.claim.as_ref(), lineage.now()),
        })
    }

    fn relate(&self, sink: &SinkState, own: u64) -> Result<Timelines, String> {
        let mut timelines = Timelines::default();
        let relation = |timeline, position| match timeline == own {
            true => Ok(crate::Relation::Ancestor),
            false => self.lineage.relation(timeline, position),
        };
        let claim = sink.claim.as_ref();
        timelines.is_shared = claim
            .and_then(|one| one.timeline)
            .is_some_and(|id| self.lineage.is_shared(id));
        if claim.is_some_and(|claim| claim.timeline.is_none_or(|id| id == own)) {
            return Ok(timelines);
        }
        if let Some(owner) = sink.owner {
            timelines.owner = relation(owner.timeline, Position(0))?;
        }
        if let Some((claim, timeline)) = claim.and_then(|one| Some((one, one.timeline?))) {
            timelines.claim = relation(timeline, claim.position)?;
            for &(timeline, position) in &claim.earlier {
                let earlier = relation(timeline, position)?;
                timelines.earlier.push((earlier, position));
            }
            timelines.descent = self.lineage.descent()?;
            timelines.is_superseded = self.lineage.is_superseded()?;
        }
        Ok(timelines)
    }

    fn observe(&mut self, claim: Option<&Claim>, now: Instant) -> Observed {
        let (change, heartbeat) = (self.status.change(), claim.map_or(0, |one| one.heartbeat));
        // A heartbeat that goes back is that of a restored sink.
        self.watch
            .take_if(|watch| watch.change != change || watch.heartbeat > heartbeat);
        let watch = self.watch.get_or_insert(Watch {
            change,
            heartbeat,
            since: now,
            changed_at: now,
        });
        if watch.heartbeat != heartbeat {
            (watch.heartbeat, watch.changed_at) = (heartbeat, now);
        }
        let position = claim.map(|one| (one.timeline, one.position, one.time));
        Observed {
            change,
            is_enabled_again: self.refused_under.is_some_and(|under| under != change),
            was_foreign: self.was_foreign,
            held_as: self.held_as,
            is_refuted: self.refuted.is_some() && self.refuted == position,
            beating: watch.changed_at - watch.since,
            silent: now - watch.changed_at,
        }
    }
}
