//! Fixed sequences of operations. Unlike seeds, they stay the same when operations are added.

use clap::ValueEnum;

use skep_backup::BackupId;

use crate::checks::promises::backup;
use crate::operations::Operation::*;
use crate::operations::copies::{self, Origin, Purpose};
use crate::operations::damage::Object;
use crate::operations::history::Threat;
use crate::operations::rewinds::Accident;
use crate::operations::scaling::{Change, Disturbance};
use crate::operations::standby::RoleChange;
use crate::operations::volumes::Volume;
use crate::operations::{Operation, Step};
use crate::platform::bucket::{Fault, Injection, Requests};
use crate::settings::{Retention, Settings};

/// The id of the operator's first backup.
pub const FIRST: BackupId = BackupId::new(100);
/// The id of the first base backup.
pub const BASE: BackupId = BackupId::new(0).next_base();
const INDEX_DAMAGE: Operation = Damage {
    object: Object::IndexChunk,
    deletes: false,
};
const REVERSION: Operation = Replace([Volume::Reverted; 3]);
const DELAYED_STANDBY: Operation = AddStandby {
    brokers: 1,
    delay_ms: 5_000,
};

#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum Scenario {
    RepeatedRestore,
    Rollback,
    /// A backup from before a rollback of volumes is restored, and no log archive shows the rollback
    UnarchivedRollback,
    Copies,
    LastReplica,
    AbandonedWork,
    LostBase,
    ArchiveGap,
    WrongClock,
    Encryption,
    DamagedIndex,
    IndexDuringOutage,
    FlippedBit,
    AbsentIndex,
    DeferredRestore,
    /// Consecutive seeds disturb it differently
    Rewind,
    DelayedStandby,
    StandbyAfterLoss,
    TwoPromotions,
    SlowStop,
    /// The first broker of a grown cluster loses its volume, and starts before the others
    LatePeers,
    /// A cluster shrinks, starts empty, and grows onto the volumes that the former one has left
    FormerVolumes,
    /// From one broker to three, with more partitions, and back; consecutive seeds disturb it differently
    Scaling,
    /// New brokers replace the only one; consecutive seeds disturb it differently, and odd ones have no archive
    Replacement,
    /// The same, and all brokers are killed before the first step of each change
    KilledReplacement,
    /// A change is requested as soon as a new cluster listens; odd seeds have three brokers
    FirstChange,
    /// A promoted standby grows beside spare brokers that start as standbys, and is killed
    SpareStandbys,
    /// Every kind of change beside a standby; consecutive seeds disturb them differently
    Repair,
    /// Measures idle traffic, and adds a broker; the seeds 0 to 3 have 3, 10, 20 and 30 brokers
    Size,
    /// Measures the requests of idle sites, and the pause of a switchover
    Costs,
    /// Slow disks, slow links and wrong clocks under load; consecutive seeds begin with each
    Progress,
    /// Each seed from 0 is a history that once went wrong
    Regression,
    /// Consecutive seeds place every fault at every write
    Switchover,
    /// Consecutive seeds place every fault at every write
    Promotion,
    /// Consecutive seeds place every fault at every change of the history
    SwitchoverCommit,
    /// Consecutive seeds place every fault at every request, with three brokers at each site
    ReplicatedSwitchover,
}

pub fn settings(scenario: Scenario, seed: u64) -> Settings {
    if matches!(scenario, Scenario::Size) {
        let (brokers, partitions) = [(3, 12), (10, 43), (20, 85), (30, 128)][seed as usize % 4];
        return Settings {
            brokers,
            partitions,
            ..Settings::default()
        };
    }
    let is_replicated = matches!(
        scenario,
        Scenario::RepeatedRestore
            | Scenario::Repair
            | Scenario::Rollback
            | Scenario::AbsentIndex
            | Scenario::Rewind
            | Scenario::Costs
            | Scenario::Progress
            | Scenario::LastReplica
            | Scenario::Regression
            | Scenario::ReplicatedSwitchover
    ) || matches!(scenario, Scenario::FirstChange) && seed % 2 == 1;
    Settings {
        brokers: if is_replicated { 3 } else { 1 },
        partitions: if matches!(
            scenario,
            Scenario::Costs | Scenario::Progress | Scenario::Rewind
        ) {
            3
        } else {
            1
        },
        has_default_intervals: matches!(scenario, Scenario::Costs | Scenario::Progress),
        continuous: match scenario {
            Scenario::Replacement | Scenario::KilledReplacement => seed.is_multiple_of(2),
            Scenario::UnarchivedRollback => false,
            _ => true,
        },
        index_backup: true,
        holds_level: matches!(scenario, Scenario::Regression)
            && crate::regressions::steps(seed)
                .iter()
                .any(|it| matches!(it.operation, Upgrade)),
        // A lease would hide a fence that a switchover lifts too early.
        lease: matches!(scenario, Scenario::Promotion),
        retention: Retention {
            count: matches!(scenario, Scenario::AbandonedWork | Scenario::Regression).into(),
            hours: 0,
        },
        ..Settings::default()
    }
}

