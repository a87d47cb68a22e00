//! The manifest of a generation: which parts the index consists of, and which of their rows are
//! dead. Format: `docs/internals/formats/index.md`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use skep_query::Entity;

use crate::IndexError;
use crate::bytes::{Broken, Bytes, put_length, put_text, unpack};
use crate::dead::{Dead, Mask};
use crate::export::{Coverage, Epochs};
use crate::memory::NULL;
use crate::part::BLOCK_ROWS;
use crate::pending::Pending;
use crate::segments::{Segment, Span};

const MAGIC: &[u8; 8] = b"SKEPIDM\n";
/// A manifest without segments has version 1, which every release reads.
const VERSION: u32 = 2;
/// Magic, version and length before the packed bytes, and the checksum behind them.
const FRAME_BYTES: usize = 24;
const MASK_BYTES: usize = BLOCK_ROWS / 8;
/// The coverage stands among the entities' greatest keys. Releases that do not stamp rows ignore
/// these names and leave them out when they write, which is when they become wrong.
const COMPLETE_AFTER: &str = "#complete-after";
const ESTIMATE: &str = "#estimate";
const LOST_UNTIL: &str = "#lost-until";
const EPOCHS: &str = "#epochs";
const WAITS: &str = "#waits";
const DELETIONS: &str = "#deletions";
const PENDING: &str = "#pending";
const PENDING_UNTIL: &str = "#pending-until";
const AUDIT_KEY_OFFSET: &str = "#audit-key-offset";
/// The name of an entity follows.
const ERASED: &str = "#erased-";

/// A part in a manifest.
#[derive(Debug, Clone, Default)]
pub struct ListedPart {
    /// Its number.
    pub number: u64,
    /// Its dead rows, by entity.
    pub dead: Vec<Dead>,
    /// Present if it is sealed history.
    pub segment: Option<Segment>,
    /// Whether it has bytes that a user has deleted.
    pub has_deletions: bool,
}

/// The content of a manifest.
#[derive(Debug, Clone)]
pub struct Manifest {
    /// Its number.
    pub generation: u64,
    /// Distinguishes this index from others that were in the same directory.
    pub index: u64,
    /// Above the numbers of all parts that were ever written.
    pub next_part: u64,
    /// Position of the last record that is in the index.
    pub position: i64,
    /// The greatest key of each entity that is or was in a part.
    pub highest: Vec<i64>,
    /// Which changes the index has.
    pub coverage: Coverage,
    /// The parts.
    pub parts: Vec<ListedPart>,
    /// Further parts, whose files may be absent.
    pub pending: Pending,
    /// From the position of a record to the key of its audit entry.
    pub audit_key_offset: i64,
}

/// Where the manifest of a generation is.
pub fn path(directory: &Path, generation: u64) -> PathBuf {
    directory.join(format!("manifest-{generation:016x}"))
}

impl Default for Manifest {
    fn default() -> Manifest {
        Manifest {
            generation: 0,
            index: 0,
            next_part: 0,
            position: 0,
            highest: vec![NULL; Entity::ALL.len()],
            coverage: Coverage::default(),
            parts: Vec::new(),
            pending: Pending::default(),
            audit_key_offset: 0,
        }
    }
}

impl Manifest {
    /// All parts, pending or not.
    pub fn listed(&self) -> impl Iterator<Item = &ListedPart> {
        self.pending.segments.iter().chain(&self.parts)
    }

