//! Decides where an exporter continues: `docs/internals/exporters.md`.
//!
//! **Invariants**
//! - [`decide`] is pure, and the only place where a sink is accepted or refused.
//! - A record that it passes over is in the sink, is not due, or is in the gap that it reports.

mod decider;
mod history;
#[cfg(test)]
mod tests;

use skep_protocol::Position;
use skep_protocol::routing::DEPLOYMENT_PARTITION;

use crate::epochs::Agreement;
use crate::limits::{OWNER_SILENCE, TAKEOVER_GRACE};
use crate::testkit::Bug;
use crate::{Checkpoint, Claim, Descent, Gap, Relation, SinkKind, SinkState, Tenure};

pub use decider::Decider;
pub use history::{Available, History, Observed, Timelines};

/// What an exporter does with its sink.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Decision {
    /// This replica has everything that the sink lacks.
    Continue(Resume),
    /// The sink first needs records from the log archive.
    Rewind(Resume),
    /// The sink lacks records that nothing has any more.
    Gap(Gap, Resume),
    /// Nothing may be written.
    Refuse(Refusal),
}

/// Where the export continues.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Resume {
    /// The sink needs what follows this position.
    pub after: Position,
    /// What it has now.
    pub content: Content,
}

/// How the contents of a sink relate to the partition's history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Content {
    /// It has none.
    Empty,
    /// They are a part of it.
    Prefix,
    /// They agree up to this position, and continue on an abandoned branch.
    Branched(Position),
    /// Nothing is known.
    Unrelated,
}

/// Why an exporter must not write to its sink.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// It is another cluster's.
    #[error(
        "the sink has the history of another cluster or of a restored copy; give one of them another 'schema' or another 'index.prefix'. If a copy has taken it from this cluster, stop the copy and run 'skep exporters enable' (see 'Recovery' in docs/guides/exporters.md). If it is this cluster's after all, the sink's guide says how to reset its position"
    )]
    Foreign,
    /// A later timeline has it.
    #[error(
        "a later timeline of the backup store has taken the sink over, so this cluster must not write to it; see 'skep backup timeline'. If this data is the one to keep, stop the other cluster and take over the store (see 'Store ownership' in docs/reference/management-api.md). A site that a promotion or a switchover has replaced can only return as a standby"
    )]
    Superseded,
    /// Its last writer may still run.
    #[error(
        "waiting {} s to see whether the sink's last writer has stopped, which may be a newer leader, or the original or a copy of this cluster; if this lasts, stop the copy",
        OWNER_SILENCE.as_secs()
    )]
    AwaitsSilence,
    /// Its last writer was seen running.
    #[error(
        "another cluster was seen exporting to the sink; give this one another 'schema' or another 'index.prefix'. To take the sink, stop the other cluster and run 'skep exporters enable' for this exporter"
    )]
    Contested,
    /// Partition 1 decides, so that two clusters do not divide a sink between them.
    #[error(
        "waiting until the exporter of partition 1 has recorded this cluster and its partitions in the sink. If that is refused, stop the sink's other writer, or choose another 'schema' or another 'index.prefix'"
    )]
    AwaitsFirstPartition,
}

/// Decides what an exporter does with a sink that it has just read.
pub fn decide(checkpoint: &Checkpoint, sink: &SinkState, history: &History) -> Decision {
    let found = match history.kind.keeps_position() {
        true => admit(checkpoint, sink, history),
        false => Ok(Content::Prefix),
    };
    let content = match found {
        Ok(content) => content,
        Err(refusal) => return Decision::Refuse(refusal),
    };
    let Available { after, end, .. } = history.available;
    if (content, history.kind) == (Content::Unrelated, SinkKind::Rows) {
        // Rows of undone work may stay, and deletions may be missing.
        let (first, last) = (Position(1), end.max(Position(1)));
        let after = end;
        return Decision::Gap(Gap { first, last }, Resume { after, content });
    }
    let has = match (&sink.claim, content) {
        (None, Content::Prefix) => checkpoint.exported,
        (None, _) if Bug::EmptySinkIsNew.is_planted() => after,
        (Some(claim), Content::Prefix) if Bug::PositionTrusted.is_planted() => claim.position,
        (Some(claim), Content::Prefix) => claim.complete,
        (Some(claim), Content::Branched(at)) if claim.complete < claim.position => {
            claim.complete.min(at)
        }
        // A sink keeps the records of a branch that the cluster has returned to.
        (Some(_), Content::Branched(at)) => at.max(history.timelines.retained().min(after)),
        _ => Position(0),
    };
    // A sink from before the latest replay lacks the replayed records.
    let replayed = sink.claim.as_ref().and_then(|claim| claim.replayed);
    let has = match replayed.zip(checkpoint.replay) {
        Some(((id, at), replay)) if id == replay.id && at < replay.at => has.min(at),
        // It may lack earlier replays too.
        Some(((id, _), replay)) if id < replay.id => Position(0),
        _ => has,
    };
    let has = has.max(start(checkpoint, sink).max(history.beginning).min(end));
    let resume = |after| Resume { after, content };
    match history.available.has_archive {
        _ if has >= after => Decision::Continue(resume(has)),
        true => Decision::Rewind(resume(has)),
        false => {
            let (first, last) = (has.next(), after);
            Decision::Gap(Gap { first, last }, resume(after))
        }
    }
}

