//! Chooses settings and steps at random.

use rand::RngExt;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;

use super::copies::{Origin, Purpose, SecondCluster};
use super::damage::Object;
use super::rewinds::Accident;
use super::standby::RoleChange;
use super::volumes::Volume;
use super::{Operation, Step};
use crate::checks::restorer::NEWEST;
use crate::operations::scaling::{Change, Disturbance};
use crate::platform::bucket::{Fault, Injection, Requests};
use crate::settings::{HOUR_MS, Retention, Settings};
use crate::world::World;

fn pick<T: Copy>(random: &mut SmallRng, from: &[T]) -> T {
    *from.choose(random).expect("there is a choice")
}

fn when(condition: bool, weight: u32) -> u32 {
    u32::from(condition) * weight
}

pub fn random_settings(random: &mut SmallRng) -> Settings {
    Settings {
        brokers: pick(random, &[1, 3]),
        partitions: pick(random, &[1, 1, 2]),
        continuous: random.random_bool(0.85),
        scheduled: random.random_bool(0.2),
        index_backup: random.random_bool(0.7),
        key: random.random_bool(0.1).then_some(1),
        retention: Retention {
            count: pick(random, &[0, 0, 1, 2]),
            hours: pick(random, &[0, 0, 1, 40]),
        },
        holds_level: random.random_bool(0.1),
        ..Settings::default()
    }
}

/// A kind of operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Kind {
    Routine,
    Restores,
    Volumes,
    Standby,
    Scaling,
    Ownership,
    History,
    Rewinds,
}

impl World {
    pub fn choose(&mut self, focus: &[Kind]) -> Step {
        let kinds = [
            (Kind::Routine, self.routine_operations()),
            (Kind::Restores, self.restore_operations()),
            (Kind::Volumes, self.volume_operations()),
            (Kind::Standby, self.standby_operations()),
            (Kind::Scaling, self.scaling_operations()),
            (Kind::Ownership, self.ownership_operations()),
            (Kind::History, self.history_operations(focus)),
            (Kind::Rewinds, self.rewind_operations(focus)),
        ];
        let weighted = Vec::from_iter(kinds.into_iter().flat_map(|(kind, operations)| {
            let factor = if focus.contains(&kind) { 10 } else { 1 };
            operations
                .into_iter()
                .map(move |(weight, it)| (weight * factor, it))
        }));
        let random = &mut self.random;
        let operation = weighted
            .choose_weighted(random, |(weight, _)| *weight)
            .expect("some have a weight")
            .1;
        let (counted, most) = pick(
            random,
            &[
                (Requests::All, 200),
                (Requests::Writes, 20),
                (Requests::Revisions, 2),
            ],
        );
        let injection = Injection {
            fault: pick(random, &Fault::ALL),
            after: random.random_range(0..most),
            counted,
        };
        let probability = match operation {
            _ if self.platform.simulation().is_none() => 0.0,
            // An owner that is down or cut off is not a live owner.
            Operation::SecondCluster(_)
            | Operation::Twins(_)
            | Operation::Rewind(_)
            | Operation::TestDuringMaintenance { .. }
            | Operation::ChangeRoles(RoleChange::PromoteBoth) => 0.0,
            Operation::ChangeRoles(_) => 0.6,
            _ => 0.2,
        };
        Step {
            operation,
            injection: random.random_bool(probability).then_some(injection),
        }
    }

    fn routine_operations(&mut self) -> Vec<(u32, Operation)> {
        use Operation::*;
        let (settings, is_simulated) =
            (self.primary.settings, self.platform.simulation().is_some());
        // After some operations, a standby may rightly refuse to follow.
        let (is_alone, random) = (
            self.standby.is_none() && !settings.standby,
            &mut self.random,
        );
        let object = pick(random, &Object::ALL);
        let two_days = 50 * HOUR_MS as i64;
        vec![
            (2, Work),
            (6, Backup),
            (
                when(is_simulated, 4),
                Age {
                    hours: pick(random, &[2, 30]),
                },
            ),
            (
                when(is_simulated && is_alone, 1),
                Skew {
                    ms: pick(random, &[-two_days, -20_000, 20_000, two_days]),
                },
            ),
            (when(is_simulated, 2), Outage),
            (3, Kill),
            (
                when(settings.brokers > 1, 4),
                Failover(random.random_range(0..3)),
            ),
            (
                2,
                Configure(Settings {
                    lease: settings.standby && !settings.lease,
                    ..settings
                }),
            ),
            (
                when(is_alone, 2),
                Configure(Settings {
                    continuous: !settings.continuous,
                    ..settings
                }),
            ),
            (
                when(is_alone && settings.key <= Some(1), 1),
                Configure(Settings {
                    key: settings.key.xor(Some(1)),
                    ..settings
                }),
            ),
            (when(settings.holds_level, 30), Upgrade),
            (when(is_alone && settings.key.is_some(), 5), RotateKey),
            (when(!self.faults.mixed, 3), CopyOffSite),
            // The history is meant to survive damage to one object.
            (
                when(is_alone && !self.faults.history_damage, 3),
                Damage {
                    object,
                    deletes: random.random_bool(0.3),
                },
            ),
        ]
    }

