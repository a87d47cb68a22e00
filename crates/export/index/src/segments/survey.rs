//! Finds the rows that have ended, and weighs them.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use skep_governor::give_way;
use skep_query::{
    AuditLogColumn, Column, DecisionInstanceColumn, Entity, MessageColumn, ProcessInstanceColumn,
};

use super::Span;
use crate::IndexError;
use crate::limits::{SURVEYED, WEIGHT_BYTES};
use crate::memory::NULL;
use crate::part::Part;
use crate::retention::{Dying, belonging_to, dying_with};
use crate::search::Source;
use crate::snapshot::LivePart;
use crate::storage::Shared;

type Result<T> = std::result::Result<T, IndexError>;

/// What has an end of its own. All other history ends with its process instance.
fn dated() -> [(Entity, Column); 4] {
    [
        (
            Entity::ProcessInstance,
            ProcessInstanceColumn::EndDate.into(),
        ),
        (Entity::Message, MessageColumn::EndDate.into()),
        (Entity::AuditLog, AuditLogColumn::Timestamp.into()),
        (
            Entity::DecisionInstance,
            DecisionInstanceColumn::EvaluationDate.into(),
        ),
    ]
}

/// Calls `found` with the key and the date of each live row that has ended in a range.
fn each_ended<'a>(
    shared: &Shared,
    parts: impl IntoIterator<Item = &'a LivePart>,
    (entity, column): (Entity, Column),
    range: &RangeInclusive<i64>,
    mut found: impl FnMut(i64, i64),
) -> Result<()> {
    for live in parts {
        let Some(table) = live.part.table(entity) else {
            continue;
        };
        for block in 0..table.blocks() {
            let summary = table.summary(column, block);
            if summary.max < *range.start()
                || summary.min > *range.end()
                || live.live_rows(entity, block) == 0
            {
                continue;
            }
            shared.check_open()?;
            give_way();
            let source = Source::Block(live, entity, block);
            let (keys, dates, mut rows) = (
                source.values(Column::KEY)?,
                source.values(column)?,
                source.live(),
            );
            rows.keep_with(&dates, |date| range.contains(&date));
            if entity == Entity::DecisionInstance {
                let instances = source.values(DecisionInstanceColumn::ProcessInstanceKey.into())?;
                rows.keep_with(&instances, |key| key == NULL);
            }
            rows.rows()
                .for_each(|row| found(keys.get(row), dates.get(row)));
        }
    }
    Ok(())
}

/// The sorted keys of those rows, and their dates.
fn ended<'a>(
    shared: &Shared,
    parts: impl IntoIterator<Item = &'a LivePart>,
    dated: (Entity, Column),
    range: &RangeInclusive<i64>,
) -> Result<(Vec<i64>, Vec<i64>)> {
    let mut found = Vec::new();
    each_ended(shared, parts, dated, range, |key, date| {
        found.push((key, date))
    })?;
    found.sort_unstable();
    Ok(found.into_iter().unzip())
}

/// The rows of `others` that belong to a span, by part. Their instances may be in `segments`.
pub fn rows_of(
    shared: &Shared,
    span: Span,
    segments: &[LivePart],
    others: &[LivePart],
) -> Result<Vec<(LivePart, Vec<Dying>)>> {
    let mut found = Vec::from_iter(others.iter().map(|live| (live.clone(), Vec::new())));
    for owner in dated() {
        let (keys, _) = ended(
            shared,
            segments.iter().chain(others),
            owner,
            &(span.first..=span.last),
        )?;
        for (live, rows) in &mut found {
            rows.extend(dying_with(
                std::slice::from_ref(live),
                belonging_to(owner.0),
                &keys,
                || shared.check_open(),
            )?);
        }
    }
    found.retain(|(_, rows)| !rows.is_empty());
    Ok(found)
}