/// The position after which the sink is due all records. That of an older sink is unknown.
fn start(checkpoint: &Checkpoint, sink: &SinkState) -> Position {
    let is_older = sink.claim.is_some() && checkpoint.tenure == Tenure::Never;
    checkpoint.start.filter(|_| !is_older).unwrap_or_default()
}

/// What a sink that stores its position has, if the cluster may write to it.
fn admit(checkpoint: &Checkpoint, sink: &SinkState, history: &History) -> Result<Content, Refusal> {
    let Some(claim) = &sink.claim else {
        follow_first_partition(sink, history)?;
        // Its owner may be about to fill it again.
        let waits = history.observed.was_foreign && history.observed.silent < OWNER_SILENCE;
        return if waits {
            Err(Refusal::AwaitsSilence)
        } else {
            Ok(Content::Empty)
        };
    };
    let Some(timeline) = claim.timeline else {
        return Ok(Content::Unrelated);
    };
    let is_own = timeline == history.timeline;
    let content = match is_own {
        true => Content::Prefix,
        false => by_timelines(claim, history)?,
    };
    let is_renamed = history.timelines.descent == Descent::Start && content == Content::Unrelated;
    let is_same_log = is_own || is_renamed;
    let (content, doubt) = by_epochs(claim, content, history, is_same_log)?;
    let content = match history.observed.is_refuted {
        true => Content::Unrelated,
        false => content,
    };
    // A cluster that began empty and has never had a sink cannot have left its history there.
    if !is_own && is_renamed && content == Content::Unrelated && checkpoint.tenure == Tenure::Never
    {
        return Err(Refusal::Foreign);
    }
    let doubt = match is_successor(checkpoint, claim, history) {
        true => doubt,
        false => Some(Writer::OtherCluster),
    };
    if let Some(writer) = doubt {
        await_silence(checkpoint, history, writer)?;
        if !is_own && history.partition != DEPLOYMENT_PARTITION {
            follow_first_partition(sink, history)?;
        }
    }
    Ok(content)
}

/// Who may still write to a sink.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Writer {
    NewerLeader,
    OtherCluster,
}

/// Whether the sink's last writer is known to have stopped or to be fenced.
fn is_successor(checkpoint: &Checkpoint, claim: &Claim, history: &History) -> bool {
    let has_sink = checkpoint.tenure == Tenure::Current;
    match history.timelines.descent {
        _ if claim.timeline == Some(history.timeline) => has_sink,
        Descent::Undo if history.timelines.claim != Relation::Foreign => has_sink,
        _ if has_left(claim, history).is_some() => false,
        Descent::Switchover => true,
        Descent::Start | Descent::InPlace | Descent::Undo => has_sink,
        Descent::Promotion | Descent::Copy => false,
    }
}

/// If the sink has left the current timeline: up to where it has its contents.
fn has_left(claim: &Claim, history: &History) -> Option<Position> {
    let own = claim.earlier.iter().find(|one| one.0 == history.timeline);
    own.map(|one| one.1)
}

fn await_silence(
    checkpoint: &Checkpoint,
    history: &History,
    writer: Writer,
) -> Result<(), Refusal> {
    let observed = &history.observed;
    // A former primary needs a moment to learn of the promotion.
    let grace = match history.timelines.descent {
        Descent::Promotion => OWNER_SILENCE,
        _ => TAKEOVER_GRACE,
    };
    if checkpoint.contested_until > observed.change
        || writer == Writer::OtherCluster && observed.beating > grace
    {
        return Err(Refusal::Contested);
    }
    match observed.silent < OWNER_SILENCE {
        true => Err(Refusal::AwaitsSilence),
        false => Ok(()),
    }
}