    fn encode(&self) -> Vec<u8> {
        let mut body = Vec::new();
        for number in [self.generation, self.index, self.next_part] {
            body.extend_from_slice(&number.to_le_bytes());
        }
        body.extend_from_slice(&self.position.to_le_bytes());
        let mut coverage = vec![
            (COMPLETE_AFTER, self.coverage.complete_after),
            (ESTIMATE, self.coverage.estimate),
        ];
        coverage.extend((!self.coverage.lacks_waits).then_some((WAITS, None)));
        coverage.extend(self.coverage.lost_until.map(|it| (LOST_UNTIL, Some(it))));
        let epochs = self.coverage.epochs.to_numbers();
        coverage.extend(epochs.into_iter().map(|number| (EPOCHS, Some(number))));
        let with_deletions = self.listed().filter(|part| part.has_deletions);
        coverage.extend(with_deletions.map(|part| (DELETIONS, Some(part.number as i64))));
        let offset = Some(self.audit_key_offset).filter(|offset| *offset > 0);
        coverage.extend(offset.map(|it| (AUDIT_KEY_OFFSET, Some(it))));
        let pending = &self.pending;
        coverage.extend(
            pending
                .segments
                .iter()
                .map(|part| (PENDING, Some(part.number as i64))),
        );
        coverage.extend(pending.position.map(|it| (PENDING_UNTIL, Some(it))));
        let names = Vec::from_iter(
            pending
                .erased
                .keys()
                .map(|it| format!("{ERASED}{}", it.schema().name)),
        );
        for (name, keys) in names.iter().zip(pending.erased.values()) {
            coverage.extend(keys.iter().map(|key| (name.as_str(), Some(*key))));
        }
        let has_segments = self.listed().any(|part| part.segment.is_some());
        put_length(&mut body, coverage.len() + Entity::ALL.len());
        for (name, value) in coverage {
            put_text(&mut body, name);
            body.extend_from_slice(&value.unwrap_or(NULL).to_le_bytes());
        }
        for entity in Entity::ALL {
            put_text(&mut body, entity.schema().name);
            body.extend_from_slice(&self.highest[*entity as usize].to_le_bytes());
        }
        put_length(&mut body, self.listed().count());
        for part in self.listed() {
            body.extend_from_slice(&part.number.to_le_bytes());
            if has_segments {
                put_segment(&mut body, part.segment);
            }
            let with_dead = || {
                Entity::ALL
                    .iter()
                    .zip(&part.dead)
                    .filter(|(_, dead)| dead.count() > 0)
            };
            put_length(&mut body, with_dead().count());
            for (entity, dead) in with_dead() {
                put_text(&mut body, entity.schema().name);
                put_length(&mut body, dead.blocks().count());
                for (block, mask) in dead.blocks() {
                    put_length(&mut body, block);
                    mask.iter()
                        .for_each(|word| body.extend_from_slice(&word.to_le_bytes()));
                }
            }
        }
        framed(&body, if has_segments { VERSION } else { 1 })
    }

    fn decode(file: &[u8]) -> Result<Manifest, Broken> {
        if file.len() < FRAME_BYTES {
            return Err("it is cut off");
        }
        let (content, checksum) = file.split_at(file.len() - 4);
        if crc32c::crc32c(content).to_le_bytes() != checksum {
            return Err("it has another checksum");
        }
        let mut content = Bytes(content);
        if content.take(8)? != MAGIC {
            return Err("it is no manifest of an index");
        }
        let version = content.u32()?;
        if !(1..=VERSION).contains(&version) {
            return Err("a newer version has written it");
        }
        let length = usize::try_from(content.u64()?).map_err(|_| "it is too long")?;
        let body = unpack(content.0, length)?;
        let mut body = Bytes(&body);
        let mut notes = Notes::default();
        let mut manifest = Manifest {
            generation: body.u64()?,
            index: body.u64()?,
            next_part: body.u64()?,
            position: body.i64()?,
            highest: highest(&mut body, &mut notes)?,
            coverage: notes.coverage,
            pending: notes.pending,
            audit_key_offset: notes.audit_key_offset,
            parts: body.list(12, |body| part(body, version, &notes.with_deletions))?,
        };
        body.end()?;
        let is_pending = |part: &mut ListedPart| notes.absent.contains(&part.number);
        manifest.pending.segments = manifest.parts.extract_if(.., is_pending).collect();
        manifest
            .coverage
            .complete_after
            .get_or_insert(manifest.position);
        Ok(manifest)
    }

    /// Writes the manifest durably, with the names of all files in the directory.
    pub fn write(&self, directory: &Path) -> Result<(), IndexError> {
        let path = path(directory, self.generation);
        let written = skep_system::durable::write(&path, &self.encode());
        written.map_err(IndexError::file("write", &path))
    }

    /// Reads the manifest of a generation.
    pub fn read(directory: &Path, generation: u64) -> Result<Manifest, IndexError> {
        let path = path(directory, generation);
        let file = std::fs::read(&path).map_err(IndexError::file("read", &path))?;
        Manifest::decode(&file).map_err(|what| IndexError::damaged(&path, what))
    }
}

