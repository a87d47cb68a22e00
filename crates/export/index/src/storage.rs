//! The rows of a partition on disk: generations of manifests and parts.
//!
//! **Invariants**
//! - A generation is what was indexed up to one record. It is durable before its mark is returned.
//! - A file is deleted only after a later generation without it was acknowledged.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use skep_exporter::{Election, Mark};
use skep_governor::{Awaited, work_for};
use skep_protocol::{BatchHeader, Position};
use skep_query::Entity;

use crate::export::{Changes, Coverage};
use crate::flush::write_part;
use crate::limits::FLUSH_PATIENCE;
use crate::manifest::{self, ListedPart, Manifest};
use crate::merge::merge;
use crate::part::{Cache, Part};
use crate::pending::attach_present;
use crate::pinned::part_name;
use crate::progress::Progress;
use crate::retention::Usage;
use crate::segments::Segment;
use crate::snapshot::{LivePart, Snapshot};
use crate::upkeep::{Bell, Upkeep};
use crate::{Index, IndexError, Rows, Settings};

/// What the writer, searches and merges share.
#[derive(Debug)]
pub struct Shared {
    /// The directory of the index.
    pub directory: PathBuf,
    /// What is set.
    pub settings: Settings,
    /// Decoded blocks.
    pub cache: Arc<Cache>,
    /// How far the index is.
    pub progress: Progress,
    /// Whether the index is being closed, which ends a merge.
    pub is_closed: AtomicBool,
    /// When a merge ends likewise.
    pub deadline: OnceLock<Instant>,
    /// Wakes who merges.
    pub bell: Bell,
    /// How much time a flush may take.
    pub flush_awaited: Arc<Awaited>,
    state: Mutex<State>,
    batch_ended: Condvar,
}

/// What changes.
#[derive(Debug, Default)]
pub struct State {
    /// The rows.
    pub rows: Rows,
    /// Number of the next part.
    pub next_part: u64,
    /// Parts that are being written by a merge.
    pub unfinished: Vec<u64>,
    /// Number of merges since the start.
    pub merges: u64,
    /// Counts how often the index was opened: a merge that began before is void.
    pub opened: u64,
    /// Which changes the rows have.
    pub coverage: Coverage,
    /// What retention has last found.
    pub usage: Usage,
    /// For each retention period, the time up to which history has expired.
    pub cutoffs: Vec<i64>,

    /// The end of the last batch, unless the rows have a part of the next one.
    boundary: Option<Position>,
    /// Number of exporters that wait for the end of a batch.
    waiting: usize,
    /// The rows at such an end. A busy writer is in the next batch before they wake up.
    offered: Option<Changes>,
}

impl State {
    /// Whether segments are pending.
    pub const fn is_restoring(&self) -> bool {
        !self.rows.pending.segments.is_empty()
    }

    fn changes(&mut self) -> Result<Option<Changes>, IndexError> {
        self.rows.forget()?;
        // A sink would take the absent rows for undone work.
        let boundary = self.boundary.filter(|_| !self.is_restoring());
        Ok(boundary.map(|position| Changes {
            snapshot: self.rows.snapshot(),
            position,
            coverage: self.coverage.clone(),
        }))
    }
}

impl Shared {
    /// The rows, for as long as nobody else needs them.
    pub fn lock(&self) -> MutexGuard<'_, State> {
        // After a panic, the exporter ends, and its status says so.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// All rows as they are now.
    pub fn snapshot(&self) -> Result<Snapshot, IndexError> {
        let mut state = self.lock();
        state.rows.forget()?;
        Ok(state.rows.snapshot())
    }

    /// All rows at the end of a batch; `None` if none ends in time.
    pub fn changes(&self, timeout: Duration) -> Result<Option<Changes>, IndexError> {
        let mut state = self.lock();
        state.waiting += 1;
        let in_batch = |state: &mut State| state.boundary.is_none() && state.offered.is_none();
        let waited = self
            .batch_ended
            .wait_timeout_while(state, timeout, in_batch);
        let mut state = waited.unwrap_or_else(PoisonError::into_inner).0;
        state.waiting -= 1;
        let offered = state.offered.take();
        Ok(state.changes()?.or(offered))
    }

