//! Volumes that are lost, rolled back, restored again or swapped.

use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use skep_data_dir::BROKER_LOCK;

use crate::checks::restorer::NEWEST;
use crate::site::BROKERS_MAX;
use crate::violation::{Check, ensure, eventually, within};
use crate::world::World;

/// Long enough for brokers to elect a leader that they must not elect.
const ABSENCE: Duration = Duration::from_secs(6);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Volume {
    /// Its broker keeps running.
    Untouched,
    /// Its broker is killed with the others.
    Intact,
    /// Its broker is killed before the last work.
    Lagging,
    /// Its broker returns after the others.
    Late,
    Empty,
    /// Replaced by an earlier copy of its files.
    RolledBack,
    /// The same with a block-level snapshot, which keeps inode numbers.
    Reverted,
    RestoredAgain,
}

impl Volume {
    const fn is_replaced(self) -> bool {
        matches!(
            self,
            Volume::Empty | Volume::RolledBack | Volume::Reverted | Volume::RestoredAgain
        )
    }
}

/// What happens to each broker's volume.
pub type Replacement = [Volume; BROKERS_MAX as usize];

pub fn erase(volume: &Path) -> io::Result<()> {
    match fs::remove_dir_all(volume) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        erased => erased,
    }
}

pub fn copy(from: &Path, to: &Path) -> io::Result<()> {
    if !from.is_dir() {
        return fs::copy(from, to).map(drop);
    }
    erase(to)?;
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let name = entry?.file_name();
        copy(&from.join(&name), &to.join(&name))?;
    }
    Ok(())
}

/// A copy that a broker cannot tell from the original. Only one of the two may be in use.
fn copy_blocks(from: &Path, to: &Path) -> io::Result<()> {
    copy(from, to)?;
    fs::remove_file(to.join(BROKER_LOCK))?;
    fs::hard_link(from.join(BROKER_LOCK), to.join(BROKER_LOCK))
}

impl World {
    fn snapshot_of(&self, broker: usize) -> PathBuf {
        self.directory.join(format!("snapshot-{broker}"))
    }

    fn shape(&self) -> [u8; 2] {
        [
            self.primary.settings.brokers,
            self.primary.settings.partitions,
        ]
    }

    pub fn snapshot(&mut self, is_staggered: bool) -> Check {
        let brokers = Vec::from_iter(self.primary.brokers());
        for group in brokers.chunks(if is_staggered { 1 } else { brokers.len() }) {
            let take = |broker: &usize| {
                copy_blocks(&self.primary.volume(*broker), &self.snapshot_of(*broker))
            };
            self.platform
                .exclusively(|| group.iter().try_for_each(take))?;
            self.work()?;
        }
        self.snapshot = Some(self.shape());
        Ok(())
    }

    pub fn replace_volumes(&mut self, volumes: Replacement) -> Check {
        let brokers = self.primary.brokers();
        let those = |test: fn(Volume) -> bool| -> Vec<usize> {
            brokers.clone().filter(|at| test(volumes[*at])).collect()
        };
        let (rolled_back, lagging) = (
            those(|it| matches!(it, Volume::RolledBack | Volume::Reverted)),
            those(|it| it == Volume::Lagging),
        );
        if !rolled_back.is_empty() && self.snapshot != Some(self.shape()) {
            self.snapshot(false)?;
            self.await_protection()?;
            self.check_store()?;
        }
        self.await_safe_to_stop()?;
        self.primary
            .kill(lagging.iter().copied().take(brokers.len() / 2));
        self.work()?;
        self.primary.kill(those(|it| it != Volume::Untouched));
        // As health advises: restores and empty starts go by the configuration.
        if those(Volume::is_replaced).len() * 2 > brokers.len()
            || volumes.contains(&Volume::RestoredAgain)
        {
            self.primary.configured = None;
        }
        self.platform.exclusively(|| {
            brokers
                .clone()
                .try_for_each(|at| self.replace(at, volumes[at]))
        })?;
        self.undo = None;
        // A block-level snapshot looks exactly like a broker that was down.
        let forgets_unnoticed =
            volumes.contains(&Volume::Reverted) && volumes.contains(&Volume::Late);
        if those(Volume::is_replaced).len() * 2 > brokers.len() || forgets_unnoticed {
            (self.incident.may_lose, self.incident.timelines) = (true, None);
            self.incident.is_deliberate = those(|it| !it.is_replaced()).is_empty()
                && !those(|it| it == Volume::RestoredAgain).is_empty();
            // Empty brokers with this setting would wait for a promotion.
            self.primary.settings.standby = false;
        }
        self.primary.start(those(|it| it != Volume::Late))?;
        if self.primary.running().count() < brokers.len() {
            self.tempt()?;
        }
        Ok(())
    }

    fn replace(&self, broker: usize, volume: Volume) -> Check {
        match volume {
            Volume::Empty => erase(&self.primary.volume(broker))?,
            Volume::RolledBack => copy(&self.snapshot_of(broker), &self.primary.volume(broker))?,
            Volume::Reverted => {
                copy_blocks(&self.snapshot_of(broker), &self.primary.volume(broker))?
            }
            Volume::RestoredAgain => {
                let selection = self.restored_from.unwrap_or(NEWEST);
                let restored =
                    self.restore_offline(self.primary.variables(broker), &self.store(), selection)?;
                println!("    broker {broker} restores {selection:?}: {restored:?}");
            }
            Volume::Untouched | Volume::Intact | Volume::Lagging | Volume::Late => {}
        }
        Ok(())
    }

    /// Offers work to a cluster that may rightly refuse it.
    fn tempt(&mut self) -> Check {
        let World {
            primary, ledger, ..
        } = self;
        let ready = within(ABSENCE, || {
            primary
                .admin()
                .get::<serde_json::Value>("/actuator/health/active")
        });
        if ready.is_ok()
            && let Ok(number) = primary.order(ledger)?
        {
            println!("    order {number} is acknowledged meanwhile");
            let found = eventually(|| {
                primary.supervise()?;
                let found = primary.search(ledger)?;
                ensure!(
                    found.contains(&number),
                    "acknowledged",
                    "{found:?} lacks {number}"
                );
                Ok(found)
            })?;
            ledger.record(&found);
        }
        Ok(())
    }

    pub fn swap_volumes(&mut self, broker: usize) -> Check {
        let pair = [broker, (broker + 1) % self.primary.brokers().len()];
        let ([first, second], spare) = (
            pair.map(|at| self.primary.volume(at)),
            self.directory.join("spare"),
        );
        let swap = || {
            [(&first, &spare), (&second, &first), (&spare, &second)]
                .into_iter()
                .try_for_each(|(from, to)| fs::rename(from, to))
        };
        self.primary.kill(pair);
        swap()?;
        self.primary.start(pair)?;
        self.attend(
            |World {
                 primary, incident, ..
             }| {
                incident.reports.extend(primary.problems());
                let names_volume = incident
                    .reports
                    .iter()
                    .any(|report| report.contains("volume-"));
                ensure!(
                    names_volume,
                    "reported",
                    "the swapped volumes are not named"
                );
                Ok(())
            },
        )?;
        self.primary.kill(pair);
        Ok(swap()?)
    }
}