pub fn steps(scenario: Scenario, seed: u64) -> Vec<Step> {
    let initial = settings(scenario, seed);
    let back = RestoreInPlace(backup(FIRST));
    let standby = AddStandby {
        brokers: initial.brokers,
        delay_ms: 0,
    };
    let restore = |brokers| Restore {
        selection: backup(FIRST),
        brokers,
        partitions: 1,
    };
    let second = |origin, purpose| SecondCluster(copies::SecondCluster { origin, purpose });
    let encrypt = |key| Configure(Settings { key, ..initial });
    let sweep = |change, counted| vec![standby.into(), faulty_change(change, counted, seed)];
    let operations = match scenario {
        Scenario::RepeatedRestore => vec![
            Backup,
            restore(3),
            Replace([Volume::Late, Volume::Lagging, Volume::RestoredAgain]),
        ],
        Scenario::Rollback => vec![Replace([Volume::RolledBack; 3])],
        Scenario::UnarchivedRollback => vec![Backup, REVERSION, Backup, restore(1)],
        Scenario::Copies => vec![
            second(Origin::Backup, Purpose::Accident),
            second(Origin::Clone, Purpose::Drill),
            second(Origin::Clone, Purpose::Successor),
        ],
        Scenario::LastReplica => vec![
            Replace([Volume::Untouched, Volume::Empty, Volume::Empty]),
            Failover(0),
        ],
        Scenario::AbandonedWork => vec![Backup, back, Backup, Undo, Backup, Age { hours: 2 }],
        Scenario::LostBase => vec![DeleteBackup(BASE), Outage],
        Scenario::ArchiveGap => vec![
            Configure(Settings {
                continuous: false,
                // As on a promoted standby. The operator removes it with the continuous backup.
                delay_ms: 3_000,
                ..initial
            }),
            Configure(initial),
        ],
        Scenario::WrongClock => vec![Backup, Skew { ms: -60_000 }, restore(1), Backup],
        Scenario::Encryption => vec![encrypt(Some(1)), encrypt(None)],
        Scenario::DamagedIndex => vec![Backup, DeleteBackup(BASE), INDEX_DAMAGE],
        Scenario::IndexDuringOutage => vec![History(Threat::StoreOutage)],
        Scenario::FlippedBit => vec![History(Threat::FlippedBit(None))],
        Scenario::AbsentIndex => vec![History(Threat::AbsentBroker(seed as usize % 3))],
        Scenario::DeferredRestore => vec![History(Threat::DeferredRestore { has_outage: true })],
        Scenario::Rewind => vec![Rewind(Accident::ALL[seed as usize % Accident::ALL.len()])],
        Scenario::DelayedStandby => vec![DELAYED_STANDBY, Work, Work],
        Scenario::StandbyAfterLoss => vec![Backup, standby, back, Replace([Volume::Empty; 3])],
        Scenario::TwoPromotions => vec![standby, ChangeRoles(RoleChange::PromoteBoth)],
        Scenario::SlowStop => vec![StopWithSlowStore],
        Scenario::Costs => vec![standby],
        Scenario::Scaling
        | Scenario::Replacement
        | Scenario::KilledReplacement
        | Scenario::SpareStandbys
        | Scenario::LatePeers
        | Scenario::FormerVolumes
        | Scenario::Repair => changes(scenario, standby, seed),
        Scenario::FirstChange | Scenario::Progress | Scenario::Size => Vec::new(),
        Scenario::Regression => return crate::regressions::steps(seed),
        Scenario::ReplicatedSwitchover => return sweep(RoleChange::Switchover, Requests::All),
        Scenario::Switchover => return sweep(RoleChange::Switchover, Requests::Writes),
        Scenario::Promotion => return sweep(RoleChange::Promote, Requests::Writes),
        Scenario::SwitchoverCommit => return sweep(RoleChange::Switchover, Requests::Revisions),
    };
    operations.into_iter().map(Step::from).collect()
}

fn changes(scenario: Scenario, standby: Operation, seed: u64) -> Vec<Operation> {
    let disturbance = Disturbance::ALL[seed as usize % Disturbance::ALL.len()];
    let scale = |change| Scale(change, disturbance);
    let resize = |brokers, added_partitions| {
        scale(Change::Resize {
            brokers,
            added_partitions,
        })
    };
    let broker = seed as usize % 3;
    match scenario {
        Scenario::Scaling => vec![
            Backup,
            resize(3, 2),
            RestoreInPlace(backup(FIRST)),
            resize(1, 0),
        ],
        Scenario::SpareStandbys => vec![
            standby,
            ChangeRoles(RoleChange::Switchover),
            Scale(
                Change::Resize {
                    brokers: 3,
                    added_partitions: 0,
                },
                Disturbance::KillFirst,
            ),
        ],
        Scenario::LatePeers => vec![
            resize(3, 1),
            Replace([Volume::Empty, Volume::Late, Volume::Late]),
        ],
        Scenario::FormerVolumes => vec![
            resize(3, 0),
            resize(1, 0),
            Replace([Volume::Empty; 3]),
            resize(3, 0),
        ],
        Scenario::Replacement => vec![Backup, scale(Change::Excursion)],
        Scenario::KilledReplacement => {
            vec![Backup, Scale(Change::Excursion, Disturbance::KillAllFirst)]
        }
        _ => vec![
            standby,
            resize(3, 1),
            scale(Change::ReplaceDead(broker)),
            scale(Change::Excursion),
            ChangeRoles(RoleChange::Switchover),
            scale(Change::Force {
                survivor: broker,
                lags: seed.is_multiple_of(2),
            }),
        ],
    }
}

fn faulty_change(change: RoleChange, counted: Requests, seed: u64) -> Step {
    let kinds = Fault::ALL.len() as u64;
    let injection = Some(Injection {
        fault: Fault::ALL[(seed % kinds) as usize],
        after: seed / kinds,
        counted,
    });
    Step {
        operation: ChangeRoles(change),
        injection,
    }
}
