//! Names of journals and of their segments. A listing says where the log continues and which cuts
//! there are, without reading any segment.

use futures::StreamExt;
use futures::future::try_join;
use skep_blob::{BlobError, BlobStore};
use skep_protocol::CutId;

use crate::ids::PartitionId;
use crate::limits::{LIVES_MAX, PARTITIONS_MAX};
use crate::retry::RetryPolicy;

pub(crate) const JOURNAL: &str = "journal";
const SUFFIX: &str = ".log";
/// Appended to the path of a segment in which a reader has found damage.
pub(crate) const SUSPECT: &str = ".damaged";

/// The journal of one log: that of a partition in a timeline.
///
/// Earlier releases let a partition begin another log in its timeline, after a repeated restore or
/// a loss of data. Its *life* then counted up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JournalName {
    pub(crate) timeline: String,
    pub(crate) partition: PartitionId,
    pub(crate) life: u32,
}

impl JournalName {
    /// The journal of a partition's first log.
    pub fn first(timeline: &str, partition: PartitionId) -> JournalName {
        JournalName {
            timeline: timeline.to_owned(),
            partition,
            life: 0,
        }
    }

    /// The journal of the log after this one.
    #[must_use]
    pub fn next(&self) -> JournalName {
        JournalName {
            life: self.life + 1,
            ..self.clone()
        }
    }

    /// Where its segments are.
    pub(crate) fn directory(&self) -> String {
        let JournalName {
            timeline,
            partition,
            life,
        } = self;
        let first = format!("{JOURNAL}/{timeline}/partition-{:05}", partition.0);
        match life {
            0 => first,
            life => format!("{first}.{life}"),
        }
    }

    /// The journal in a directory; `None` if it is none of ours.
    pub(crate) fn of_directory(directory: &str) -> Option<JournalName> {
        let (first, life) = life_of(directory);
        let (timeline, partition) = first.strip_prefix("journal/")?.split_once('/')?;
        let partition = partition.strip_prefix("partition-")?.parse().ok()?;
        let journal = JournalName {
            timeline: timeline.to_owned(),
            partition: PartitionId(partition),
            life,
        };
        (journal.directory() == directory).then_some(journal)
    }

    /// Whether the store has any of its segments.
    pub(crate) async fn exists(&self, store: &dyn BlobStore) -> Result<bool, BlobError> {
        let first = store.list(&self.directory()).next().await;
        Ok(first.transpose()?.is_some())
    }

    /// The journals of a partition in a timeline, the latest first.
    pub async fn all(
        store: &dyn BlobStore,
        timeline: &str,
        partition: PartitionId,
        retry: &RetryPolicy,
    ) -> Result<Vec<JournalName>, BlobError> {
        let mut found = Vec::new();
        let mut name = JournalName::first(timeline, partition);
        while found.len() < LIVES_MAX {
            // Two at a time, because there is nearly always exactly one.
            let next = name.next();
            let (has_first, has_second) = try_join(
                retry.run(|| name.exists(store)),
                retry.run(|| next.exists(store)),
            )
            .await?;
            if has_first {
                found.insert(0, name);
            }
            if !(has_first && has_second) {
                break;
            }
            name = next.next();
            found.insert(0, next);
        }
        Ok(found)
    }
}

/// The directory of a partition's first log in the timeline, and which life a directory has.
pub(crate) fn life_of(directory: &str) -> (&str, u32) {
    let life = directory.rsplit_once('.');
    let life = life.and_then(|(first, life)| Some((first, life.parse().ok()?)));
    life.unwrap_or((directory, 0))
}

/// What the name of a segment says.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SegmentName {
    /// Raft index of its first entry.
    pub(crate) first: u64,
    /// Raft index of its last entry.
    pub(crate) last: u64,
    /// Its latest cut, or [`CutId::NONE`].
    pub(crate) cut: CutId,
    /// The number of partitions, if its last entry is the batch of partition 1 that raises it.
    pub(crate) grows_to: Option<u32>,
    /// Length of the object, if it was listed.
    pub(crate) bytes: u64,
}

impl SegmentName {
    pub(crate) fn path(&self, journal: &JournalName) -> String {
        let directory = journal.directory();
        let SegmentName {
            first, last, cut, ..
        } = self;
        let growth = self.grows_to.map_or(String::new(), |to| format!("-{to}"));
        let cut = cut.0;
        format!("{directory}/{first:020}-{last:020}-{cut:013}{growth}{SUFFIX}")
    }