    /// Where the part with this number is.
    pub fn part_path(&self, number: u64, segment: Option<Segment>) -> PathBuf {
        self.directory.join(part_name(number, segment))
    }

    /// Ends work that can wait if the index is being closed.
    pub fn check_open(&self) -> Result<(), IndexError> {
        let is_late = self.deadline.get().is_some_and(|it| Instant::now() >= *it);
        match self.is_closed.load(Ordering::Relaxed) || is_late {
            true => Err(IndexError::Closed),
            false => Ok(()),
        }
    }

    /// Opens a part of a manifest.
    pub fn open_listed(&self, listed: &ListedPart) -> Result<LivePart, IndexError> {
        Ok(LivePart {
            dead: Arc::new(listed.dead.clone()),
            deletions: u64::from(listed.has_deletions),
            ..self.open_part(listed.number, listed.segment)?
        })
    }

    /// Opens a part.
    pub fn open_part(&self, number: u64, segment: Option<Segment>) -> Result<LivePart, IndexError> {
        let part = Part::open(
            &self.part_path(number, segment),
            number,
            Arc::clone(&self.cache),
        )?;
        Ok(LivePart {
            part: Arc::new(part),
            dead: Arc::new(vec![Default::default(); Entity::ALL.len()]),
            segment,
            deletions: 0,
        })
    }
}

/// Changes the rows of a partition, and makes them durable.
#[derive(Debug)]
pub struct Storage {
    pub(crate) shared: Arc<Shared>,
    generation: u64,
    index: u64,
    /// The parts of each generation that was not replaced by an acknowledged one.
    kept: BTreeMap<u64, Vec<u64>>,
}

impl Storage {
    /// An index in this directory, which is created if it is missing. It has to be opened.
    pub fn new(directory: &Path, settings: Settings) -> Result<Storage, IndexError> {
        std::fs::create_dir_all(directory).map_err(IndexError::file("create", directory))?;
        Ok(Storage {
            shared: Arc::new(Shared {
                directory: directory.to_owned(),
                cache: Arc::new(Cache::new(settings.cache_bytes)),
                settings,
                progress: Progress::default(),
                is_closed: AtomicBool::new(false),
                deadline: OnceLock::new(),
                bell: Bell::default(),
                flush_awaited: Arc::default(),
                state: Mutex::default(),
                batch_ended: Condvar::new(),
            }),
            generation: 0,
            index: 0,
            kept: BTreeMap::new(),
        })
    }

    /// Answers questions from these rows.
    pub fn index(&self) -> Index {
        Index::new(Arc::clone(&self.shared))
    }

    /// Patterns of the names of variables whose values the rows must not have.
    pub fn hidden_variables(&self) -> &[String] {
        &self.shared.settings.hidden_variables
    }

    /// Notes that a file is damaged or missing: the index has to begin anew.
    pub fn set_damaged(&self) {
        self.shared.progress.set_damaged();
    }

    /// Merges some parts if it is time for that; `false` if it is not.
    pub fn merge(&self) -> Result<bool, IndexError> {
        merge(&self.shared)
    }

    /// Starts to merge parts and to let ended instances go, until the result is dropped.
    pub fn keep_up(&self) -> Result<Upkeep, IndexError> {
        let started = Upkeep::spawn(Arc::clone(&self.shared));
        started.map_err(IndexError::file(
            "start a thread for",
            &self.shared.directory,
        ))
    }

    /// Goes back to a generation, or begins anew.
    pub fn open(&mut self, mark: Option<Mark>) -> Result<(), IndexError> {
        let (manifest, rows) = match mark {
            Some(Mark([generation, index, _])) => self.generation(generation, index)?,
            None => {
                let manifest = Manifest {
                    index: nanoseconds(),
                    ..Manifest::default()
                };
                (manifest, Rows::default())
            }
        };
        self.generation = manifest.generation;
        self.index = manifest.index;
        self.kept = BTreeMap::from([(manifest.generation, numbers(&manifest))]);
        {
            let mut state = self.shared.lock();
            state.rows = rows;
            state.coverage = manifest.coverage;
            state.boundary = mark.map(|_| Position(manifest.position));
            state.offered = None;
            // Numbers are not used again while the program runs: the cache still has blocks.
            state.next_part = state.next_part.max(manifest.next_part);
            state.opened += 1;
        }
        self.shared.progress.set(Position(manifest.position));
        self.remove_files(|_| false)?;
        self.shared.bell.ring();
        Ok(())
    }

