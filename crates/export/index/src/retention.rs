//! Lets ended instances go, with all their rows.
//!
//! **Invariant**: a root instance and all that it called expire together, by the end of the root.
//!
//! Their rows die, and merges leave them out. Only rows in parts are looked at: those in memory are
//! in a part soon.

use std::collections::HashMap;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use skep_protocol::Position;
use skep_query::{Column, Condition, Entity, Field, Relation, Test, Value};

use crate::dead::Mask;
use crate::limits::{EXPIRED, UPKEEP_TIMEOUT};
use crate::memory::NULL;
use crate::search::{Scan, Selection, Share, Source, numbers};
use crate::snapshot::{LivePart, Snapshot};
use crate::storage::Shared;
use crate::{IndexError, Retention, RetentionRule};

/// The column that says to which process instance a row belongs.
const INSTANCE: &str = "processInstanceKey";
const ROOT: &str = "rootProcessInstanceKey";

/// What does not go with its process instance, with the column that says since when it has ended.
/// Of decisions, only those outside of a process are meant.
const WITH_DATE: [(Entity, &str); 6] = [
    (Entity::Message, "endDate"),
    (Entity::Tombstone, "timestamp"),
    (Entity::AuditLog, "timestamp"),
    (Entity::BatchOperation, "endDate"),
    (Entity::BatchOperationItem, "processedDate"),
    (Entity::DecisionInstance, "evaluationDate"),
];

/// Rows of a block that die.
#[derive(Debug)]
pub struct Dying {
    /// Number of the part.
    pub part: u64,
    /// Their entity.
    pub entity: Entity,
    /// The block.
    pub block: usize,
    /// The rows.
    pub rows: Mask,
}

/// Entities whose rows go with their process instance, with the column that has its key.
pub fn of_instances() -> impl Iterator<Item = (Entity, Column)> {
    let entities = Entity::ALL.iter().copied().filter(|entity| {
        let mut alone = WITH_DATE.iter();
        *entity == Entity::DecisionInstance || alone.all(|(alone, _)| alone != entity)
    });
    entities.filter_map(|entity| Some((entity, entity.schema().column(INSTANCE)?)))
}

/// Lets go what has ended long enough ago; `true` if there may be more. `now` is in epoch
/// milliseconds.
pub fn expire(shared: &Shared, now: i64) -> Result<bool, IndexError> {
    let (snapshot, opened) = {
        let state = shared.lock();
        (state.rows.snapshot(), state.opened)
    };
    let retention = &shared.settings.retention;
    let (age_hold, size_hold) = shared.settings.hold.get();
    let mut expired = unless_held(ended_instances(retention, now), age_hold);
    let live = shared.settings.bytes_max.as_ref();
    let bytes = live.map_or(retention.bytes, |bytes| bytes.load(Ordering::Relaxed));
    let surplus = end_of_surplus(&snapshot, bytes)?;
    if let Some(end) = surplus {
        expired = Condition::Any(vec![
            expired,
            unless_held(before("endDate", end), size_hold),
        ]);
    }
    let mut instances = Vec::new();
    each(
        shared,
        &snapshot,
        Entity::ProcessInstance,
        &with_called(expired),
        |source, _, rows| {
            let keys = source.values(Column::KEY)?;
            instances.extend(rows.rows().map(|row| keys.get(row)));
            Ok(instances.len() < EXPIRED)
        },
    )?;
    instances.sort_unstable();
    let mut dying = dying_with(&snapshot.parts, &instances, || shared.check_open())?;
    for (entity, date) in WITH_DATE {
        let ended = |end, hold| unless_held(before(date, end), entity.stamp().and(hold));
        let by_size = surplus.map(|end| ended(end, size_hold));
        let by_age = ended(since(now, retention.age), age_hold);
        let mut ended = Condition::Any(by_size.into_iter().chain([by_age]).collect());
        if entity == Entity::DecisionInstance {
            ended = ended.and(!Condition::Field(INSTANCE.to_owned(), Test::Exists));
        }
        each(shared, &snapshot, entity, &ended, |_, place, rows| {
            dying.push(Dying {
                part: place.0,
                entity,
                block: place.1,
                rows: *rows.mask(),
            });
            Ok(true)
        })?;
    }
    let last_change = last_change(&snapshot, &dying)?;
    let mut state = shared.lock();
    if state.opened != opened || dying.is_empty() {
        return Ok(false);
    }
    state.coverage.complete_after = state.coverage.complete_after.max(last_change);
    state.rows.mark_dead(dying);
    Ok(instances.len() >= EXPIRED)
}

/// Leaves out rows that have changed after a position. The end of a root instance is the last change
/// of all that expires with it.
fn unless_held(expired: Condition, hold: Option<Position>) -> Condition {
    let stamp = Field::STAMP.name;
    match hold {
        None => expired,
        Some(Position::NONE) => !Condition::everything(),
        Some(hold) => expired.and(Condition::Any(vec![before(stamp, hold.0), !exists(stamp)])),
    }
}