    fn restore_operations(&mut self) -> Vec<(u32, Operation)> {
        let promised: Vec<_> = self.promised().map(|it| (it.selection, it.base)).collect();
        let (settings, random) = (self.primary.settings, &mut self.random);
        let (past, base) = pick(random, &promised);
        let restore = Operation::Restore {
            selection: pick(random, &[past, past, NEWEST]),
            brokers: pick(random, &[1, 3, settings.brokers, settings.brokers]),
            partitions: settings.partitions
                + u8::from(self.standby.is_none() && random.random_bool(0.1)),
        };
        vec![
            (10, restore),
            (8, Operation::RestoreInPlace(past)),
            (when(self.undo.is_some(), 15), Operation::Undo),
            (2, Operation::RestoreRanges),
            (2, Operation::DeleteBackup(base)),
        ]
    }

    fn volume_operations(&mut self) -> Vec<(u32, Operation)> {
        use Volume::*;
        let (settings, random) = (self.primary.settings, &mut self.random);
        let (kept, replaced) = (
            [Untouched, Intact, Lagging, Late],
            [Empty, RolledBack, Reverted, RestoredAgain],
        );
        let (any, broker) = (
            [&kept[..], &replaced, &replaced].concat(),
            random.random_range(0..3),
        );
        let mut one = [(); 3].map(|()| pick(random, &kept));
        one[broker] = pick(random, &replaced);
        let origin = pick(
            random,
            &[Origin::Clone, Origin::Clone, Origin::Backup, Origin::Empty],
        );
        let purpose = match origin {
            Origin::Empty => Purpose::Accident,
            _ => pick(
                random,
                &[
                    Purpose::Accident,
                    Purpose::Accident,
                    Purpose::Drill,
                    Purpose::Successor,
                ],
            ),
        };
        vec![
            (
                6,
                Operation::Snapshot {
                    is_staggered: random.random(),
                },
            ),
            (12, Operation::Replace([pick(random, &replaced); 3])),
            (when(settings.brokers > 1, 15), Operation::Replace(one)),
            (
                when(settings.brokers > 1, 15),
                Operation::Replace([(); 3].map(|()| pick(random, &any))),
            ),
            (when(settings.brokers > 1, 3), Operation::Swap(broker)),
            (when(settings.brokers > 1, 4), Operation::Twins(origin)),
            (
                10,
                Operation::SecondCluster(SecondCluster { origin, purpose }),
            ),
        ]
    }

    fn ownership_operations(&mut self) -> Vec<(u32, Operation)> {
        let (settings, random) = (self.primary.settings, &mut self.random);
        if !self.stresses_ownership {
            return Vec::new();
        }
        let has_network = settings.brokers > 1 && self.platform.simulation().is_some();
        let test = Operation::TestDuringMaintenance {
            origin: pick(random, &[Origin::Backup, Origin::Clone]),
            keeps_running: random.random(),
        };
        vec![
            (when(!self.faults.mixed, 25), test),
            (
                when(has_network, 25),
                Operation::PartitionNetwork {
                    restarts: random.random(),
                },
            ),
            (when(has_network, 12), Operation::ChangeAddresses),
        ]
    }

    /// Every simulated history also ends with one of these.
    fn history_operations(&mut self, focus: &[Kind]) -> Vec<(u32, Operation)> {
        let is_drawn = self.stresses_ownership || focus.contains(&Kind::History);
        match is_drawn && self.platform.simulation().is_some() {
            true => vec![(25, Operation::History(self.choose_threat()))],
            false => Vec::new(),
        }
    }

    fn rewind_operations(&mut self, focus: &[Kind]) -> Vec<(u32, Operation)> {
        match focus.contains(&Kind::Rewinds) && self.can_rewind() {
            true => vec![(8, Operation::Rewind(pick(&mut self.random, &Accident::ALL)))],
            false => Vec::new(),
        }
    }

    fn scaling_operations(&mut self) -> Vec<(u32, Operation)> {
        let (settings, random) = (self.primary.settings, &mut self.random);
        let resize = Change::Resize {
            brokers: pick(random, &[1, 3, 3]),
            added_partitions: pick(random, &[0, 1, 2])
                .min(6_u8.saturating_sub(settings.partitions)),
        };
        let (broker, disturbance) = (random.random_range(0..3), pick(random, &Disturbance::ALL));
        let force = Change::Force {
            survivor: broker,
            lags: random.random(),
        };
        let changes = [
            (16, resize),
            (6, Change::Excursion),
            (when(settings.brokers > 1, 5), Change::ReplaceDead(broker)),
            (when(settings.brokers > 1, 5), force),
        ];
        Vec::from(changes.map(|(weight, change)| (weight, Operation::Scale(change, disturbance))))
    }

    fn standby_operations(&mut self) -> Vec<(u32, Operation)> {
        use RoleChange::*;
        let random = &mut self.random;
        let Some(standby) = &self.standby else {
            let can_follow = self.primary.settings.continuous
                && !(self.faults.damage
                    || self.faults.index_damage
                    || self.faults.mixed
                    || self.faults.skew);
            let add = Operation::AddStandby {
                brokers: pick(random, &[1, 1, 3]),
                delay_ms: pick(random, &[0, 0, 0, 3_000]),
            };
            return vec![(when(can_follow, 10), add)];
        };
        vec![
            (
                8,
                Operation::KillStandby {
                    loses_volume: random.random(),
                },
            ),
            (5, Operation::LateObjects),
            (
                when(standby.settings.delay_ms == 0, 40),
                Operation::ChangeRoles(Switchover),
            ),
            (
                30,
                Operation::ChangeRoles(pick(
                    random,
                    &[Promote, PromoteAfterKill, PromoteAfterDisconnection],
                )),
            ),
        ]
    }
}