    fn generation(&self, generation: u64, index: u64) -> Result<(Manifest, Rows), IndexError> {
        let directory = &self.shared.directory;
        let manifest = Manifest::read(directory, generation)?;
        if (manifest.generation, manifest.index) != (generation, index) {
            let path = manifest::path(directory, generation);
            return Err(IndexError::damaged(&path, "it belongs to another index"));
        }
        let parts = manifest.parts.iter().map(|it| self.shared.open_listed(it));
        let parts = parts.collect::<Result<_, IndexError>>()?;
        let mut rows = Rows::new(parts, manifest.highest.clone());
        rows.pending = manifest.pending.clone();
        rows.audit_key_offset = manifest.audit_key_offset;
        attach_present(&self.shared, &mut rows)?;
        Ok((manifest, rows))
    }

    /// Notes that all records up to this position are in the rows.
    pub fn reached(&mut self, position: Position) {
        self.shared.progress.set(position);
        let mut state = self.shared.lock();
        state.coverage.complete_after.get_or_insert(position.0);
        // An opened manifest lacks the batches that changed no row and began no epoch.
        if let Some(stored) = state.boundary.replace(position) {
            state.coverage.epochs.extend(stored, position);
        }
        if state.waiting > 0 && state.offered.is_none() {
            // The exporter meets the same error when it wakes up.
            state.offered = state.changes().ok().flatten();
            self.shared.batch_ended.notify_all();
        }
    }

    /// Notes that a leader has begun an epoch.
    pub(crate) fn epoch_began(&mut self, election: Election) {
        let mut state = self.shared.lock();
        state.coverage.epochs.note_election(election);
        state.rows.set_changed(true);
    }

    /// Notes the epoch of a batch that is in the rows. No snapshot is taken before it is reached.
    pub(crate) fn batch_ended(&mut self, header: &BatchHeader, last: Position) {
        let mut state = self.shared.lock();
        state.boundary = None;
        // Otherwise the backups of an idle cluster share the manifest, and one repairs the other.
        if state.coverage.epochs.note(header, last) {
            state.rows.set_changed(true);
        }
    }

    /// Notes that the rows begin with the state at a position, and which time their dates have.
    pub(crate) fn seeded(&mut self, position: Position, time: i64) {
        self.shared.lock().coverage = Coverage {
            complete_after: Some(position.0),
            estimate: Some(time),
            ..Coverage::default()
        };
    }

    /// Changes rows for the record at a position.
    pub(crate) fn change_at<T>(
        &mut self,
        position: Position,
        change: impl FnOnce(&mut Rows) -> T,
    ) -> T {
        let mut state = self.shared.lock();
        state.coverage.complete_after.get_or_insert(position.0 - 1);
        state.boundary = None;
        state.rows.set_position(position.0);
        change(&mut state.rows)
    }

    /// Changes rows.
    pub fn change<T>(&mut self, change: impl FnOnce(&mut Rows) -> T) -> T {
        change(&mut self.shared.lock().rows)
    }

    /// Whether the rows in memory should be written.
    pub fn is_full(&self) -> bool {
        self.shared.lock().rows.bytes() > self.shared.settings.memory_bytes
    }

