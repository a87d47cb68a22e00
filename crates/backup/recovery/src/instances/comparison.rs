//! Reads a side timeline and the current one from their branch point on, and refuses the instances
//! that both have started.
//!
//! **Invariant**: an instance that could not be compared is refused or has a warning.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Instant;

use serde_json::json;
use skep_admin::instances::{Mode, Selection};
use skep_backup::history::{Ancestry, AncestryReader, History, Planner, Search};
use skep_backup::{PartitionId, RetryPolicy};
use skep_protocol::{Key, Position, ProcessInstanceIntent, Record};
use skep_query::Entity;
use skep_system::clock::now_ms;

use super::before_end::archive_deadline;
use super::causes::{Observer, Start};
use super::cluster::{key_in, millis, text_in};
use super::limits::{ARCHIVE_POLL, CUT_SPREAD_MS, PAGE};
use super::run::Run;
use super::side_work::SideWork;
use crate::past::{PastError, decode};

/// The archive of one partition after the branch point.
struct Branch {
    archive: AncestryReader,
    observer: Observer,
    position: i64,
    /// The time of its first record.
    began: Option<i64>,
    /// The highest key of an activated element.
    newest: Key,
    is_incomplete: bool,
}

impl Branch {
    /// Reads what is archived so far, unless the work exceeds the memory limit.
    fn read(
        &mut self,
        run: &Run,
        work: &mut SideWork,
        add: fn(&mut SideWork, &Record, Option<Start>),
    ) -> Result<(), PastError> {
        let before = work.bytes;
        while let Some(read) = run.reader.runtime.block_on(self.archive.read())? {
            for (entry, place) in read.batches {
                run.reader.pace()?;
                let batch = decode(&entry)?;
                self.began.get_or_insert(batch.header.time);
                self.is_incomplete |= batch.header.first_position.0 - 1 > self.position;
                self.position = place.position.0;
                for record in &batch.records {
                    if record.intent == ProcessInstanceIntent::ElementActivating.into() {
                        self.newest = self.newest.max(record.key);
                    }
                    add(work, record, self.observer.observe(record));
                }
                if work.bytes > before.max(run.restorer.limits.change_bytes) {
                    self.is_incomplete = true;
                    return Ok(());
                }
            }
        }
        Ok(())
    }
}

/// Opens the partitions of a log where it parts from another. If that is unknown, as for an added
/// partition or an unrelated log, nothing counts as shared.
fn open(
    run: &Run,
    history: &History,
    log: &str,
    other: &str,
    count: u32,
) -> Result<Vec<Branch>, PastError> {
    let open = |partition| async move {
        let ancestry = Ancestry {
            store: Arc::clone(&run.reader.store),
            history: history.clone(),
            log: log.to_owned(),
            partition: PartitionId(partition),
        };
        let shared = ancestry.agreement(other).await?.unwrap_or(Position(0));
        Ok(Branch {
            archive: ancestry.read_after(shared).await?,
            observer: Observer::default(),
            position: shared.0,
            began: None,
            newest: Key::NONE,
            is_incomplete: false,
        })
    };
    (1..=count)
        .map(|partition| run.reader.runtime.block_on(open(partition)))
        .collect()
}

/// Returns the work of the selection's timeline; `None` if that is no side timeline.
pub(super) fn compare(
    run: &mut Run,
    selection: &Selection,
    partitions: u32,
) -> Result<Option<SideWork>, PastError> {
    let Some(number) = selection.timeline.filter(|_| run.mode != Mode::Find) else {
        return Ok(None);
    };
    let search = Search::any(now_ms(), RetryPolicy::default());
    let planner = run
        .reader
        .runtime
        .block_on(Planner::open(&*run.reader.store, search))?;
    let history = planner.recorded().history.across_rollbacks();
    drop(planner);
    let both = history.get(number).zip(history.current());
    let Some((side, current)) = both.filter(|(side, current)| side.log != current.log) else {
        return Ok(None);
    };
    let added = current.origin.as_ref().map_or(0, |it| it.partition_count);
    let count = partitions
        .max(added)
        .max(run.restorer.config.partitions_count());
    let successors = history.ancestry(current).filter(|one| one.number > number);
    let mut since = successors.last().unwrap_or(current).began_ms.cast_signed();
    let mut work = SideWork::default();
    let mut branches = open(run, &history, &side.log, &current.log, partitions)?;
    for branch in &mut branches {
        branch.read(run, &mut work, SideWork::add_side)?;
    }
    work.index(since);
    // A restored cluster may work before it records its timeline.
    if let Some(began) = branches.iter().filter_map(|one| one.began).max() {
        since = since.min(began + CUT_SPREAD_MS);
    }
    let has_archive = run.restorer.config.backup.continuous.is_some()
        || branches.iter().any(|one| one.began.is_some());
    work.is_incomplete = !has_archive || branches.iter().any(|one| one.is_incomplete);
    let has_inputs =
        selection.with_inputs && !(work.messages.is_empty() && work.documents.is_empty());
    let mut unarchived = BTreeSet::new();
    if has_inputs || run.found.keys().any(|key| work.has_cause(*key)) {
        let branches = open(run, &history, &current.log, &side.log, count)?;
        unarchived = read_current(run, &mut work, branches, since)?;
    }
    let is_allowed = selection.allow_duplicates || selection.again;
    judge(run, &work, &unarchived, is_allowed);
    work.is_incomplete &= !is_allowed;
    Ok(Some(work))
}

