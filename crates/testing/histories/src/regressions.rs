//! Histories that once went wrong. Each begins with three brokers and backup 1, and retention keeps
//! one backup.

use crate::checks::promises::backup;
use crate::checks::restorer::NEWEST;
use crate::operations::Operation::{self, *};
use crate::operations::Step;
use crate::operations::copies::Origin;
use crate::operations::damage::Object;
use crate::operations::history::Threat;
use crate::operations::scaling::{Change, Disturbance};
use crate::operations::standby::RoleChange;
use crate::operations::volumes::Volume::*;
use crate::platform::bucket::{Fault, Injection, Requests};
use crate::scenarios::{BASE, FIRST};

const BACK: Operation = RestoreInPlace(backup(FIRST));

const fn resize(brokers: u8, added_partitions: u8) -> Operation {
    Scale(
        Change::Resize {
            brokers,
            added_partitions,
        },
        Disturbance::None,
    )
}

const PLAIN: &[&[Operation]] = &[
    // An empty start reuses no key.
    &[DeleteBackup(BASE), Replace([Empty; 3])],
    // Retention keeps an older base of abandoned work.
    &[Backup, BACK, Backup, DeleteBackup(FIRST), Age { hours: 2 }],
    // Restore points can be named after a clock goes back.
    &[Backup, Skew { ms: -60_000 }, BACK, Backup, RestoreRanges],
    // An empty broker joins the restored ones.
    &[Replace([Empty, RestoredAgain, RestoredAgain])],
    // Copied files form no quorum with a replica that is behind.
    &[Replace([Late, RolledBack, Lagging])],
    // The longest log wins, although its last commit was not recorded.
    &[Replace([Reverted, Lagging, Intact])],
    // A loss that nothing proves reuses no key.
    &[Replace([Late, Reverted, Lagging])],
    // The same with a clock that is behind the log.
    &[
        Skew { ms: -180_000_000 },
        Replace([Reverted, Reverted, Lagging]),
    ],
    // A second rollback names the timeline that it has left.
    &[Replace([Reverted; 3]), Replace([Reverted; 3])],
    // One command continues although all three volumes are of different restores.
    &[
        Backup,
        Snapshot {
            is_staggered: false,
        },
        BACK,
        Replace([Untouched, Reverted, RestoredAgain]),
    ],
    // The same if two restored brokers form an isolated cluster.
    &[Replace([Untouched, RestoredAgain, RestoredAgain])],
    // Copies with the contact points of production do not join it.
    &[
        Twins(Origin::Clone),
        Twins(Origin::Backup),
        Twins(Origin::Empty),
    ],
    &[Backup, BACK, Twins(Origin::Empty)],
    &[
        AddStandby {
            brokers: 3,
            delay_ms: 0,
        },
        SwitchoverBesideCopies,
    ],
    &[Substitutes],
    // A new disk joins with `standby.enabled` after the base of the last restore was deleted.
    &[
        RestoreInPlace(backup(BASE)),
        AddStandby {
            brokers: 1,
            delay_ms: 3_000,
        },
        DeleteBackup(BASE),
        Replace([Late, Intact, Empty]),
    ],
    // The owner stays active without the last revision of the history.
    &[
        Backup,
        BACK,
        Damage {
            object: Object::History,
            deletes: true,
        },
        Kill,
    ],
    // A broker with a replaced disk reports no empty start when it leads and loses its peers.
    &[
        Replace([Empty, Untouched, Untouched]),
        Replace([Untouched, Intact, Intact]),
        Replace([Untouched, Late, Late]),
    ],
    // A new disk joins a cluster that has grown since its restore.
    &[
        RestoreInPlace(backup(BASE)),
        resize(3, 2),
        Replace([Intact, RestoredAgain, Intact]),
    ],
    // A test during maintenance does not take production's backups.
    &[
        TestDuringMaintenance {
            origin: Origin::Backup,
            keeps_running: false,
        },
        TestDuringMaintenance {
            origin: Origin::Clone,
            keeps_running: true,
        },
        Backup,
        Age { hours: 2 },
    ],
    // A cluster does not take its own minority for a running owner.
    &[
        ChangeAddresses,
        PartitionNetwork {
            restarts: [false, true, true],
        },
    ],
    // The restore that health names returns the lost work.
    &[RestoreAsAdvised(RolledBack)],
    &[RestoreAsAdvised(Empty)],
    // A standby without a quorum says so before it is needed.
    &[
        AddStandby {
            brokers: 3,
            delay_ms: 0,
        },
        KillStandby { loses_volume: true },
        resize(1, 0),
        ChangeRoles(RoleChange::Switchover),
        KillStandby { loses_volume: true },
        ChangeRoles(RoleChange::Switchover),
    ],
    // The volumes of a former cluster that had added partitions.
    &[
        resize(3, 2),
        resize(1, 2),
        Replace([Empty; 3]),
        Scale(
            Change::Resize {
                brokers: 3,
                added_partitions: 0,
            },
            Disturbance::LoseVolume,
        ),
        Scale(Change::Excursion, Disturbance::BrokenDisks),
    ],
    // A new broker with `standby.enabled` joins a grown cluster that has restored a backup of level 5.
    &[
        AddStandby {
            brokers: 1,
            delay_ms: 0,
        },
        Upgrade,
        resize(3, 2),
        // Below level 6, the base backup has taken this id.
        RestoreInPlace(backup(skep_backup::BackupId::new(1))),
        Scale(Change::ReplaceDead(2), Disturbance::None),
    ],
    // The same on an empty volume, after the restored cluster has grown and its peers were late.
    &[
        RestoreInPlace(backup(BASE)),
        resize(3, 2),
        AddStandby {
            brokers: 1,
            delay_ms: 0,
        },
        Replace([Empty, Late, Late]),
    ],
    // The same for the first broker, whose configuration still has it alone.
    &[
        Restore {
            selection: NEWEST,
            brokers: 1,
            partitions: 1,
        },
        AddStandby {
            brokers: 1,
            delay_ms: 0,
        },
        resize(3, 1),
        Replace([Empty, Intact, Intact]),
    ],
    // Removed brokers leave no record behind.
    &[
        resize(1, 0),
        Scale(Change::Excursion, Disturbance::KillAll),
        Replace([RolledBack; 3]),
        resize(3, 0),
    ],
    // Nor a clock.
    &[
        resize(1, 0),
        Scale(Change::Excursion, Disturbance::KillAll),
        Skew { ms: 180_000_000 },
        Backup,
    ],
    // A replica on an empty volume adopts the routing of its grown cluster.
    &[
        resize(3, 2),
        Replace([Empty, Late, Empty]),
        Replace([Empty, RolledBack, Untouched]),
        Backup,
    ],
    // A clone whose clock is behind leaves the past to its original.
    &[
        Skew { ms: -180_000_000 },
        resize(3, 1),
        Backup,
        TestDuringMaintenance {
            origin: Origin::Clone,
            keeps_running: false,
        },
    ],
    // The index of a partition that no backup has yet is rebuilt from the log archive.
    &[resize(3, 1), History(Threat::StoreOutage)],
    // The same after a restore into another layout.
    &[
        resize(3, 1),
        Restore {
            selection: NEWEST,
            brokers: 1,
            partitions: 2,
        },
        History(Threat::StoreOutage),
    ],
];