fn follow_first_partition(sink: &SinkState, history: &History) -> Result<(), Refusal> {
    let Some(owner) = sink.owner else {
        return Ok(());
    };
    match history.timelines.owner {
        Relation::Foreign => Err(Refusal::Foreign),
        Relation::Superseded => Err(Refusal::Superseded),
        _ if owner.timeline != history.timeline => Err(Refusal::AwaitsFirstPartition),
        _ if history.partition.0 <= owner.partition_count => Ok(()),
        _ if history.may_be_added => Err(Refusal::AwaitsFirstPartition),
        // Below feature level 4, clusters without a backup store share a timeline.
        _ => Err(Refusal::Foreign),
    }
}

/// What the recorded timelines say about a sink that is not on the current one.
fn by_timelines(claim: &Claim, history: &History) -> Result<Content, Refusal> {
    let (timelines, observed) = (&history.timelines, &history.observed);
    let mut earlier = timelines.earlier.iter().map(|one| one.0);
    let latest_known = earlier.find(|one| *one != Relation::Unrecorded);
    let is_strange = matches!(timelines.claim, Relation::Foreign | Relation::Unrecorded);
    if is_strange
        && observed.is_enabled_again
        && !timelines.is_superseded
        && let Some(until) = has_left(claim, history)
    {
        return Ok(Content::Branched(until));
    }
    match (timelines.claim, latest_known) {
        (Relation::Ancestor, _) => Ok(Content::Prefix),
        (Relation::Branched(at), _) => Ok(Content::Branched(at)),
        (Relation::Superseded, _) | (Relation::Unrecorded, Some(Relation::Superseded)) => {
            Err(Refusal::Superseded)
        }
        (Relation::Foreign, _) | (Relation::Unrecorded, None | Some(Relation::Foreign)) => {
            Err(Refusal::Foreign)
        }
        // This process has written it, before its timeline got another id.
        _ if observed.held_as == claim.timeline => Ok(Content::Prefix),
        // Two running clusters must not take the sink from each other in turn.
        _ if observed.held_as == Some(history.timeline) => Err(Refusal::Foreign),
        _ => Ok(Content::Unrelated),
    }
}

/// Corrects that by the epochs of both sides, since timelines do not tell all histories apart. If
/// no timeline explains a difference, the sink has had a writer that this log does not know.
fn by_epochs(
    claim: &Claim,
    content: Content,
    history: &History,
    is_same_log: bool,
) -> Result<(Content, Option<Writer>), Refusal> {
    let compare = |position| {
        let epochs = history.epochs.as_ref();
        epochs.map_or(Agreement::Undecided, |(ours, end)| {
            ours.compare(*end, &claim.epochs, position)
        })
    };
    let content = match (content, history.timelines.retained()) {
        (Content::Unrelated, _) if compare(claim.position) == Agreement::Contained => {
            Content::Prefix
        }
        // The store may lack the sink's timeline, but have one of its earlier ones.
        (Content::Unrelated, agreed) if agreed > Position(0) => Content::Branched(agreed),
        _ => content,
    };
    let branch = |agreed: Option<Position>| agreed.map_or(Content::Unrelated, Content::Branched);
    let (verified, mut writer) = match compare(match content {
        Content::Branched(at) => at,
        _ => claim.position,
    }) {
        Agreement::Contained | Agreement::Undecided => (content, None),
        Agreement::Foreign if history.timelines.is_shared => return Err(Refusal::Foreign),
        // A rollback has undone all that the sink knows, perhaps with the partition itself.
        Agreement::Foreign => (Content::Branched(Position(0)), Some(Writer::OtherCluster)),
        Agreement::Ahead(agreed) => (branch(agreed), Some(Writer::NewerLeader)),
        Agreement::Diverged(agreed) => (branch(agreed), Some(Writer::OtherCluster)),
    };
    let election = claim.epochs.election().filter(|_| is_same_log);
    match &history.epochs {
        Some((ours, _)) if ours.contradicts(election) => writer = Some(Writer::OtherCluster),
        Some((ours, _)) if ours.precedes(election) => writer = writer.or(Some(Writer::NewerLeader)),
        _ => {}
    }
    let is_explained = !is_same_log && content != Content::Prefix;
    Ok((verified, writer.filter(|_| !is_explained)))
}
