//! All partitions agree on the pause of a job type, whichever of them a restore has told.

use skep_protocol::values::{Facts, JobPause};
use skep_protocol::{Command, FactsIntent, JobPauseIntent, Key};

use super::world::World;
use crate::tables::job_pauses;

fn change(is_paused: bool, counter: i64) -> JobPause {
    JobPause {
        job_type: "price".to_owned(),
        is_paused,
        change_key: (1 << 51) + counter,
        ..JobPause::default()
    }
}

fn paused(world: &mut World) -> [bool; 3] {
    world.settle();
    [1, 2, 3].map(|id| {
        let found = job_pauses::get(world.content(id), &change(true, 0));
        found.unwrap().unwrap().is_paused
    })
}

#[test]
fn the_latest_change_that_any_partition_knows_reaches_all() {
    for seed in 0..5 {
        let mut world = World::faulty(3, seed);
        for (partition, change) in [(3, change(true, 900)), (1, change(false, 800))] {
            let facts = Facts {
                job_pauses: vec![change],
                ..Facts::default()
            };
            let merge = Command::new(Key::NONE, FactsIntent::Merge, facts);
            world.client(partition, merge).unwrap();
        }
        assert_eq!(paused(&mut world), [true; 3], "seed {seed}");

        // Its key is lower than those that were merged.
        let resume = Command::new(Key::NONE, JobPauseIntent::Resume, change(false, 0));
        world.client(1, resume).unwrap();
        assert_eq!(paused(&mut world), [false; 3], "seed {seed}");
    }
}
