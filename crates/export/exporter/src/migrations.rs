//! Reads a checkpoint from the files and node messages of feature level 3. Release 0.3.0 writes and
//! sends them too, until it has a cluster record.
//!
//! They lack the start, the tenure and acknowledgements. The start counts as 0, and the tenure as
//! current once the sink has had records.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use skep_protocol::Position;
use tracing::error;

use crate::limits::GAPS_SHOWN;
use crate::{Checkpoint, Gap, ListedGap, PositionFile, Progress, ReplayProgress, SinkKind, Tenure};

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

/// Everything was stored and sent as the four numbers of a position.
const fn unpack_replay(packed: Progress) -> ReplayProgress {
    ReplayProgress {
        id: packed.next.0,
        from: Position(packed.epoch.0.cast_signed()),
        at: packed.position,
        until: Position(packed.sequence.0.cast_signed()),
    }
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

/// The default if there are no such files.
pub(crate) fn read(path: &Path, kind: SinkKind) -> io::Result<Checkpoint> {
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

/// Deletes the files, once the checkpoint is durable.
pub(crate) fn remove(path: &Path) -> io::Result<()> {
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
