//! A checkpoint in the files and node messages of feature level 3, which earlier releases read.
//!
//! They lack the start, the tenure and acknowledgements. The start counts as 0, and the tenure as
//! current once the sink has had records.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use skep_protocol::{Epoch, Index, Position, Sequence};
use tracing::error;

use super::{Checkpoint, ReplayProgress, Tenure};
use crate::limits::GAPS_SHOWN;
use crate::{Gap, ListedGap, Mark, PositionFile, Progress, SinkKind};

/// The extensions of the files, besides that of the position.
const ROWS: &str = "rows";
const BEGAN: &str = "began";
const REPLAYED: &str = "replayed";
const CONTESTED: &str = "contested";
const GAPS: &str = "gaps";

/// What follows an exporter's id in a node message.
const REPLAY_SUFFIX: &str = "/replay";
const GAP_SUFFIX: &str = "/gap";
const CONTESTED_SUFFIX: &str = "/contested";

const GAPS_V1: &[u8; 12] = b"SKEPGAP\n\x01\0\0\0";
const GAPS_V2: &[u8; 12] = b"SKEPGAP\n\x02\0\0\0";
const NO_MARK: Mark = Mark([0; 3]);

/// Everything is stored and sent as the four numbers of a position.
const fn pack(next: u64, epoch: u64, sequence: u64, position: Position) -> Progress {
    Progress {
        next: Index(next),
        epoch: Epoch(epoch),
        sequence: Sequence(sequence),
        position,
    }
}

const fn pack_replay(replay: ReplayProgress) -> Progress {
    let (from, until) = (
        replay.from.0.cast_unsigned(),
        replay.until.0.cast_unsigned(),
    );
    pack(replay.id, from, until, replay.at)
}

const fn unpack_replay(packed: Progress) -> ReplayProgress {
    ReplayProgress {
        id: packed.next.0,
        from: Position(packed.epoch.0.cast_signed()),
        at: packed.position,
        until: Position(packed.sequence.0.cast_signed()),
    }
}

fn pack_contest(checkpoint: &Checkpoint) -> Option<Progress> {
    let until = checkpoint.contested_until;
    (until > 0).then_some(pack(until, 0, 0, Position(0)))
}

const fn listed(first: u64, last: Position, id: u64, replay: u64) -> ListedGap {
    let first = Position(first.cast_signed());
    ListedGap {
        gap: Gap { first, last },
        id,
        replay,
        is_acknowledged: false,
    }
}

/// The checkpoint of an exporter at this place of the log.
fn of_position(progress: Progress, kind: SinkKind, has_had_records: bool) -> Checkpoint {
    if kind != SinkKind::Rows && progress.is_inherited() {
        return Checkpoint {
            progress: Some(progress),
            ..Checkpoint::default()
        };
    }
    match has_had_records {
        true => Checkpoint {
            tenure: Tenure::Current,
            ..Checkpoint::at(progress)
        },
        false => Checkpoint {
            start: Some(progress.position),
            ..Checkpoint::at(progress)
        },
    }
}

/// The entries of a node message, each with what follows the exporter's id.
pub fn to_message(checkpoint: &Checkpoint, kind: SinkKind, leads: bool) -> Vec<(&str, Progress)> {
    // An exporter of rows has no position until its sink has answered.
    let is_known = kind != SinkKind::Rows || checkpoint.tenure == Tenure::Current;
    let position = checkpoint.exported_progress().filter(|_| is_known);
    let replay = checkpoint
        .replay
        .map(|one| (REPLAY_SUFFIX, pack_replay(one)));
    let gaps = checkpoint.gaps.iter().map(|one| {
        let first = one.gap.first.0.cast_unsigned();
        (GAP_SUFFIX, pack(first, one.id, one.replay, one.gap.last))
    });
    let led = position.map(|at| ("", at)).into_iter().chain(replay);
    let contest = pack_contest(checkpoint).map(|packed| (CONTESTED_SUFFIX, packed));
    gaps.chain(led.filter(|_| leads)).chain(contest).collect()
}

/// The part of a checkpoint that one entry of a node message has.
pub fn of_message(suffix: &str, packed: Progress, kind: SinkKind) -> Option<Checkpoint> {
    let mut checkpoint = Checkpoint::default();
    match suffix {
        "" => return Some(of_position(packed, kind, true)),
        REPLAY_SUFFIX => checkpoint.replay = Some(unpack_replay(packed)),
        CONTESTED_SUFFIX => checkpoint.contested_until = packed.next.0,
        GAP_SUFFIX => {
            let (id, replay) = (packed.epoch.0, packed.sequence.0);
            checkpoint.gaps = vec![listed(packed.next.0, packed.position, id, replay)];
        }
        _ => return None,
    }
    Some(checkpoint)
}