    /// Makes all rows durable, with the position up to which they are complete.
    pub fn flush(&mut self) -> Result<Mark, IndexError> {
        let (snapshot, number, is_empty) = {
            let mut state = self.shared.lock();
            state.rows.forget()?;
            if !state.rows.is_changed() && self.generation > 0 {
                return Ok(self.mark());
            }
            state.next_part += 1;
            let is_empty = state.rows.in_memory() == 0;
            (state.rows.snapshot(), state.next_part - 1, is_empty)
        };
        let mut part = None;
        if !is_empty {
            write_part(&self.shared.part_path(number, None), &snapshot)?;
            part = Some(self.shared.open_part(number, None)?);
        }
        let manifest = {
            let mut state = self.shared.lock();
            state.rows.replace_memory(part);
            state.rows.set_changed(false);
            self.manifest(&state)
        };
        if let Err(error) = manifest.write(&self.shared.directory) {
            self.shared.lock().rows.set_changed(true);
            return Err(error);
        }
        self.generation = manifest.generation;
        self.kept.insert(self.generation, numbers(&manifest));
        self.shared.bell.ring();
        Ok(self.mark())
    }

    /// The same as background work, which gives way to commands for a moment.
    pub fn flush_in_background(&mut self) -> Result<Mark, IndexError> {
        let shared = Arc::clone(&self.shared);
        let _waiting = shared.flush_awaited.within(FLUSH_PATIENCE);
        let _work = work_for(skep_governor::Kind::Index, &shared.flush_awaited);
        self.flush()
    }

    const fn mark(&self) -> Mark {
        Mark([self.generation, self.index, 0])
    }

    fn manifest(&self, state: &State) -> Manifest {
        let parts = state.rows.parts().iter().map(|live| ListedPart {
            number: live.part.number,
            dead: live.dead.to_vec(),
            segment: live.segment,
            has_deletions: live.deletions > 0,
        });
        Manifest {
            generation: self.generation + 1,
            index: self.index,
            next_part: state.next_part,
            position: self.shared.progress.reached().0,
            highest: state.rows.highest().to_vec(),
            coverage: state.coverage.clone(),
            parts: parts.collect(),
            pending: state.rows.pending.clone(),
            audit_key_offset: state.rows.audit_key_offset,
        }
    }

    /// Deletes what only generations before this one need.
    pub fn acknowledged(&mut self, mark: Mark) -> Result<(), IndexError> {
        let Mark([generation, ..]) = mark;
        let is_first = self.kept.keys().next() == Some(&generation);
        self.kept.retain(|kept, _| *kept >= generation);
        if is_first {
            return Ok(());
        }
        let parts: Vec<u64> = self.kept.values().flatten().copied().collect();
        self.remove_files(|number| parts.contains(&number))
    }

    /// Removes all files but those of kept generations, of the current rows, and of merges.
    fn remove_files(&self, is_kept: impl Fn(u64) -> bool) -> Result<(), IndexError> {
        let directory = &self.shared.directory;
        let failed = || IndexError::file("clean up", directory);
        // The list comes first: a part that a merge finishes after it is not in it.
        let files: io::Result<Vec<_>> = std::fs::read_dir(directory).map_err(failed())?.collect();
        let current = {
            let state = self.shared.lock();
            let parts = state.rows.parts().iter().map(|live| live.part.number);
            parts
                .chain(state.unfinished.iter().copied())
                .chain(state.rows.pending.segments.iter().map(|it| it.number))
                .collect::<Vec<_>>()
        };
        for file in files.map_err(failed())? {
            let name = file.file_name();
            let name = name.to_str().and_then(|name| name.split_once('-'));
            let number = name
                .and_then(|(_, number)| u64::from_str_radix(number.split('-').next()?, 16).ok());
            let is_needed = match (name, number) {
                (Some(("part", _)), Some(number)) => is_kept(number) || current.contains(&number),
                (Some(("manifest", _)), Some(number)) => self.kept.contains_key(&number),
                _ => false,
            };
            // A merge that fails removes its own file.
            if !is_needed
                && let Err(error) = std::fs::remove_file(file.path())
                && error.kind() != io::ErrorKind::NotFound
            {
                return Err(failed()(error));
            }
        }
        Ok(())
    }
}

fn numbers(manifest: &Manifest) -> Vec<u64> {
    manifest.listed().map(|part| part.number).collect()
}

/// Nanoseconds since 1970: no two indexes of a directory begin at the same.
fn nanoseconds() -> u64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    now.map_or(0, |now| now.as_nanos() as u64)
}
