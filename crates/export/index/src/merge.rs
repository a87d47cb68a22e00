//! Merges parts, so that there are few, and leaves dead rows out.

mod table;

use std::sync::Arc;

use antidote::Mutex;
use skep_query::{Column, Entity};

use crate::IndexError;
use crate::dead::Dead;
use crate::limits::{DEAD_SHARE, MERGED, MERGED_BYTES, MERGED_ROWS};
use crate::part::PartWriter;
use crate::retention::Dying;
use crate::search::Source;
use crate::segments::{Segment, Span};
use crate::snapshot::LivePart;
use crate::storage::Shared;

/// One merge at a time in the whole program, which bounds memory.
static TURN: Mutex<()> = Mutex::new(());

/// What goes into a new part.
pub struct Merge {
    /// Parts that give all their live rows.
    pub replaced: Vec<LivePart>,
    /// Parts that give only these rows.
    pub moved: Vec<(LivePart, Vec<Dying>)>,
    /// If the result is a segment.
    pub span: Option<Span>,
}

impl Merge {
    /// A segment that is rewritten remains one.
    fn of(replaced: Vec<LivePart>) -> Merge {
        let span = replaced.first().and_then(|live| {
            let (span, (rows, dead)) = (live.segment?.span, live.rows());
            Some(Span {
                weight: span.weight * (rows - dead) / rows.max(1),
                ..span
            })
        });
        Merge {
            replaced,
            moved: Vec::new(),
            span,
        }
    }

    /// The parts, in which exactly the rows of the result are live.
    fn sources(&self) -> Vec<LivePart> {
        let moved = self.moved.iter().map(|(live, blocks)| {
            let mut without = live.clone();
            for it in blocks {
                Arc::make_mut(&mut without.dead)[it.entity as usize].mark_all(it.block, &it.rows);
            }
            let mut dead: Vec<Dead> = live.dead.to_vec();
            for entity in Entity::ALL {
                for block in 0..live.part.table(*entity).map_or(0, |it| it.blocks()) {
                    dead[*entity as usize]
                        .mark_all(block, Source::Block(&without, *entity, block).live().mask());
                }
            }
            LivePart {
                dead: Arc::new(dead),
                ..without
            }
        });
        self.replaced.iter().cloned().chain(moved).collect()
    }
}

/// Merges some parts if it is time for that; `false` if it is not.
pub fn merge(shared: &Shared) -> Result<bool, IndexError> {
    let (capacity, cutoffs) = {
        let state = shared.lock();
        (state.usage.capacity, state.cutoffs.clone())
    };
    execute(shared, |parts| {
        Ok(Merge::of(choose(&parts, capacity, &cutoffs)))
    })
}

/// Rewrites one part without its dead rows.
pub fn rewrite(shared: &Shared, number: u64) -> Result<bool, IndexError> {
    execute(shared, |mut parts| {
        parts.retain(|live| live.part.number == number);
        Ok(Merge::of(parts))
    })
}

/// Executes the merge that is chosen among all parts; `false` if it is empty or void.
pub fn execute(
    shared: &Shared,
    choose: impl FnOnce(Vec<LivePart>) -> Result<Merge, IndexError>,
) -> Result<bool, IndexError> {
    // Work with a deadline must not wait for a thread of the lowest priority.
    let _turn = shared.deadline.get().is_none().then(|| TURN.lock());
    let (parts, opened) = {
        let state = shared.lock();
        (state.rows.parts().clone(), state.opened)
    };
    let merge = choose(parts)?;
    let sources = merge.sources();
    if sources.is_empty() {
        return Ok(false);
    }
    let number = {
        let mut state = shared.lock();
        let number = state.next_part;
        state.next_part += 1;
        state.unfinished.push(number);
        number
    };
    let merged = write(shared, &sources, number, merge.span);
    if merged.is_err() {
        // The disk may be full. Otherwise the next generation removes it.
        let _ = std::fs::remove_file(shared.part_path(number, None));
    }
    let mut state = shared.lock();
    state.unfinished.retain(|unfinished| *unfinished != number);
    let mut merged = merged?;
    if state.opened != opened {
        // The index has gone back to before. The file is removed with the next generation.
        return Ok(false);
    }
    state.merges += 1;
    let parts = state.rows.parts_mut();
    if let Some(merged) = &mut merged {
        carry_over(merged, &sources, parts)?;
    }
    let is_replaced = |live: &LivePart| {
        merge
            .replaced
            .iter()
            .any(|one| one.part.number == live.part.number)
    };
    let place = parts.iter().position(is_replaced).unwrap_or(0);
    parts.retain(|live| !is_replaced(live));
    parts.splice(place..place, merged);
    parts.sort_by_key(LivePart::order);
    state
        .rows
        .mark_dead(merge.moved.into_iter().flat_map(|(_, rows)| rows).collect());
    Ok(true)
}

