//! The governor can pause the index's background work.

use std::time::{Duration, Instant};

use skep_governor::Kind;
use skep_governor::testkit::PausePoints;
use skep_query::{Entity, JobColumn};

use super::new;
use crate::Settings;
use crate::limits::MERGED;
use crate::part::BLOCK_ROWS;

#[test]
fn flushes_and_merges_can_pause_after_every_block() {
    const BLOCKS: usize = 20;
    const ROWS: i64 = (BLOCKS * BLOCK_ROWS) as i64;
    let (_directory, mut storage) = new(Settings::default());

    let flushes = PausePoints::of(Kind::Index);
    for part in 0..MERGED as i64 {
        storage.change(|rows| {
            for key in part * ROWS..(part + 1) * ROWS {
                rows.insert(Entity::Job, key)
                    .set(JobColumn::Retries, key % 3);
            }
        });
        storage.flush_in_background().unwrap();
    }
    let written = Entity::Job.schema().fields.len() * BLOCKS * MERGED;
    flushes.assert_at_least(written);

    let merge = PausePoints::of(Kind::Index);
    let _upkeep = storage.keep_up().unwrap();
    let deadline = Instant::now() + Duration::from_secs(300);
    while storage.index().statistics().merges == 0 {
        assert!(Instant::now() < deadline, "the parts were not merged");
        std::thread::sleep(Duration::from_millis(5));
    }
    // Each block is read and written.
    merge.assert_at_least(2 * written);
}