/// The date before which at most [`SURVEYED`] rows have ended, if there are more.
fn cut(shared: &Shared, parts: &[&LivePart], now: i64) -> Result<Option<i64>> {
    let mut oldest = Vec::new();
    for owner in dated() {
        each_ended(
            shared,
            parts.iter().copied(),
            owner,
            &(0..=now),
            |_, date| {
                oldest.push(date);
                if oldest.len() == 2 * SURVEYED {
                    oldest.select_nth_unstable(SURVEYED);
                    oldest.truncate(SURVEYED + 1);
                }
            },
        )?;
    }
    Ok((oldest.len() > SURVEYED).then(|| *oldest.select_nth_unstable(SURVEYED).1))
}

/// The history outside of segments, by millisecond, and the date from which it was left out.
pub fn unsealed(shared: &Shared, parts: &[LivePart], now: i64) -> Result<(Vec<Span>, Option<i64>)> {
    let parts = Vec::from_iter(parts.iter().filter(|live| live.segment.is_none()));
    let cut = cut(shared, &parts, now)?;
    let range = 0..=cut.map_or(now, |cut| cut - 1);
    let mut by_date = BTreeMap::new();
    for owner in dated() {
        let (keys, dates) = ended(shared, parts.iter().copied(), owner, &range)?;
        let mut weights = vec![0; keys.len()];
        for reference in belonging_to(owner.0) {
            for live in &parts {
                weigh(shared, live, reference, &keys, &mut weights)?;
            }
        }
        for (date, weight) in dates.into_iter().zip(weights) {
            *by_date.entry(date).or_insert(0) += weight;
        }
    }
    let spans = by_date.into_iter().map(|(date, weight)| Span {
        first: date,
        last: date,
        weight,
    });
    Ok((spans.collect(), cut))
}

/// Adds the weight of the rows that refer to each key.
fn weigh(
    shared: &Shared,
    live: &LivePart,
    (entity, column): (Entity, Column),
    keys: &[i64],
    weights: &mut [u64],
) -> Result<()> {
    let blocks = dying_with(std::slice::from_ref(live), [(entity, column)], keys, || {
        shared.check_open()
    })?;
    if blocks.is_empty() {
        return Ok(());
    }
    let columns = (0..entity.schema().fields.len()).map(|index| Column(index as u8));
    let has_long_texts = |it: &Column| {
        (0..live.part.text_blocks(entity, *it))
            .any(|block| !live.part.is_shorter(entity, *it, block, WEIGHT_BYTES))
    };
    let mut texts = Vec::from_iter(columns.filter(has_long_texts).map(|it| (it, Vec::new())));
    for block in blocks {
        give_way();
        let source = Source::Block(live, entity, block.block);
        let (values, mut rows) = (source.values(column)?, source.live());
        rows.remove(&block.rows.map(|word| !word));
        let owners = Vec::from_iter(
            rows.rows()
                .map(|row| keys.partition_point(|key| *key < values.get(row))),
        );
        owners.iter().for_each(|owner| weights[*owner] += 1);
        for (column, used) in &mut texts {
            let numbers = source.values(*column)?;
            let all = rows.rows().map(|row| numbers.get(row)).zip(&owners);
            used.extend(
                all.filter(|(text, _)| *text != NULL)
                    .map(|(text, owner)| (text as u32, *owner as u32)),
            );
        }
    }
    for (column, used) in texts {
        weigh_texts(shared, &live.part, (entity, column), used, weights)?;
    }
    Ok(())
}

/// `used` has the number of a text and the index of a weight. Only blocks with long texts are read.
fn weigh_texts(
    shared: &Shared,
    part: &Part,
    (entity, column): (Entity, Column),
    mut used: Vec<(u32, u32)>,
    weights: &mut [u64],
) -> Result<()> {
    used.sort_unstable();
    let mut rest = &used[..];
    while let Some((text, _)) = rest.first() {
        let (block, last) = part.text_block_with(entity, column, i64::from(*text))?;
        let (these, later) =
            rest.split_at(rest.partition_point(|(text, _)| i64::from(*text) <= last));
        rest = later;
        if !part.is_shorter(entity, column, block, WEIGHT_BYTES) {
            shared.check_open()?;
            give_way();
            let (first, texts) = part.read_texts(entity, column, block)?;
            for (text, owner) in these {
                weights[*owner as usize] +=
                    (texts.get(*text as usize - first as usize).len() / WEIGHT_BYTES) as u64;
            }
        }
    }
    Ok(())
}
