//! The scan that summaries and histograms share.

use skep_query::Entity;

use super::condition::Node;
use super::ranges::Share;
use super::scan::Scan;
use super::source::{Selection, Source};
use crate::IndexError;
use crate::part::BLOCK_ROWS;

/// Passes all matching rows to `add`, which collects a partial result, and each partial result to
/// `merge`. Texts are dictionary codes that are valid within one part only, so `merge` gets a source
/// that can decode them.
pub fn aggregate<Partial: Default>(
    scan: &Scan<'_>,
    entity: Entity,
    node: &Node,
    add: impl Fn(&mut Partial, Source<'_>, &Selection) -> Result<(), IndexError>,
    mut merge: impl FnMut(Partial, Source<'_>) -> Result<(), IndexError>,
) -> Result<(), IndexError> {
    let rows = scan.in_memory(entity, node);
    for some in rows.chunks(BLOCK_ROWS) {
        scan.check()?;
        let source = Source::Memory(some, &scan.snapshot.texts);
        let mut selected = source.live();
        scan.select(node, source, &mut selected)?;
        let mut partial = Partial::default();
        add(&mut partial, source, &selected)?;
        merge(partial, source)?;
    }
    for (index, live) in scan.snapshot.parts.iter().enumerate() {
        let node = scan.in_part(entity, index, node)?;
        let mut partial = Partial::default();
        for block in 0..live.part.table(entity).map_or(0, |table| table.blocks()) {
            let share = scan.share(entity, index, block, &node);
            if share == Share::None {
                continue;
            }
            scan.check()?;
            let source = Source::Block(live, entity, block);
            let mut selected = source.live();
            if share == Share::Some {
                scan.select(&node, source, &mut selected)?;
            }
            if !selected.is_empty() {
                add(&mut partial, source, &selected)?;
            }
        }
        merge(partial, Source::Block(live, entity, 0))?;
    }
    Ok(())
}
