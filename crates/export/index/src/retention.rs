//! Lets ended instances go, with all their rows.
//!
//! **Invariant**: a root instance and all that it called expire together, by the end of the root.
//! Only one that would displace the others loses steps earlier.
//!
//! Their rows die, and merges leave them out. Only rows in parts are looked at: those in memory are
//! in a part soon.

mod capacity;
mod forecast;
mod sample;
mod size;
mod truncate;

use std::time::{Duration, Instant};

use skep_protocol::Position;
use skep_query::{
    Answer, Column, Condition, Entity, Field, Question, Relation, Search, Sort, Test,
};

use crate::dead::Mask;
use crate::limits::{EXPIRED, UPKEEP_TIMEOUT};
use crate::memory::NULL;
use crate::search::{Scan, Selection, Share, Source, answer};
use crate::snapshot::{LivePart, Snapshot};
use crate::storage::Shared;
use crate::{IndexError, Retention, RetentionRule};

pub use capacity::{Capacity, Needs};
pub use size::{Shortfall, Usage, fit};

/// The column that says to which process instance a row belongs.
const INSTANCE: &str = "processInstanceKey";
const ROOT: &str = "rootProcessInstanceKey";

/// What does not go with its process instance, with the column that says since when it has ended.
/// Of decisions, only those outside of a process are meant. Audit entries wait for their instance.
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

/// The columns by which rows belong to one of this entity, itself included.
pub fn belonging_to(owner: Entity) -> Vec<(Entity, Column)> {
    match owner {
        Entity::ProcessInstance => of_instances().collect(),
        _ => vec![(owner, Column::KEY)],
    }
}

/// One round of retention. `now` is in epoch milliseconds.
pub fn expire(shared: &Shared, now: i64) -> Result<(), IndexError> {
    let retention = &shared.settings.retention;
    let (old, end) = (ended_instances(retention, now), since(now, retention.age));
    // An instance in a pending segment may keep its caller, or those that it has called.
    if !shared.lock().is_restoring() {
        while expire_some(shared, &old, end, shared.settings.hold.get().0)? {}
    }
    fit(shared, &Capacity::measure(shared)?, now)?;
    let oldest_end = oldest_end(&view(shared).0)?;
    let ages = retention
        .rules
        .iter()
        .map(|rule| rule.age)
        .chain([retention.age]);
    let mut state = shared.lock();
    state.usage.oldest_end = oldest_end;
    state.cutoffs = ages.map(|age| since(now, age)).collect();
    Ok(())
}

/// Finds what a round would report, so that health and metrics need not wait for one.
pub fn assess(shared: &Shared, now: i64) -> Result<(), IndexError> {
    size::foresee(shared, &Capacity::measure(shared)?, now)?;
    let oldest_end = oldest_end(&view(shared).0)?;
    shared.lock().usage.oldest_end = oldest_end;
    Ok(())
}

/// The rows, and how often the index had been opened.
fn view(shared: &Shared) -> (Snapshot, u64) {
    let state = shared.lock();
    (state.rows.snapshot(), state.opened)
}

/// When the first of the remaining root instances ended.
fn oldest_end(snapshot: &Snapshot) -> Result<Option<i64>, IndexError> {
    let search = Search {
        entity: Entity::ProcessInstance.schema().name.to_owned(),
        condition: exists("endDate").and(!is_called()),
        sort: vec![Sort {
            field: "endDate".to_owned(),
            descending: false,
        }],
        after: None,
        before: None,
        limit: 1,
        skip: 0,
        also: Vec::new(),
    };
    let until = Instant::now() + UPKEEP_TIMEOUT;
    let Answer::Found(found) = answer(snapshot, &Question::Search(search), until)? else {
        unreachable!("a search finds rows")
    };
    Ok(found
        .items
        .first()
        .and_then(|it| it.place.first()?.number()))
}

/// Expires these root instances, and other rows that have ended by `end`; `true` if there may be more.
fn expire_some(
    shared: &Shared,
    roots: &Condition,
    end: i64,
    hold: Option<Position>,
) -> Result<bool, IndexError> {
    let (snapshot, opened) = view(shared);
    let expired = with_called(unless_held(roots.clone(), hold));
    let instances = keys(shared, &snapshot, Entity::ProcessInstance, &expired)?;
    let mut dying = dying_with(&snapshot.parts, of_instances(), &instances, || {
        shared.check_open()
    })?;
    for (entity, date) in WITH_DATE {
        let end = match entity {
            Entity::AuditLog => since(end, shared.settings.audit_extension),
            _ => end,
        };
        let mut ended = unless_held(before(date, end), entity.stamp().and(hold));
        if entity == Entity::DecisionInstance {
            ended = ended.and(!Condition::Field(INSTANCE.to_owned(), Test::Exists));
        }
        if entity == Entity::AuditLog {
            // An instance that is younger has no entry of that age.
            let stays = before("startDate", end).and(!expired.clone());
            ended = ended.and(!related(Entity::ProcessInstance, INSTANCE, INSTANCE, stays));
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
    Ok(remove(shared, (&snapshot, opened), dying)? && instances.len() >= EXPIRED)
}

/// The sorted keys of matching rows, from the first parts if there are too many.
fn keys(
    shared: &Shared,
    snapshot: &Snapshot,
    entity: Entity,
    condition: &Condition,
) -> Result<Vec<i64>, IndexError> {
    let mut found = Vec::new();
    each(shared, snapshot, entity, condition, |source, _, rows| {
        let keys = source.values(Column::KEY)?;
        found.extend(rows.rows().map(|row| keys.get(row)));
        Ok(found.len() < EXPIRED)
    })?;
    found.sort_unstable();
    Ok(found)
}

/// Marks rows of a [`view`] as dead, and returns whether there were any.
fn remove(
    shared: &Shared,
    (snapshot, opened): (&Snapshot, u64),
    dying: Vec<Dying>,
) -> Result<bool, IndexError> {
    let last_change = last_change(snapshot, &dying)?;
    let mut state = shared.lock();
    if state.opened != opened || dying.is_empty() {
        return Ok(false);
    }
    state.coverage.complete_after = state.coverage.complete_after.max(last_change);
    state.rows.mark_dead(dying);
    Ok(true)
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

/// The rows that have one of some sorted keys in these columns. `check` can end it.
pub fn dying_with(
    parts: &[LivePart],
    columns: impl IntoIterator<Item = (Entity, Column)>,
    keys: &[i64],
    check: impl Fn() -> Result<(), IndexError>,
) -> Result<Vec<Dying>, IndexError> {
    let mut dying = Vec::new();
    for (entity, column) in columns {
        for live in parts {
            let Some(table) = live.part.table(entity) else {
                continue;
            };
            for block in 0..table.blocks() {
                let summary = table.summary(column, block);
                let first = keys.partition_point(|key| *key < summary.min);
                if keys.get(first).is_none_or(|key| *key > summary.max) {
                    continue;
                }
                check()?;
                let source = Source::Block(live, entity, block);
                let values = source.values(column)?;
                let mut rows = source.live();
                rows.keep(|row| keys.binary_search(&values.get(row)).is_ok());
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