/// Parts that are merged next: those with no live row, or a number of like size, or one of which
/// a third is dead, or less if the files exceed their capacity.
fn choose(parts: &[LivePart], capacity: Option<u64>, cutoffs: &[i64]) -> Vec<LivePart> {
    let is_dead = |live: &&LivePart| live.rows().0 == live.rows().1;
    let dead: Vec<LivePart> = parts.iter().filter(is_dead).cloned().collect();
    if !dead.is_empty() {
        return dead;
    }
    let files: u64 = parts.iter().map(|live| live.part.bytes).sum();
    // A merge needs room for a second copy, and a full index leaves a tenth of the disk.
    let bytes_max = capacity
        .map_or(u64::MAX, |it| it.max(files) / 10)
        .min(MERGED_BYTES);
    let digits = |live: &&LivePart| live.live_bytes().max(1).ilog(MERGED as u64);
    let unsealed = || parts.iter().filter(|live| live.segment.is_none());
    let mut sizes: Vec<u32> = unsealed().map(|live| digits(&live)).collect();
    sizes.sort_unstable();
    sizes.dedup();
    for of_size in sizes {
        let like = unsealed().filter(|live| digits(live) == of_size);
        let like: Vec<LivePart> = like.take(MERGED).cloned().collect();
        let bytes: u64 = like.iter().map(LivePart::live_bytes).sum();
        let rows: u64 = like.iter().map(|live| live.rows().0).sum();
        if like.len() == MERGED && bytes <= bytes_max && rows <= MERGED_ROWS {
            return like;
        }
    }
    let is_full = capacity.is_some_and(|it| files > it);
    let share = if is_full { DEAD_SHARE } else { 3 };
    // The rest of its rows expire soon, and each replica would write another file meanwhile.
    let is_expiring = |it: Segment| {
        cutoffs
            .iter()
            .any(|at| (it.span.first..it.span.last).contains(at))
    };
    let mostly_dead = parts
        .iter()
        .filter(|live| is_full || !live.segment.is_some_and(is_expiring))
        .find(|live| {
            live.rows().1 * 3 > live.rows().0 || live.dead_bytes() * share > live.part.bytes
        });
    mostly_dead.cloned().into_iter().collect()
}

/// Marks the rows of a merged part that died while it was written.
fn carry_over(
    merged: &mut LivePart,
    sources: &[LivePart],
    now: &[LivePart],
) -> Result<(), IndexError> {
    let (part, dead) = (&merged.part, Arc::make_mut(&mut merged.dead));
    for source in sources {
        let Some(now) = now
            .iter()
            .find(|live| live.part.number == source.part.number)
        else {
            continue;
        };
        merged.deletions += now.deletions - source.deletions;
        for entity in Entity::ALL {
            for (block, mask) in now.dead(*entity).blocks() {
                let before = source.dead(*entity);
                if before
                    .of(block)
                    .is_some_and(|it| it.iter().zip(mask).all(|(before, now)| now & !before == 0))
                {
                    continue;
                }
                let keys = source.part.numbers(*entity, Column::KEY, block)?;
                let rows = source
                    .part
                    .table(*entity)
                    .map_or(0, |table| table.rows_of(block));
                for row in 0..rows {
                    if now.dead(*entity).has(block, row)
                        && !before.has(block, row)
                        && let Some((block, row)) = part.find(*entity, keys.get(row))?
                    {
                        dead[*entity as usize].mark(block, row);
                    }
                }
            }
        }
    }
    Ok(())
}

/// Writes the live rows of some parts into a new one, if there are any.
fn write(
    shared: &Shared,
    sources: &[LivePart],
    number: u64,
    span: Option<Span>,
) -> Result<Option<LivePart>, IndexError> {
    if sources.iter().all(|live| live.rows().0 == live.rows().1) {
        return Ok(None);
    }
    let path = shared.part_path(number, None);
    let mut part = match span {
        Some(_) => PartWriter::create_segment(&path)?,
        None => PartWriter::create_merged(&path)?,
    };
    for entity in Entity::ALL {
        table::write_table(shared, &mut part, sources, *entity)?;
    }
    let digest = part.finish()?;
    let segment = span
        .zip(digest)
        .map(|(span, digest)| Segment { span, digest });
    if segment.is_some() {
        std::fs::rename(&path, shared.part_path(number, segment))
            .map_err(IndexError::file("rename", &path))?;
    }
    shared.open_part(number, segment).map(Some)
}
