//! The faults and their schedule. All choices depend on the seed.

use std::time::Duration;

/// SplitMix64 (Steele, Lea and Flood, 2014).
pub struct Random(pub u64);

impl Random {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// A number less than `end`.
    pub fn below(&mut self, end: u64) -> u64 {
        self.next() % end
    }

    /// True with this probability in percent.
    pub fn percent(&mut self, percent: u64) -> bool {
        self.below(100) < percent
    }

    pub fn duration(&mut self, from_ms: u64, to_ms: u64) -> Duration {
        Duration::from_millis(from_ms + self.below(to_ms - from_ms))
    }
}

/// A fault of one broker, or of all.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// `kill -9`.
    Kill,
    /// `kill -9` of all brokers at once, as in a power failure.
    KillAll,
    /// Stopped with SIGTERM.
    Stop,
    /// SIGSTOP, later SIGCONT.
    Pause,
    /// Paused and continued many times, like a machine that is far too slow.
    Stutter,
    /// Its connections are closed, and there are no new ones.
    Cut,
    /// Neither its incoming nor its outgoing data arrives, but the connections stay open.
    Silence,
    /// Its outgoing data does not arrive; incoming data does.
    SilenceOneWay,
    /// Its incoming data does not arrive; outgoing data does.
    Deafness,
    SlowNetwork,
    SlowDisk,
    DiskFull,
    /// Syncing its files fails; it is restarted later.
    SyncFails,
    /// Its wall clock jumps, and later jumps back.
    Clock,
}

/// Faults with their weights.
const WEIGHTS: [(Fault, u64); 14] = [
    (Fault::Kill, 20),
    (Fault::KillAll, 4),
    (Fault::Stop, 8),
    (Fault::Pause, 14),
    (Fault::Stutter, 6),
    (Fault::Cut, 10),
    (Fault::Silence, 8),
    (Fault::SilenceOneWay, 4),
    (Fault::Deafness, 4),
    (Fault::SlowNetwork, 8),
    (Fault::SlowDisk, 8),
    (Fault::DiskFull, 8),
    (Fault::SyncFails, 6),
    (Fault::Clock, 10),
];

impl Fault {
    pub fn draw(random: &mut Random) -> Fault {
        let mut point = random.below(WEIGHTS.iter().map(|(_, weight)| weight).sum());
        for (fault, weight) in WEIGHTS {
            if point < weight {
                return fault;
            }
            point -= weight;
        }
        unreachable!("the point is below the sum of all weights")
    }
}
