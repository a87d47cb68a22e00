//! Faults that threaten the history, but not the running instances.

use std::fs;
use std::path::PathBuf;
use std::thread::sleep;
use std::time::Duration;

use rand::RngExt;
use rand::seq::IndexedRandom;

use super::volumes::erase;
use crate::checks::restorer::NEWEST;
use crate::violation::Check;
use crate::world::World;

/// Longer than a replica waits for another one before it looks elsewhere.
const ABSENCE: Duration = Duration::from_secs(40);
/// After this time, ended instances are sealed and settled, so that a restore can defer them.
const SETTLING: Duration = Duration::from_mins(10);
/// An index seals its history only from about a megabyte on.
const SEALED_RECEIPTS: u8 = 12;
const RECEIPT_BYTES: usize = 100_000;
/// Long enough for brokers to serve, and shorter than an outage of the store.
const START: Duration = Duration::from_secs(6);

#[derive(Clone, Copy, Debug)]
pub enum Threat {
    /// All indexes are lost, and the brokers start while the store is unreachable.
    StoreOutage,
    /// A bit flips in an index file of one broker, or of each.
    FlippedBit(Option<usize>),
    /// Only this broker keeps its index, and it starts late.
    AbsentBroker(usize),
    /// An offline restore leaves the history to the brokers.
    DeferredRestore { has_outage: bool },
}

impl World {
    /// A threat that applies to the primary.
    pub fn choose_threat(&mut self) -> Threat {
        let (settings, random) = (self.primary.settings, &mut self.random);
        let broker = random.random_range(self.primary.brokers());
        match random.random_range(0..4) {
            0 => Threat::StoreOutage,
            1 if settings.brokers > 1 => Threat::AbsentBroker(broker),
            1 | 2 if settings.index_backup => Threat::DeferredRestore {
                has_outage: random.random(),
            },
            _ => Threat::FlippedBit(random.random_bool(0.5).then_some(broker)),
        }
    }

    pub fn threaten_history(&mut self, threat: Threat) -> Check {
        if matches!(threat, Threat::DeferredRestore { .. }) {
            let receipts = SEALED_RECEIPTS * self.primary.settings.partitions.min(2);
            self.work_after(receipts, &"x".repeat(RECEIPT_BYTES))?;
        }
        self.await_safe_to_stop()?;
        let brokers = self.primary.brokers();
        self.primary.stop(brokers.clone())?;
        self.faults.local_index |= !matches!(threat, Threat::DeferredRestore { .. });
        match threat {
            Threat::StoreOutage => {
                brokers
                    .into_iter()
                    .try_for_each(|at| erase(&self.index_of(at)))?;
                self.start_without_store()
            }
            Threat::FlippedBit(only) => {
                for broker in brokers.clone().filter(|at| only.is_none_or(|it| it == *at)) {
                    self.flip_bit(broker)?;
                }
                self.primary.start(brokers)?;
                self.await_ready()?;
                // It reads what searches do not.
                self.back_up()
            }
            Threat::AbsentBroker(absent) => {
                let mut others = brokers.filter(|at| *at != absent);
                others
                    .clone()
                    .try_for_each(|at| erase(&self.index_of(at)))?;
                self.primary.start(&mut others)?;
                sleep(ABSENCE);
                self.check_no_silent_gap()
            }
            Threat::DeferredRestore { has_outage } => {
                skep_sim_os::hibernate(SETTLING);
                self.primary.start(brokers)?;
                self.check_present()?;
                self.back_up()?;
                self.incident.defers_history = true;
                self.restore(NEWEST, self.primary.settings)?;
                match has_outage {
                    true => self.start_without_store(),
                    false => Ok(()),
                }
            }
        }
    }

    fn start_without_store(&mut self) -> Check {
        self.platform
            .simulation()
            .inspect(|simulation| simulation.bucket.disconnect(self.primary.id));
        self.primary.start(self.primary.brokers())?;
        sleep(START);
        self.check_no_silent_gap()
    }

    fn index_of(&self, broker: usize) -> PathBuf {
        self.primary.volume(broker).join("index")
    }

    fn flip_bit(&mut self, broker: usize) -> Check {
        let files = fs::read_dir(self.index_of(broker).join("partition-1"))?;
        let mut files = Vec::from_iter(files.flatten().map(|file| file.path()));
        files.sort();
        let Some(path) = files.choose(&mut self.random) else {
            return Ok(());
        };
        let mut bytes = fs::read(path)?;
        let bit = self.random.random_range(0..bytes.len() * 8);
        println!("    bit {bit} of {:?} at {broker}", path.file_name());
        bytes[bit / 8] ^= 1 << (bit % 8);
        Ok(fs::write(path, bytes)?)
    }
}