/// The greatest position of these rows.
fn last_change(snapshot: &Snapshot, dying: &[Dying]) -> Result<Option<i64>, IndexError> {
    let mut last = NULL;
    for block in dying {
        let live = snapshot
            .parts
            .iter()
            .find(|live| live.part.number == block.part);
        if let (Some(live), Some(stamp)) = (live, block.entity.stamp()) {
            let source = Source::Block(live, block.entity, block.block);
            let (stamps, mut rows) = (source.values(stamp)?, source.live());
            rows.remove(&block.rows.map(|word| !word));
            last = rows.rows().map(|row| stamps.get(row)).fold(last, i64::max);
        }
    }
    Ok((last != NULL).then_some(last))
}

/// The moment that was this time ago.
fn since(now: i64, age: Duration) -> i64 {
    now.saturating_sub(i64::try_from(age.as_millis()).unwrap_or(i64::MAX))
}

fn before(field: &str, end: i64) -> Condition {
    Condition::Field(field.to_owned(), Test::Between(None, Some(end)))
}

fn exists(field: &str) -> Condition {
    Condition::Field(field.to_owned(), Test::Exists)
}

fn is_called() -> Condition {
    exists("parentProcessInstanceKey")
}

fn related(entity: Entity, ours: &str, theirs: &str, condition: Condition) -> Condition {
    Condition::Related(Relation::new(entity, ours, theirs), Box::new(condition))
}

/// The roots that have expired, with all that they called. An instance whose root was deleted from
/// the history expires on its own.
fn with_called(expired: Condition) -> Condition {
    let root = |condition| related(Entity::ProcessInstance, ROOT, INSTANCE, condition);
    let has_root = is_called().and(root(Condition::everything()));
    Condition::Any(vec![
        is_called()
            .and(exists("endDate"))
            .and(root(expired.clone())),
        expired.and(!has_root),
    ])
}

/// Roots that are old enough. A rule that names a called process can keep them longer.
fn ended_instances(retention: &Retention, now: i64) -> Condition {
    let default = before("endDate", since(now, retention.age));
    let expired = by_first_rule(&retention.rules, now, default);
    let mut named = retention.rules.clone();
    named.retain(|rule| rule.process_id.is_some());
    if named.is_empty() {
        return expired;
    }
    let kept = is_called().and(!by_first_rule(&named, now, Condition::everything()));
    expired.and(!related(Entity::ProcessInstance, INSTANCE, ROOT, kept))
}

/// Instances that are old enough for the first rule that matches them.
fn by_first_rule(rules: &[RetentionRule], now: i64, default: Condition) -> Condition {
    rules.iter().rev().fold(default, |others, rule| {
        let is_meant = is_meant(rule);
        let is_ended = before("endDate", since(now, rule.age));
        Condition::Any(vec![
            is_meant.clone().and(is_ended),
            (!is_meant).and(others),
        ])
    })
}

fn is_meant(rule: &RetentionRule) -> Condition {
    let mut condition = Condition::everything();
    if let Some(id) = &rule.process_id {
        condition = condition.and(Condition::is("processDefinitionId", id.as_str()));
    }
    if rule.only_without_incident {
        condition = condition.and(!related(
            Entity::Incident,
            ROOT,
            ROOT,
            Condition::everything(),
        ));
    }
    condition
}

/// If the live rows take more than they may: the moment before which so much has ended that the rest
/// has room.
fn end_of_surplus(snapshot: &Snapshot, bytes_max: u64) -> Result<Option<i64>, IndexError> {
    // Before dead rows are left out of a part, they take up to half as much as the live ones.
    let room = bytes_max / 3 * 2;
    let bytes: u64 = snapshot.parts.iter().map(|live| live.live_bytes()).sum();
    if bytes <= room {
        return Ok(None);
    }
    let mut ends = ends_of_roots(snapshot)?;
    let theirs = of_instances().map(|(entity, _)| live_rows(snapshot, entity));
    // An instance takes all its rows with it.
    let rows = theirs.sum::<u64>() / live_rows(snapshot, Entity::ProcessInstance).max(1);
    ends.iter_mut().for_each(|(_, share)| *share = rows.max(1));
    for (entity, date) in WITH_DATE {
        ends.extend(ends_of(snapshot, entity, date)?);
    }
    // A tenth more, so that the next time is not soon.
    let surplus = (bytes - room / 10 * 9) as f64 / bytes as f64;
    let all: u64 = ends.iter().map(|(_, rows)| rows).sum();
    let mut left = (all as f64 * surplus) as u64;
    ends.retain(|(end, _)| *end != NULL);
    ends.sort_unstable();
    let last = ends.last().map(|(end, _)| *end);
    let found = ends.into_iter().find(|(_, rows)| {
        let is_enough = left < *rows;
        left = left.saturating_sub(*rows);
        is_enough
    });
    Ok(found.map(|(end, _)| end).or(last))
}

