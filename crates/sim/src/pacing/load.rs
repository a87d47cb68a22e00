//! The threads of a simulated node.

use std::ops::Range;
use std::time::Duration;

use skep_governor::testkit::BUSY_PER_SECOND;

use crate::random::Random;

/// The threads of a node.
#[derive(Debug, Clone)]
pub struct Load {
    pub seed: u64,
    pub processors: usize,
    /// Commands per second; 0 for none.
    pub commands: f64,
    /// Threads that a command wakes, one after the other, and how long each runs on average.
    pub wakes: u32,
    pub runs: Duration,
    /// Pause between two of them, for a disk or a network.
    pub between: Duration,
    /// What background threads do.
    pub background: Vec<Task>,
    /// Steps of them that cannot be interrupted for long, in thousandths, and their length.
    pub long_steps: (u64, Duration),
    /// Whether another program takes all time that threads outside the idle class leave.
    pub is_crowded: bool,
    /// When the disk stalls, so that no command gets done.
    pub stall: Range<Duration>,
}

/// The work of a background thread.
#[derive(Debug, Clone, Copy, Default)]
pub struct Task {
    /// When it begins.
    pub begin: Duration,
    /// The processor time that it needs.
    pub needs: Duration,
    /// How long it waits after each step, for a disk or a network.
    pub waits: Duration,
    /// Whether others wait for it.
    pub is_awaited: bool,
    /// Whether it enters the idle class when it may, as a backup does.
    pub stands_back: bool,
}

impl Task {
    /// Work that begins at once, and needs only processors.
    pub fn of(needs: Duration) -> Task {
        Task {
            needs,
            ..Task::default()
        }
    }
}

impl Load {
    /// The load of a seed.
    pub fn of_seed(seed: u64) -> Load {
        let random = &mut Random::new(seed ^ 0x9ace);
        let processors = *random.pick(&[1, 2, 2, 4]);
        let wakes = random.between(4, 16) as u32;
        let runs = Duration::from_micros(random.between(30, 100) as u64);
        // Commands take up to half of the processors.
        let part = random.between(0, 50) as f64 / 100.0;
        let needs = runs.as_secs_f64() * f64::from(wakes);
        let background = (0..random.between(1, 4)).map(|_| {
            let millis = random.between(4_000, 12_000) as u64;
            Task::of(Duration::from_millis(millis))
        });
        let mut background: Vec<Task> = background.collect();
        background[0].stands_back = seed % 2 == 1;
        Load {
            seed,
            processors,
            commands: part * processors as f64 / needs,
            wakes,
            runs,
            between: Duration::from_micros(random.between(20, 400) as u64),
            background,
            long_steps: (
                *random.pick(&[0, 0, 5, 20]),
                Duration::from_millis(random.between(1, 5) as u64),
            ),
            is_crowded: false,
            stall: Range::default(),
        }
    }

    /// Whether the governor takes notice of the commands.
    pub fn is_busy(&self) -> bool {
        self.commands > BUSY_PER_SECOND
    }
}
