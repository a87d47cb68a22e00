//! What operators do, and what platforms do to them. A new operation needs a variant, an arm in
//! [`World::apply`] and a weight in `choice.rs`.

pub mod choice;
pub mod copies;
pub mod damage;
pub mod history;
mod network;
mod restores;
pub mod rewinds;
mod routine;
pub mod scaling;
pub mod standby;
pub mod volumes;

use skep_admin::Selection;

use crate::platform::bucket::Injection;
use crate::settings::Settings;
use crate::violation::Check;
use crate::world::World;

#[derive(Clone, Copy, Debug)]
pub enum Operation {
    Install,
    Work,
    Backup,
    DeleteBackup(skep_backup::BackupId),
    /// Time passes, and the scheduler takes backups and applies retention.
    Age {
        hours: u64,
    },
    Skew {
        ms: i64,
    },
    /// Clients work while the store is unreachable.
    Outage,
    Kill,
    /// One broker is killed, and the others continue.
    Failover(usize),
    /// A clean stop, and a start with these settings.
    Configure(Settings),
    /// A clean stop while each request to the store takes 1.5 s.
    StopWithSlowStore,
    /// A rolling restart that lets the feature level rise.
    Upgrade,
    RotateKey,
    CopyOffSite,
    Damage {
        object: damage::Object,
        deletes: bool,
    },
    History(history::Threat),
    Rewind(rewinds::Accident),
    /// All volumes are lost and restored, possibly in another shape.
    Restore {
        selection: Selection,
        brokers: u8,
        partitions: u8,
    },
    RestoreInPlace(Selection),
    Undo,
    /// Both ends of every range that the overview shows are restored.
    RestoreRanges,
    /// The volumes are copied for a rollback: at one instant, or with work in between.
    Snapshot {
        is_staggered: bool,
    },
    Replace(volumes::Replacement),
    /// The same for all volumes, followed by the restore that health names.
    RestoreAsAdvised(volumes::Volume),
    /// A broker gets the volume of the next one, and vice versa, until the operator notices.
    Swap(usize),
    SecondCluster(copies::SecondCluster),
    /// A second cluster with the contact points of the first.
    Twins(copies::Origin),
    /// A copy runs while production is stopped.
    TestDuringMaintenance {
        origin: copies::Origin,
        keeps_running: bool,
    },
    PartitionNetwork {
        restarts: [bool; 3],
    },
    ChangeAddresses,
    Substitutes,
    SwitchoverBesideCopies,
    AddStandby {
        brokers: u8,
        delay_ms: u64,
    },
    KillStandby {
        loses_volume: bool,
    },
    /// Objects reach the standby late and out of order.
    LateObjects,
    ChangeRoles(standby::RoleChange),
    Scale(scaling::Change, scaling::Disturbance),
}

/// An operation, and a fault at one of its requests to the store.
#[derive(Clone, Copy, Debug)]
pub struct Step {
    pub operation: Operation,
    pub injection: Option<Injection>,
}

impl From<Operation> for Step {
    fn from(operation: Operation) -> Step {
        Step {
            operation,
            injection: None,
        }
    }
}

impl World {
    /// Brokers that are stopped afterwards are started by the caller.
    pub fn apply(&mut self, operation: Operation) -> Check {
        match operation {
            Operation::Install => self.incident.timelines = Some(1),
            Operation::Work => self.burst()?,
            Operation::Backup => self.back_up()?,
            Operation::DeleteBackup(id) => self.delete_backup(id)?,
            Operation::Age { hours } => self.age(hours)?,
            Operation::Skew { ms } => self.skew(ms),
            Operation::Outage => self.outage()?,
            Operation::Kill => {
                self.work()?;
                self.primary.kill(self.primary.brokers());
            }
            Operation::Failover(broker) => self.fail_over(broker)?,
            Operation::Configure(settings) => self.configure(settings)?,
            Operation::StopWithSlowStore => self.stop_with_slow_store()?,
            Operation::Upgrade => self.upgrade()?,
            Operation::RotateKey => self.rotate_key()?,
            Operation::CopyOffSite => self.copy_off_site()?,
            Operation::Damage { object, deletes } => self.damage(object, deletes)?,
            Operation::Rewind(accident) => self.rewind(accident)?,
            Operation::History(threat) => self.threaten_history(threat)?,
            Operation::Restore {
                selection,
                brokers,
                partitions,
            } => {
                self.restore(
                    selection,
                    Settings {
                        brokers,
                        partitions,
                        ..self.primary.settings
                    },
                )?;
            }
            Operation::RestoreInPlace(selection) => self.restore_in_place(selection)?,
            Operation::Undo => self.undo()?,
            Operation::RestoreRanges => self.restore_ranges()?,
            Operation::Snapshot { is_staggered } => self.snapshot(is_staggered)?,
            Operation::Replace(replacement) => self.replace_volumes(replacement)?,
            Operation::RestoreAsAdvised(volume) => self.restore_as_advised(volume)?,
            Operation::Swap(broker) => self.swap_volumes(broker)?,
            Operation::SecondCluster(second) => self.run_second_cluster(second)?,
            Operation::Twins(origin) => self.run_twins(origin)?,
            Operation::SwitchoverBesideCopies => self.switch_over_beside_copies()?,
            Operation::TestDuringMaintenance {
                origin,
                keeps_running,
            } => self.test_during_maintenance(origin, keeps_running)?,
            Operation::PartitionNetwork { restarts } => self.partition_network(restarts)?,
            Operation::ChangeAddresses => self.change_addresses()?,
            Operation::Substitutes => self.run_substitutes()?,
            Operation::AddStandby { brokers, delay_ms } => self.add_standby(brokers, delay_ms)?,
            Operation::KillStandby { loses_volume } => self.kill_standby(loses_volume)?,
            Operation::LateObjects => self.follow_late_objects()?,
            Operation::ChangeRoles(change) => self.change_roles(change)?,
            Operation::Scale(change, disturbance) => self.change_layout(change, disturbance)?,
        }
        Ok(())
    }
}