fn live_rows(snapshot: &Snapshot, entity: Entity) -> u64 {
    let parts = snapshot.parts.iter();
    let blocks = parts.flat_map(|live| {
        let blocks = live.part.table(entity).map_or(0, |table| table.blocks());
        (0..blocks).map(move |block| live.live_rows(entity, block))
    });
    blocks.sum()
}

/// [`ends_of`] for process instances, each with the end of its root.
fn ends_of_roots(snapshot: &Snapshot) -> Result<Vec<(i64, u64)>, IndexError> {
    let entity = Entity::ProcessInstance;
    // Both samples have the same rows.
    let mut ends = ends_of(snapshot, entity, "endDate")?;
    let roots = ends_of(snapshot, entity, ROOT)?;
    let keys = roots.iter().map(|(root, _)| Value::Number(*root)).collect();
    let sampled = Condition::Field(INSTANCE.to_owned(), Test::OneOf(keys));
    let until = Instant::now() + UPKEEP_TIMEOUT;
    let found = numbers(snapshot, entity, &sampled, [INSTANCE, "endDate"], until)?;
    let found: HashMap<i64, i64> = found.into_iter().map(Into::into).collect();
    for ((end, _), (root, _)) in ends.iter_mut().zip(roots) {
        *end = found.get(&root).copied().unwrap_or(*end);
    }
    Ok(ends)
}

/// When some of the rows have ended, each with 1: enough of them to know how their ends are spread.
/// What goes with its process instance is left out.
fn ends_of(snapshot: &Snapshot, entity: Entity, date: &str) -> Result<Vec<(i64, u64)>, IndexError> {
    let Some(date) = entity.schema().column(date) else {
        return Ok(Vec::new());
    };
    let of_instance = (entity == Entity::DecisionInstance)
        .then(|| entity.schema().column(INSTANCE))
        .flatten();
    let mut ends = Vec::new();
    for live in &snapshot.parts {
        for block in 0..live.part.table(entity).map_or(0, |table| table.blocks()) {
            let source = Source::Block(live, entity, block);
            let dates = source.values(date)?;
            let instances = of_instance
                .map(|column| source.values(column))
                .transpose()?;
            let rows = source.live();
            let sample = rows.rows().step_by(64).filter(|row| {
                let mut instance = instances.iter().map(|instances| instances.get(*row));
                instance.all(|key| key == NULL)
            });
            ends.extend(sample.map(|row| (dates.get(row), 1)));
        }
    }
    Ok(ends)
}

/// The rows of some process instances, whose keys are sorted. `check` can end it.
pub fn dying_with(
    parts: &[LivePart],
    instances: &[i64],
    check: impl Fn() -> Result<(), IndexError>,
) -> Result<Vec<Dying>, IndexError> {
    let mut dying = Vec::new();
    for (entity, column) in of_instances() {
        for live in parts {
            let Some(table) = live.part.table(entity) else {
                continue;
            };
            for block in 0..table.blocks() {
                let summary = table.summary(column, block);
                let first = instances.partition_point(|key| *key < summary.min);
                if instances.get(first).is_none_or(|key| *key > summary.max) {
                    continue;
                }
                check()?;
                let source = Source::Block(live, entity, block);
                let values = source.values(column)?;
                let mut rows = source.live();
                rows.keep(|row| instances.binary_search(&values.get(row)).is_ok());
                if !rows.is_empty() {
                    dying.push(Dying {
                        part: live.part.number,
                        entity,
                        block,
                        rows: *rows.mask(),
                    });
                }
            }
        }
    }
    Ok(dying)
}

/// Calls `found` with the matching rows of each block of a part, until it says that it is enough.
fn each(
    shared: &Shared,
    snapshot: &Snapshot,
    entity: Entity,
    condition: &Condition,
    mut found: impl FnMut(Source<'_>, (u64, usize), &Selection) -> Result<bool, IndexError>,
) -> Result<(), IndexError> {
    let until = Instant::now() + UPKEEP_TIMEOUT;
    let (scan, node) = Scan::new(snapshot, entity, condition, until)?;
    for (index, live) in snapshot.parts.iter().enumerate() {
        let node = scan.in_part(entity, index, &node)?;
        for block in 0..live.part.table(entity).map_or(0, |table| table.blocks()) {
            if scan.share(entity, index, block, &node) == Share::None {
                continue;
            }
            shared.check_open()?;
            let source = Source::Block(live, entity, block);
            let mut rows = source.live();
            scan.select(&node, source, &mut rows)?;
            if !rows.is_empty() && !found(source, (live.part.number, block), &rows)? {
                return Ok(());
            }
        }
    }
    Ok(())
}
