//! A test's clock is that of all partitions.

use skep_protocol::{ClockIntent, Command, CommandDistributionIntent, Key, values};

use super::world::World;
use crate::tables::clock::{self, Setting};

#[test]
fn clock_is_stopped_and_reset_on_all_partitions() {
    for seed in 0..5 {
        let mut world = World::faulty(3, seed);
        for (intent, time, offset, expected) in [
            (ClockIntent::Pin, 77_000, 0, Some(Setting::At(77_000))),
            (ClockIntent::Add, 0, -72_000, Some(Setting::At(5_000))),
            (ClockIntent::Reset, 0, 0, None),
            (ClockIntent::Add, 0, 500, Some(Setting::Ahead(500))),
            (ClockIntent::Add, 0, 400, Some(Setting::Ahead(900))),
            (ClockIntent::Reset, 0, 0, None),
        ] {
            let command = Command::new(Key::NONE, intent, values::Clock { time, offset });
            world.client(1, command).unwrap();
            world.settle();
            for id in 1..=3 {
                assert_eq!(clock::setting(world.content(id)).unwrap(), expected);
            }
        }
        let finished = world
            .partition(1)
            .events(CommandDistributionIntent::Finished);
        assert_eq!(finished.len(), 6, "seed {seed}");
    }
}