/// Reads until the archive has the starts that the index has. Returns the processes that it lacks.
fn read_current(
    run: &mut Run,
    work: &mut SideWork,
    mut branches: Vec<Branch>,
    since: i64,
) -> Result<BTreeSet<String>, PastError> {
    let (mut expected, deadline) = (
        newest_starts(run, work, since),
        archive_deadline(&run.restorer.config),
    );
    loop {
        for branch in &mut branches {
            branch.read(run, work, SideWork::add_current)?;
            work.is_incomplete |= branch.is_incomplete;
            let newest = branch.newest;
            expected.retain(|key, _| key.partition() != newest.partition() || *key > newest);
        }
        if expected.is_empty() || Instant::now() >= deadline {
            return Ok(expected.into_values().collect());
        }
        run.reader.pace()?;
        std::thread::sleep(ARCHIVE_POLL);
    }
}

/// The latest instances in the index that could be duplicates of selected ones, with their process.
fn newest_starts(run: &mut Run, work: &SideWork, since: i64) -> BTreeMap<Key, String> {
    let open = run
        .found
        .iter()
        .filter(|(key, _)| work.has_cause(**key) && !work.has_counterpart(**key));
    let processes = BTreeSet::from_iter(open.map(|(_, one)| &one.report.process_definition_id));
    let mut newest = BTreeMap::new();
    for process in processes {
        let query = json!({
            "filter": {"processDefinitionId": process},
            "sort": [{"field": "startDate", "order": "DESC"}],
            "page": {"limit": PAGE},
        });
        let page = run.restorer.cluster.search(Entity::ProcessInstance, query);
        let Ok(page) = run.reader.runtime.block_on(page) else {
            run.has_index = false;
            break;
        };
        let rows = page["items"].as_array().into_iter().flatten();
        let rows = rows.filter(|row| millis(text_in(row, "startDate")) >= Some(since));
        // A former primary's index still has the side timeline.
        let keys = rows
            .map(|row| key_in(row, "processInstanceKey"))
            .filter(|key| work.root_of(*key).is_none());
        newest.extend(keys.map(|key| (key, process.clone())));
    }
    newest
}

fn judge(run: &mut Run, work: &SideWork, unarchived: &BTreeSet<String>, is_allowed: bool) {
    for (key, candidate) in &mut run.found {
        let has_cause = work.has_cause(*key);
        let is_unknown = has_cause && unarchived.contains(&candidate.report.process_definition_id);
        let unknown = "it may have been started again: the latest instances of its process are not in the log archive yet";
        match work.duplicate_reason(*key).or(is_unknown.then(|| unknown.to_owned())) {
            Some(reason) if is_allowed => candidate.warn(reason),
            Some(reason) => {
                candidate.refuse(format!("{reason}. --allow-duplicates restores it anyway"));
                candidate.duplicate_reason = Some(reason);
            }
            None if work.is_incomplete => candidate.warn(format!("it may have been started again: {INCOMPLETE}")),
            None if has_cause && !run.has_index => candidate.warn("without the search index, a second start within the last archiving interval is not noticed".to_owned()),
            None => {}
        }
    }
}

/// Why the timelines were compared only in part.
pub(super) const INCOMPLETE: &str =
    "the log archive since the branch point is incomplete, or too large to be compared";
