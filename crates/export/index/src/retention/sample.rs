//! Estimates whose rows fill the index, from rows at equal distances in bytes.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use skep_governor::give_way;
use skep_query::{Condition, Entity, Test, Value};

use super::{INSTANCE, ROOT, WITH_DATE, is_meant, of_instances};
use crate::IndexError;
use crate::limits::{SAMPLES, UPKEEP_TIMEOUT};
use crate::memory::NULL;
use crate::search::{Source, numbers};
use crate::snapshot::{LivePart, Snapshot};
use crate::storage::Shared;

/// About the size of a variable's row without its value.
const ROW_BYTES: u64 = 8;

/// A row that stands for an equal share of the live bytes.
#[derive(Debug, Clone, Copy)]
pub struct Sample {
    /// The root instance with which it expires.
    pub root: Option<i64>,
    /// Since when it is history.
    pub end: Option<i64>,
    /// How long it should stay after that.
    pub age: Duration,
}

fn present(number: i64) -> Option<i64> {
    (number != NULL).then_some(number)
}

/// Samples the parts, whose live rows have this size. The result is sorted by the end.
pub fn draw(shared: &Shared, snapshot: &Snapshot, bytes: u64) -> Result<Vec<Sample>, IndexError> {
    let (age, mut samples, mut passed) = (shared.settings.retention.age, Vec::new(), 0.0);
    for live in &snapshot.parts {
        for &entity in Entity::ALL {
            let Some(table) = live.part.table(entity) else {
                continue;
            };
            let instance = of_instances().find(|it| it.0 == entity).map(|it| it.1);
            let date = WITH_DATE.iter().find(|it| it.0 == entity);
            let date = date.and_then(|it| entity.schema().column(it.1));
            let share = table.bytes as f64 / table.rows as f64 / bytes.max(1) as f64;
            for block in 0..table.blocks() {
                passed += share * live.live_rows(entity, block) as f64;
                let count = (passed * SAMPLES as f64).round() as usize - samples.len();
                if count == 0 {
                    continue;
                }
                shared.check_open()?;
                give_way();
                let source = Source::Block(live, entity, block);
                let [instances, dates] =
                    [instance, date].map(|it| it.map(|column| source.values(column)).transpose());
                let columns = [instances?, dates?];
                for row in pick(live, (entity, block), count, samples.len())? {
                    let [root, end] = columns.each_ref().map(|it| present(it.as_ref()?.get(row)));
                    samples.push(Sample { root, end, age });
                }
            }
        }
    }
    resolve(shared, snapshot, &mut samples)?;
    samples.sort_unstable_by_key(|it| it.end);
    Ok(samples)
}

/// Picks live rows of a block, variables in proportion to their size.
fn pick(
    live: &LivePart,
    (entity, block): (Entity, usize),
    count: usize,
    picked: usize,
) -> Result<Vec<usize>, IndexError> {
    // An irrational step keeps the samples out of phase with any pattern in the rows.
    const STEP: f64 = 0.618_033_988_75;
    let source = Source::Block(live, entity, block);
    let column = entity.schema().column("value");
    let values = column.zip(column.map(|it| source.values(it)).transpose()?);
    let (mut ends, mut total) = (Vec::new(), 0);
    for row in source.live().rows() {
        let text = values
            .as_ref()
            .map(|(column, it)| live.part.text_bytes(entity, *column, it.get(row)));
        total += ROW_BYTES + text.unwrap_or(0);
        ends.push((total, row));
    }
    let rows = (0..count).map(|index| {
        let share = (index as f64 + ((picked + index) as f64 * STEP).fract()) / count as f64;
        let at = ((total as f64 * share) as u64).min(total - 1);
        ends[ends.partition_point(|(end, _)| *end <= at)].1
    });
    Ok(rows.collect())
}

/// Replaces the instance of each sample by its root, with the root's end and retention period.
fn resolve(shared: &Shared, snapshot: &Snapshot, samples: &mut [Sample]) -> Result<(), IndexError> {
    let until = Instant::now() + UPKEEP_TIMEOUT;
    let mut update = |condition: Condition, change: &dyn Fn(&mut Sample, [i64; 3])| {
        let keys = samples.iter().filter_map(|it| it.root.map(Value::Number));
        let sampled = Condition::Field(INSTANCE.to_owned(), Test::OneOf(keys.collect()));
        let fields = [INSTANCE, ROOT, "endDate"];
        let rows = numbers(
            snapshot,
            Entity::ProcessInstance,
            &sampled.and(condition),
            fields,
            until,
        )?;
        let rows: HashMap<_, _> = rows.into_iter().map(|row| (Some(row[0]), row)).collect();
        for sample in samples.iter_mut() {
            if let Some(row) = rows.get(&sample.root) {
                change(sample, *row);
            }
        }
        Ok::<_, IndexError>(())
    };
    // First the instance, whose own end counts if the root was deleted, and then the root.
    for _ in 0..2 {
        update(Condition::everything(), &|sample, [_, root, end]| {
            (sample.root, sample.end) = (present(root).or(sample.root), present(end));
        })?;
    }
    for rule in shared.settings.retention.rules.iter().rev() {
        update(is_meant(rule), &|sample, _| sample.age = rule.age)?;
    }
    Ok(())
}