    /// Parses the last part of a path; `None` if a name is none of ours.
    pub(crate) fn parse(path: &str, bytes: u64) -> Option<SegmentName> {
        let name = path.rsplit('/').next()?.strip_suffix(SUFFIX)?;
        let mut parts = name.splitn(4, '-');
        let mut number = || parts.next()?.parse::<u64>().ok();
        let (first, last, cut) = (number()?, number()?, number()?);
        let cut = CutId(i64::try_from(cut).ok()?);
        let grows_to = parts.next().map(str::parse).transpose().ok()?;
        let is_valid = first <= last && grows_to <= Some(PARTITIONS_MAX);
        is_valid.then_some(SegmentName {
            first,
            last,
            cut,
            grows_to,
            bytes,
        })
    }
}

/// Segments that together have every entry from `from` on, up to the first one that is missing.
/// Two leaders may have stored the same entries, cut differently.
pub(crate) fn cover(names: &[SegmentName], from: u64) -> Vec<SegmentName> {
    let mut chosen: Vec<SegmentName> = Vec::new();
    let mut next = from;
    let mut longest: Option<SegmentName> = None;
    for name in names {
        if name.first > next {
            match longest.take() {
                Some(found) => {
                    next = found.last + 1;
                    chosen.push(found);
                }
                None => break,
            }
            if name.first > next {
                break;
            }
        }
        if name.last >= next && longest.is_none_or(|longest| longest.last < name.last) {
            longest = Some(*name);
        }
    }
    chosen.extend(longest);
    chosen
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(first: u64, last: u64) -> SegmentName {
        SegmentName {
            first,
            last,
            cut: CutId::NONE,
            grows_to: None,
            bytes: 0,
        }
    }

    #[test]
    fn a_life_is_known_by_its_directory() {
        let first = JournalName::first("t", PartitionId(3));
        let third = first.next().next();
        let expected = first.directory();
        assert_eq!(life_of(&third.directory()), (expected.as_str(), 2));
        assert_eq!(life_of(&expected), (expected.as_str(), 0));
        for journal in [first, third] {
            let found = JournalName::of_directory(&journal.directory());
            assert_eq!(found, Some(journal));
        }
        assert_eq!(JournalName::of_directory("journal/t/other"), None);
    }

    #[test]
    fn names_come_back_as_they_were() {
        let one = SegmentName {
            cut: CutId(1_766_066_587_000),
            ..name(7, 12)
        };
        let journal = JournalName::first("t", PartitionId(3));
        for journal in [journal.next(), journal] {
            let path = one.path(&journal);
            assert_eq!(SegmentName::parse(&path, 0), Some(one), "{path}");
        }
        let growing = SegmentName {
            grows_to: Some(6),
            ..one
        };
        let path = growing.path(&JournalName::first("t", PartitionId(1)));
        assert!(path.ends_with("12-1766066587000-6.log"), "{path}");
        assert_eq!(SegmentName::parse(&path, 0), Some(growing));
        assert_eq!(SegmentName::parse("a/1-2-3-99999.log", 0), None);
        for foreign in ["a/1-2.log", "a/1-2-3.tmp", "a/3-2-1.log", "a/x-2-3.log"] {
            assert_eq!(SegmentName::parse(foreign, 0), None, "{foreign}");
        }
    }

    #[test]
    fn the_cover_ends_at_the_first_missing_entry() {
        let names = |ranges: &[(u64, u64)]| {
            let mut names: Vec<_> = ranges.iter().map(|(a, b)| name(*a, *b)).collect();
            names.sort_unstable();
            names
        };
        for (there, from, expected) in [
            (&[][..], 1, &[][..]),
            (&[(2, 5)], 1, &[]),
            (&[(0, 5), (6, 9)], 2, &[(0, 5), (6, 9)]),
            (&[(0, 5), (7, 9)], 2, &[(0, 5)]),
            // Two leaders.
            (
                &[(0, 5), (3, 8), (6, 7), (9, 9)],
                0,
                &[(0, 5), (3, 8), (9, 9)],
            ),
            (
                &[(0, 5), (0, 9), (3, 20), (10, 12), (21, 22)],
                1,
                &[(0, 9), (3, 20), (21, 22)],
            ),
            (
                &[(0, 1), (0, 3), (2, 3), (4, 4), (9, 9)],
                0,
                &[(0, 3), (4, 4)],
            ),
        ] {
            assert_eq!(cover(&names(there), from), names(expected), "{there:?}");
        }
    }
}
