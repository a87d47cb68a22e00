//! Segments that the index lists, but whose files have yet to be restored:
//! `docs/internals/decisions/deferred-history.md`.
//!
//! **Invariants**
//! - A pending file is in the directory whole or not at all.
//! - What was deleted meanwhile is dead before anybody sees the segment.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::Path;

use skep_exporter::Mark;
use skep_query::{Answer, Condition, Entity, Question, Test, Value};

use crate::manifest::{ListedPart, Manifest};
use crate::part::Part;
use crate::pinned::{newest, part_name};
use crate::retention::of_instances;
use crate::storage::Shared;
use crate::{IndexError, Rows};

/// History of this age no longer changes: other partitions have answered its last commands.
const SETTLED_MS: i64 = 60_000;

/// What an index has yet to get.
#[derive(Debug, Clone, Default)]
pub struct Pending {
    /// Oldest first.
    pub segments: Vec<ListedPart>,
    /// None of their rows has changed after this position.
    pub position: Option<i64>,
    /// The keys of the rows that users have deleted since.
    pub erased: BTreeMap<Entity, Vec<i64>>,
}

impl Pending {
    /// The names of the files, newest first.
    pub fn names(&self) -> Vec<String> {
        self.segments.iter().rev().map(ListedPart::name).collect()
    }

    /// Notes that a segment has arrived.
    pub fn remove(&mut self, number: u64) {
        self.segments.retain(|it| it.number != number);
        if self.segments.is_empty() {
            *self = Pending::default();
        }
    }
}

impl ListedPart {
    /// The name of its file.
    pub fn name(&self) -> String {
        part_name(self.number, self.segment)
    }
}

/// Lets an index that was pinned at `time` open without its older segments, and returns their names.
/// The directory needs only the manifest.
pub fn defer_segments(directory: &Path, time: i64) -> Result<BTreeSet<String>, IndexError> {
    let (_, mut manifest) = newest(directory)?;
    defer(&mut manifest, directory, |part| {
        part.segment
            .is_some_and(|it| it.span.last < time.saturating_sub(SETTLED_MS))
    })?;
    Ok(manifest.pending.names().into_iter().collect())
}

/// Lets a closed index open at a mark without its damaged or absent segments, and returns their names.
/// Fails if another file is damaged, or if one cannot be read for now.
pub fn defer_damaged_segments(directory: &Path, mark: Mark) -> Result<Vec<String>, IndexError> {
    let mut manifest = Manifest::read(directory, mark.0[0])?;
    let mut damaged = Vec::new();
    let arrived = manifest.pending.segments.iter();
    let arrived = arrived.filter(|it| directory.join(it.name()).exists());
    for part in arrived.chain(&manifest.parts) {
        match Part::verify(&directory.join(part.name())) {
            Ok(_) => {}
            Err(error) if error.is_loss() && part.segment.is_some() => damaged.push(part.name()),
            Err(error) => return Err(error),
        }
    }
    // First the files: after a crash in between, their absence leads here again.
    for path in damaged.iter().map(|name| directory.join(name)) {
        if path.exists() {
            std::fs::remove_file(&path).map_err(IndexError::file("remove", &path))?;
        }
    }
    defer(&mut manifest, directory, |part| {
        damaged.contains(&part.name())
    })?;
    Ok(damaged)
}

fn defer(
    manifest: &mut Manifest,
    directory: &Path,
    is_deferred: impl FnMut(&mut ListedPart) -> bool,
) -> Result<(), IndexError> {
    let deferred = Vec::from_iter(manifest.parts.extract_if(.., is_deferred));
    if deferred.is_empty() {
        return Ok(());
    }
    manifest.pending.segments.extend(deferred);
    manifest.pending.position = Some(manifest.position);
    manifest.write(directory)
}

/// Adds the pending segments whose files are there.
pub fn attach_present(shared: &Shared, rows: &mut Rows) -> Result<(), IndexError> {
    for listed in rows.pending.segments.clone() {
        if shared.directory.join(listed.name()).exists() {
            rows.attach(shared.open_listed(&listed)?)?;
        }
    }
    Ok(())
}

/// Moves a file into the index, if that awaits its name.
pub fn attach(shared: &Shared, file: &Path) -> Result<(), IndexError> {
    let find = |rows: &Rows| {
        rows.pending
            .segments
            .iter()
            .find(|it| file.ends_with(it.name()))
            .cloned()
    };
    let Some(listed) = find(&shared.lock().rows) else {
        return Ok(());
    };
    // A damaged file would only become pending again.
    Part::verify(file)?;
    File::open(file)
        .and_then(|it| it.sync_all())
        .map_err(IndexError::file("sync", file))?;
    std::fs::rename(file, shared.directory.join(listed.name()))
        .map_err(IndexError::file("rename", file))?;
    let live = shared.open_listed(&listed)?;
    let rows = &mut shared.lock().rows;
    // A purge may have come in between.
    find(rows).map_or(Ok(()), |_| rows.attach(live))
}

/// Gives up all pending segments.
pub fn discard(shared: &Shared) {
    let mut state = shared.lock();
    let pending = std::mem::take(&mut state.rows.pending);
    state.coverage.complete_after = state.coverage.complete_after.max(pending.position);
    state.coverage.lost_until = Some(shared.settings.clock.now_ms());
    state.rows.set_changed(true);
}

/// Whether a segment could change an answer.
pub fn depends_on_segments(question: &Question, answer: &Answer) -> bool {
    let Some((Some(entity), condition)) = question
        .subject()
        .map(|(name, it)| (Entity::of_name(name), it))
    else {
        return false;
    };
    let is_running = |states: &[Value]| {
        states
            .iter()
            .all(|it| matches!(it.text(), Some("ACTIVE" | "SUSPENDED")))
    };
    let has_all =
        |keys: &[Value]| matches!(answer, Answer::Found(found) if found.total == keys.len() as u64);
    let is_sealed = match entity {
        Entity::Timer | Entity::WaitState => false,
        Entity::Message | Entity::AuditLog => true,
        Entity::ProcessInstance | Entity::ElementInstance | Entity::Incident => {
            !requires(condition, "state", &is_running)
        }
        _ => of_instances().any(|(it, _)| it == entity),
    };
    is_sealed && !requires(condition, entity.schema().fields[0].name, &has_all)
}

/// Whether a condition restricts a field to values that pass a test.
fn requires(condition: &Condition, field: &str, test: &dyn Fn(&[Value]) -> bool) -> bool {
    match condition {
        Condition::All(all) => all.iter().any(|it| requires(it, field, test)),
        Condition::Field(name, Test::OneOf(values)) => name == field && test(values),
        _ => false,
    }
}