/// The store fails when one of these operations changes its history.
const WITH_OUTAGES: &[&[Operation]] = &[
    &[Replace([Empty; 3])],
    &[Backup, BACK, Undo, Undo, RestoreRanges],
];

/// The standby is killed at the first write of the last operation.
const KILLED_STANDBY: [Operation; 3] = [
    AddStandby {
        brokers: 1,
        delay_ms: 0,
    },
    ChangeRoles(RoleChange::Switchover),
    Replace([Empty; 3]),
];

/// The number of seeds of the scenario `regression`.
pub const fn regression_count() -> usize {
    PLAIN.len() + WITH_OUTAGES.len() + 1
}

pub fn steps(seed: u64) -> Vec<Step> {
    let number = seed as usize % regression_count();
    if number + 1 == regression_count() {
        let mut steps = KILLED_STANDBY.map(Step::from);
        steps[2].injection = Some(Injection {
            fault: Fault::KillOtherSites,
            after: 0,
            counted: Requests::Writes,
        });
        return steps.into();
    }
    let injection = (number >= PLAIN.len()).then_some(Injection {
        fault: Fault::Disconnect,
        after: 0,
        counted: Requests::Revisions,
    });
    let operations = [PLAIN, WITH_OUTAGES].concat()[number].iter();
    operations
        .map(|&operation| Step {
            operation,
            injection,
        })
        .collect()
}