fn framed(body: &[u8], version: u32) -> Vec<u8> {
    let mut file = Vec::new();
    file.extend_from_slice(MAGIC);
    file.extend_from_slice(&version.to_le_bytes());
    file.extend_from_slice(&(body.len() as u64).to_le_bytes());
    file.extend_from_slice(&lz4_flex::block::compress(body));
    file.extend_from_slice(&crc32c::crc32c(&file).to_le_bytes());
    file
}

/// What stands among the greatest keys.
#[derive(Default)]
struct Notes {
    coverage: Coverage,
    with_deletions: Vec<u64>,
    pending: Pending,
    absent: BTreeSet<u64>,
    audit_key_offset: i64,
}

fn highest(body: &mut Bytes<'_>, notes: &mut Notes) -> Result<Vec<i64>, Broken> {
    let coverage = &mut notes.coverage;
    let mut highest = vec![NULL; Entity::ALL.len()];
    let in_file = body.list(12, |body| Ok((body.text()?, body.i64()?)))?;
    coverage.lacks_waits = in_file.iter().all(|(name, _)| *name != WAITS);
    let epochs = in_file.iter().filter(|(name, _)| *name == EPOCHS);
    coverage.epochs = Epochs::from_numbers(&Vec::from_iter(epochs.map(|(_, number)| *number)));
    for (name, key) in in_file {
        if let Some(entity) = Entity::of_name(name) {
            highest[entity as usize] = key;
        } else if name == COMPLETE_AFTER && key != NULL {
            coverage.complete_after = Some(key);
        } else if name == ESTIMATE && key != NULL {
            coverage.estimate = Some(key);
        } else if name == LOST_UNTIL {
            coverage.lost_until = Some(key);
        } else if name == AUDIT_KEY_OFFSET {
            notes.audit_key_offset = key;
        } else if name == DELETIONS {
            notes.with_deletions.push(key as u64);
        } else if name == PENDING {
            notes.absent.insert(key as u64);
        } else if name == PENDING_UNTIL {
            notes.pending.position = Some(key);
        } else if let Some(entity) = name.strip_prefix(ERASED).and_then(Entity::of_name) {
            notes.pending.erased.entry(entity).or_default().push(key);
        }
    }
    Ok(highest)
}

fn put_segment(body: &mut Vec<u8>, segment: Option<Segment>) {
    body.push(u8::from(segment.is_some()));
    if let Some(Segment { span, digest }) = segment {
        for number in [span.first, span.last, span.weight as i64] {
            body.extend_from_slice(&number.to_le_bytes());
        }
        body.extend_from_slice(&digest.to_le_bytes());
    }
}

fn segment(body: &mut Bytes<'_>) -> Result<Segment, Broken> {
    Ok(Segment {
        span: Span {
            first: body.i64()?,
            last: body.i64()?,
            weight: body.u64()?,
        },
        digest: u128::from(body.u64()?) | u128::from(body.u64()?) << 64,
    })
}

fn part(body: &mut Bytes<'_>, version: u32, with_deletions: &[u64]) -> Result<ListedPart, Broken> {
    let number = body.u64()?;
    let segment = (version > 1 && body.u8()? != 0)
        .then(|| segment(body))
        .transpose()?;
    let mut by_entity = vec![Dead::default(); Entity::ALL.len()];
    let in_file = body.list(8, |body| {
        let name = body.text()?;
        let mut dead = Dead::default();
        body.list(4 + MASK_BYTES, |body| {
            let block = body.u32()? as usize;
            // Far above what a part can have, and small enough to reserve memory for.
            if block > 1 << 20 {
                return Err("a block has too high a number");
            }
            let mut mask: Mask = [0; BLOCK_ROWS / 64];
            for word in &mut mask {
                *word = body.u64()?;
            }
            dead.mark_all(block, &mask);
            Ok(())
        })?;
        Ok((name, dead))
    })?;
    for (name, dead) in in_file {
        if let Some(entity) = Entity::of_name(name) {
            by_entity[entity as usize] = dead;
        }
    }
    Ok(ListedPart {
        number,
        dead: by_entity,
        segment,
        has_deletions: with_deletions.contains(&number),
    })
}