pub(super) fn read(path: &Path, kind: SinkKind) -> io::Result<Checkpoint> {
    let open = |path: &Path| {
        let exists = path.try_exists()?;
        exists.then(|| PositionFile::open(path)).transpose()
    };
    let packed = |extension| {
        let file = open(&path.with_extension(extension))?;
        io::Result::Ok(file.and_then(|file| file.progress()))
    };
    let file = match kind {
        SinkKind::Rows => open(&path.with_extension(ROWS))?,
        _ => open(path)?,
    };
    let mut checkpoint = match file.as_ref().and_then(PositionFile::saved) {
        Some(saved) if packed(BEGAN)? == Some(saved.progress) => Checkpoint {
            progress: Some(saved.progress),
            mark: saved.mark,
            ..Checkpoint::default()
        },
        Some(saved) => Checkpoint {
            mark: saved.mark,
            ..of_position(saved.progress, kind, saved.mark.is_some())
        },
        None if file.is_some_and(|file| file.is_damaged()) => Checkpoint::lost(),
        None => Checkpoint::default(),
    };
    if checkpoint.mark.is_some() {
        checkpoint.tenure = Tenure::Current;
    }
    checkpoint.replay = packed(REPLAYED)?.map(unpack_replay);
    checkpoint.contested_until = packed(CONTESTED)?.map_or(0, |one| one.next.0);
    let gaps = path.with_extension(GAPS);
    checkpoint.gaps = read_gaps(&gaps).unwrap_or_else(|error| {
        if error.kind() != io::ErrorKind::NotFound {
            error!(path = %gaps.display(), %error, "an exporter has had gaps, but their list cannot be read; earlier logs of the brokers have their positions");
        }
        Vec::new()
    });
    Ok(checkpoint)
}

/// Writes the position last, so that it never passes a gap that is not stored.
pub(super) fn write(
    path: &Path,
    kind: SinkKind,
    checkpoint: &Checkpoint,
    stored: Option<&Checkpoint>,
) -> io::Result<()> {
    let store = |extension, packed: Option<Progress>| {
        packed.map_or(Ok(()), |packed| {
            PositionFile::open(&path.with_extension(extension))?.store(packed, NO_MARK)
        })
    };
    if !checkpoint.gaps.is_empty() && stored.is_none_or(|one| one.gaps != checkpoint.gaps) {
        write_gaps(&path.with_extension(GAPS), &checkpoint.gaps)?;
    }
    store(REPLAYED, checkpoint.replay.map(pack_replay))?;
    store(CONTESTED, pack_contest(checkpoint))?;
    let has_sink = checkpoint.tenure == Tenure::Current;
    if kind == SinkKind::Rows {
        return store(ROWS, checkpoint.progress.filter(|_| has_sink));
    }
    let is_assumed = checkpoint.exported_progress().is_none() && !kind.keeps_position();
    store(
        BEGAN,
        checkpoint
            .progress
            .filter(|at| is_assumed && at.position.0 > 0),
    )?;
    let mark = checkpoint
        .mark
        .or((has_sink && kind.keeps_position()).then_some(NO_MARK));
    PositionFile::open(path)?.save(checkpoint.progress, mark)
}

pub(super) fn remove(path: &Path) -> io::Result<()> {
    let others = [ROWS, BEGAN, REPLAYED, CONTESTED, GAPS].map(|one| path.with_extension(one));
    for path in others.iter().map(AsRef::as_ref).chain([path]) {
        match std::fs::remove_file(path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    Ok(())
}

fn read_gaps(path: &Path) -> io::Result<Vec<ListedGap>> {
    let mut bytes = Vec::new();
    let bytes_max = GAPS_V2.len() + 32 * GAPS_SHOWN + 4;
    File::open(path)?
        .take(bytes_max as u64)
        .read_to_end(&mut bytes)?;
    let (numbers, width) = bytes
        .split_last_chunk()
        .filter(|(content, checksum)| crc32c::crc32c(content) == u32::from_le_bytes(**checksum))
        .and_then(|(content, _)| {
            let earlier = content.strip_prefix(GAPS_V1).zip(Some(2));
            content.strip_prefix(GAPS_V2).zip(Some(4)).or(earlier)
        })
        .ok_or_else(|| io::Error::other("the file is damaged or of a later version"))?;
    let mut gaps = Vec::new();
    for one in numbers.as_chunks::<8>().0.chunks_exact(width) {
        let number = |at: usize| one.get(at).copied().map(u64::from_le_bytes);
        let (first, last) = (u64::from_le_bytes(one[0]), i64::from_le_bytes(one[1]));
        let (id, replay) = (number(2).unwrap_or(first), number(3).unwrap_or(0));
        listed(first, Position(last), id, replay).merge_into(&mut gaps);
    }
    Ok(gaps)
}

fn write_gaps(path: &Path, gaps: &[ListedGap]) -> io::Result<()> {
    let mut bytes = GAPS_V2.to_vec();
    for one in gaps {
        bytes.extend(one.gap.first.0.to_le_bytes());
        bytes.extend(one.gap.last.0.to_le_bytes());
        bytes.extend(one.id.to_le_bytes());
        bytes.extend(one.replay.to_le_bytes());
    }
    bytes.extend(crc32c::crc32c(&bytes).to_le_bytes());
    skep_system::durable::write(path, &bytes)
}
