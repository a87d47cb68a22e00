//! A moment that can be restored: a base, and the journal behind it up to a cut.

use std::fmt;

use skep_protocol::{CutId, Index};

use crate::format::manifest::PartitionManifest;
use crate::ids::PartitionId;
use crate::journal::names::{JournalName, SegmentName, cover};
use crate::journal::place::LogPlace;
use crate::restore::partition::RestorableBackup;

/// A moment that can be restored.
#[derive(Clone, Debug)]
pub struct Moment {
    /// The backup to begin with.
    pub base: RestorableBackup,
    /// Where the journal behind it ends; `None` for the backup itself.
    pub cut: Option<CutId>,
    /// The timeline in which the moment lies, if it is known.
    pub timeline: Option<String>,
    /// The time of the cut or of the backup's checkpoint, in milliseconds since 1970.
    pub time_ms: u64,
    /// The time of the latest cut or checkpoint that was found: what lies between is left out.
    pub newest_ms: u64,
    /// Why later moments cannot be restored, if the journal goes on behind a gap.
    pub gap: Option<JournalGap>,
    /// What to read behind the base, in order: one for each timeline.
    pub(crate) stretches: Vec<Stretch>,
    /// The empty states of the partitions that were added between the base and the cut.
    pub(crate) grown: Vec<PartitionManifest>,
}

impl Moment {
    /// The backup itself.
    pub(crate) fn of(base: RestorableBackup) -> Moment {
        let time_ms = base.time_ms();
        Moment {
            timeline: timeline_of(&base).map(str::to_owned),
            base,
            cut: None,
            time_ms,
            newest_ms: time_ms,
            gap: None,
            stretches: Vec::new(),
            grown: Vec::new(),
        }
    }

    /// The number of partitions that partition 1 counts at this moment.
    pub fn partition_count(&self) -> u32 {
        self.base.cluster.partition_count + self.grown.len() as u32
    }

    /// The state from which the journal of each partition continues, in order. It is empty for a
    /// partition that was added after the base.
    pub fn manifests(&self) -> impl Iterator<Item = &PartitionManifest> {
        self.base.partitions.iter().chain(&self.grown)
    }

    /// One of [`Moment::manifests`].
    pub fn manifest(&self, partition: PartitionId) -> Option<&PartitionManifest> {
        self.manifests()
            .find(|manifest| manifest.identity.partition == partition)
    }

    /// The bytes of the journal that a restore of this partition reads.
    pub fn journal_bytes(&self, partition: PartitionId) -> u64 {
        let parts = self.stretches.iter().filter_map(|one| one.part(partition));
        parts.map(Part::bytes).sum()
    }
}

/// The timeline of a backup, if all its partitions know the place of their checkpoints in it.
pub(crate) fn timeline_of(base: &RestorableBackup) -> Option<&str> {
    let mut places = base.partitions.iter().map(|manifest| manifest.log.as_ref());
    let first = places.next()??;
    let is_same = |place: Option<&crate::format::manifest::LogOfCheckpoint>| {
        place.is_some_and(|place| place.timeline == first.timeline)
    };
    places.all(is_same).then_some(&first.timeline)
}

/// The journal of one timeline, up to a cut.
#[derive(Clone, Debug)]
pub(crate) struct Stretch {
    pub(crate) timeline: String,
    pub(crate) cut: CutId,
    /// By partition, from 1: those that are counted at the cut.
    pub(crate) parts: Vec<Part>,
}

impl Stretch {
    pub(crate) fn part(&self, partition: PartitionId) -> Option<&Part> {
        self.parts
            .iter()
            .find(|part| part.journal.partition == partition)
    }
}

/// The journal of a partition behind a place.
#[derive(Clone, Debug)]
pub(crate) struct Part {
    pub(crate) journal: JournalName,
    /// Where it goes on.
    pub(crate) start: LogPlace,
    /// The segments that are needed, and others with the same entries.
    pub(crate) names: Vec<SegmentName>,
}

impl Part {
    fn bytes(&self) -> u64 {
        let needed = cover(&self.names, self.start.next.0);
        needed.iter().map(|name| name.bytes).sum()
    }

    /// The index from which on entries are needed.
    pub(crate) const fn from(&self) -> Index {
        self.start.next
    }
}

/// Something that the journal of a partition lacks. Later moments need another base.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JournalGap {
    /// The partition.
    pub partition: PartitionId,
    /// The last moment before it, in milliseconds since 1970.
    pub after_ms: u64,
    /// What is missing.
    pub reason: String,
    /// Whether it is stored, but damaged.
    pub is_damage: bool,
}

impl fmt::Display for JournalGap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (partition, after) = (self.partition, shown(self.after_ms));
        let reason = &self.reason;
        write!(
            f,
            "the log archive of partition {partition} has a gap after {after}: {reason}"
        )
    }
}

/// A time for people.
pub fn shown(ms: u64) -> String {
    let ms = i64::try_from(ms).unwrap_or(i64::MAX);
    match jiff::Timestamp::from_millisecond(ms) {
        Ok(time) => time.to_string(),
        Err(_) => format!("{ms} ms since 1970"),
    }
}
