//! A partition's index as it was at each checkpoint, until the checkpoint's backup has ended. Every
//! replica keeps it, as it keeps the state, so that a new leader can continue the upload.
//!
//! **Invariant**: a pinned index has the records up to the checkpoint and none after it.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use antidote::Mutex;
use skep_backup::{FileCheck, IndexFile};
use skep_exporter::{Mark, PositionFile};
use skep_index::given::remove;
use skep_index::{
    IndexError, Settings, given, pin, pinned_files, pinned_pending, seal_pinned, verify_file,
};
use skep_protocol::{CheckpointId, Index, Position};
use skep_system::clock::process_nonce;
use tokio::time::sleep;
use tracing::{info, warn};

use crate::index::backlog::Backlog;
use crate::index::shown::Shown;

/// The ending of the directory with the indexes at checkpoints.
pub(super) const PINNED: &str = "pinned";
/// The ending of the directory with those for other replicas.
pub(super) const OFFERED: &str = "offered";

/// As many as a replica keeps states of checkpoints: older ones have been given up.
const PINNED_MAX: usize = 2;
/// How long a backup seals history. Meanwhile the partition's frozen state takes memory, and the next
/// backup may be due.
const SEAL_TIMEOUT: Duration = Duration::from_secs(20);
/// How long another replica waits for an index, which has to write what it has.
const OFFER_TIMEOUT: Duration = Duration::from_secs(20);
/// How much of that it waits for entries that have no records which it lacks.
const END_TIMEOUT: Duration = Duration::from_secs(10);
/// The same for an index that is being opened.
const OPENING_TIMEOUT: Duration = Duration::from_secs(3);
/// How often it looks.
const LOOK_INTERVAL: Duration = Duration::from_millis(20);

/// The beginning of a pinned index's name. It ends with the position.
fn name_prefix(checkpoint: CheckpointId) -> String {
    match checkpoint.base {
        0 => format!("{:020}-", checkpoint.number),
        base => format!("{:020}.{base:010}-", checkpoint.number),
    }
}

fn position_in(pinned: &Path) -> Option<i64> {
    pinned.to_str()?.rsplit('-').next()?.parse().ok()
}

/// The pinned indexes of a partition.
pub struct Pins {
    /// The partition's index.
    index: PathBuf,
    directory: PathBuf,
    shown: Arc<Shown>,
    /// The last checkpoint that could not be pinned, and why.
    failure: Mutex<Option<(CheckpointId, String)>>,
    /// File with the index's position in the log.
    position: PathBuf,
    backlog: Arc<Backlog>,
    /// Whether another replica waits for what the index has not written yet.
    is_wanted: AtomicBool,
    settings: Settings,
}

impl Pins {
    /// Pins the index in this directory, which is shown here, beside it.
    pub fn new(
        index: PathBuf,
        position: PathBuf,
        of: (Arc<Shown>, Arc<Backlog>),
        settings: Settings,
    ) -> Pins {
        let (shown, backlog) = of;
        Pins {
            directory: index.with_extension(PINNED),
            index,
            shown,
            failure: Mutex::default(),
            position,
            backlog,
            is_wanted: AtomicBool::new(false),
            settings,
        }
    }

    /// The directory of the partition's index.
    pub fn index(&self) -> &Path {
        &self.index
    }

    /// What others see of that index.
    pub fn shown(&self) -> &Shown {
        &self.shown
    }

    /// Whether the index should write what it has, since another replica waits for it.
    pub fn is_wanted(&self) -> bool {
        self.is_wanted.load(Ordering::Relaxed)
    }

    /// The index writes what it has.
    pub fn written(&self) {
        self.is_wanted.store(false, Ordering::Relaxed);
    }

    /// Keeps the index for another replica, as it is as soon as it has all records up to a position.
    /// Whoever gets the directory removes it.
    pub async fn now(&self, position: Position) -> Result<PathBuf, String> {
        let begun = Instant::now();
        let offered = self.offered().join(process_nonce().to_string());
        let (mut has_asked, mut end) = (false, self.backlog.feed.end());
        loop {
            // The other replica's snapshot may end with entries without records, such as the one
            // that has added it. It cannot continue an index from before them.
            if begun.elapsed() > END_TIMEOUT {
                end = Index(0);
            }
            // An earlier flush would lack records, and the next one may be a minute away.
            if !has_asked {
                has_asked = self.shown.index_at(position, end).is_some();
                self.is_wanted.fetch_or(has_asked, Ordering::Relaxed);
                self.backlog.feed.look();
            }
            let is_open = self.shown.index().is_some();
            if is_open && self.offer(position, end, &offered).unwrap_or(false) {
                return Ok(offered);
            }
            // It may have gone on while its files were linked.
            remove(&offered).map_err(|error| error.to_string())?;
            if let Some(reason) = self.shown.failure() {
                return Err(reason);
            }
            // It may be about to ask this very replica for its index.
            let is_opening = self.shown.index().is_none();
            if begun.elapsed()
                > if is_opening {
                    OPENING_TIMEOUT
                } else {
                    OFFER_TIMEOUT
                }
            {
                return Err("it is not ready".to_owned());
            }
            sleep(LOOK_INTERVAL).await;
        }
    }

    fn offer(&self, position: Position, end: Index, to: &Path) -> io::Result<bool> {
        let written = PositionFile::open(&self.position)?;
        let (Some(progress), Some(mark)) = (written.progress(), written.mark()) else {
            return Ok(false);
        };
        if progress.position < position || progress.next < end {
            return Ok(false);
        }
        pin(&self.index, mark, to).map_err(io::Error::other)?;
        given::complete(to, progress).map(|()| true)
    }

    fn offered(&self) -> PathBuf {
        self.index.with_extension(OFFERED)
    }

    /// Removes what was offered before the last start.
    pub fn withdraw(&self) {
        release(&self.offered());
    }

    /// Ids are used again after a restore, positions with them are not.
    fn path(&self, checkpoint: CheckpointId, position: Position) -> PathBuf {
        let name = format!("{}{}", name_prefix(checkpoint), position.0);
        self.directory.join(name)
    }

    /// Pins what the index has just written. A failure concerns the backup alone, which is told.
    pub fn pin(&self, mark: Mark, checkpoint: CheckpointId, position: Position) {
        let pinned = self.path(checkpoint, position);
        if pinned.exists() {
            // The index has read the log once more after a crash. An upload may use these files.
            return;
        }
        let unfinished = self.directory.join("unfinished");
        let linked = remove(&unfinished).and_then(|()| {
            pin(&self.index, mark, &unfinished).map_err(io::Error::other)?;
            std::fs::rename(&unfinished, &pinned)
        });
        if let Err(error) = linked {
            *self.failure() = Some((checkpoint, error.to_string()));
        }
        let mut all = self.all();
        // Ids begin again after a reset.
        all.sort_by_key(|path| position_in(path));
        let older = all.len().saturating_sub(PINNED_MAX);
        all.iter().take(older).for_each(|path| release(path));
    }

    /// The backup of a checkpoint has ended.
    pub fn release(&self, checkpoint: CheckpointId) {
        let begin = name_prefix(checkpoint);
        let is_of = |path: &&PathBuf| {
            let name = path.file_name().unwrap_or_default();
            name.to_string_lossy().starts_with(&begin)
        };
        self.all()
            .iter()
            .filter(is_of)
            .for_each(|path| release(path));
    }

    /// Releases all. The index begins anew, and may never read how their backups have ended.
    pub fn release_all(&self) {
        release(&self.directory);
    }

    fn all(&self) -> Vec<PathBuf> {
        // Without the directory there are none.
        let entries = std::fs::read_dir(&self.directory).into_iter().flatten();
        entries.flatten().map(|entry| entry.path()).collect()
    }

    /// The files of the index at a checkpoint and the names of its pending segments, or why this
    /// replica cannot have them. History that has ended by `seal_until` is sealed first.
    ///
    /// It waits for an index that is behind or under repair, until that fails again or has made no
    /// progress for `stall_limit`.
    pub async fn at(
        &self,
        checkpoint: CheckpointId,
        position: Position,
        seal_until: i64,
        stall_limit: Duration,
    ) -> Result<(Vec<IndexFile>, Vec<String>), String> {
        let pinned = self.path(checkpoint, position);
        let failures = self.shown.failures();
        let (mut reached, mut moved) = (None, Instant::now());
        loop {
            // In this order: the index goes on once it has been pinned.
            let indexed = self.shown.index().map(|index| index.indexed());
            if pinned.exists() {
                break;
            }
            let failure = self.failure().clone();
            if let Some((_, reason)) = failure.filter(|(failed, _)| *failed == checkpoint) {
                return Err(reason);
            }
            let has_failed = self.shown.failures() > failures;
            if let Some(reason) = self.shown.failure().filter(|_| has_failed) {
                return Err(format!("the index cannot go on ({reason})"));
            }
            if indexed > Some(position) {
                return Err("the index was replaced after the checkpoint".to_owned());
            }
            if indexed > reached {
                (reached, moved) = (indexed, Instant::now());
            }
            if moved.elapsed() > stall_limit {
                return Err(format!(
                    "the index has made no progress for {stall_limit:?}"
                ));
            }
            self.backlog.feed.look();
            sleep(LOOK_INTERVAL).await;
        }
        let (settings, check) = (self.settings.clone(), self.check());
        let read = tokio::task::spawn_blocking(move || {
            seal(&pinned, settings, seal_until);
            files(&pinned, &check)
        });
        let (files, pending) = read.await.map_err(|error| error.to_string())??;
        match self.shown.missing().filter(|_| !pending.is_empty()) {
            // The backup would refer to chunks that are known to be damaged.
            Some(reason) => Err(format!("a part of it is missing ({reason})")),
            None => Ok((files, pending)),
        }
    }

    /// Keeps a damaged file out of a backup, and has the running index replace it.
    fn check(&self) -> FileCheck {
        let (shown, backlog) = (Arc::clone(&self.shown), Arc::clone(&self.backlog));
        let running = self.index.clone();
        Arc::new(move |file| {
            verify_file(file).map_err(|error| {
                // A merge may have replaced it there.
                let own = running.join(file.file_name().unwrap_or_default());
                if let (Err(IndexError::Damaged { .. }), Some(index)) =
                    (verify_file(&own), shown.index())
                {
                    index.set_damaged();
                    backlog.request_flush();
                }
                error.to_string()
            })
        })
    }

    fn failure(&self) -> antidote::MutexGuard<'_, Option<(CheckpointId, String)>> {
        self.failure.lock()
    }
}

fn seal(pinned: &Path, settings: Settings, time: i64) {
    let _work = skep_governor::work(skep_governor::Kind::Backup);
    if let Err(error) = seal_pinned(pinned, settings, time, Instant::now() + SEAL_TIMEOUT) {
        let reason = match error {
            IndexError::Closed => "timeout".to_owned(),
            error => error.to_string(),
        };
        info!(directory = %pinned.display(), reason, "the backup has its newest history unsealed; a later one will store that again");
    }
}

fn files(pinned: &Path, check: &FileCheck) -> Result<(Vec<IndexFile>, Vec<String>), String> {
    let files = pinned_files(pinned).map_err(|error| error.to_string())?;
    let files = files.into_iter();
    let files = files.map(|file| {
        IndexFile::new(file.path, file.bytes, &file.summary).with_check(Arc::clone(check))
    });
    let pending = pinned_pending(pinned).map_err(|error| error.to_string())?;
    Ok((files.collect(), pending))
}

fn release(directory: &Path) {
    if let Err(error) = remove(directory) {
        warn!(directory = %directory.display(), %error, "an index that was kept for a backup cannot be removed; it takes room until the next backup");
    }
}

#[cfg(test)]
mod tests {
    use std::task::{Context, Waker};

    use bytes::Bytes;
    use skep_exporter::{CommittedLog, Filter, Progress, Source, Worker};

    use skep_partition::FlowControl;
    use skep_protocol::{Epoch, Index, PartitionId, Sequence};
    use skep_raft::Subscribers;

    use super::*;

    const NEXT: Index = Index(3);

    struct EmptyLog;

    impl CommittedLog for EmptyLog {
        fn first(&self) -> Result<Index, String> {
            Ok(NEXT)
        }

        fn end(&self) -> Result<Index, String> {
            Ok(NEXT)
        }

        fn read(&mut self, _: Index, _: Index, _: usize) -> Result<Vec<(Index, Bytes)>, String> {
            Ok(Vec::new())
        }

        fn release(&mut self, _: Index) {}
    }

    #[tokio::test]
    async fn a_backup_waits_until_the_index_fails_again_or_stalls() {
        let root = tempfile::tempdir().unwrap();
        let (inbox, _receiver) = skep_partition::inbox(FlowControl::default());
        let (backlog, _) = Backlog::subscribe(&mut Subscribers::new(Box::new(inbox), NEXT), 640);
        let (directory, position) = (root.path().join("1"), root.path().join("position"));
        let of = (Arc::default(), backlog);
        let pins = Pins::new(directory, position, of, Settings::default());
        let at = |limit| pins.at(CheckpointId::new(1), Position(7), 0, limit);
        pins.shown().set_failure(Some("earlier".to_owned()));
        let mut waiting = std::pin::pin!(at(Duration::MAX));
        let polled = waiting
            .as_mut()
            .poll(&mut Context::from_waker(Waker::noop()));
        assert!(polled.is_pending());
        pins.shown().set_failure(Some("no space".to_owned()));
        assert!(waiting.await.unwrap_err().contains("no space"));
        assert!(
            at(Duration::ZERO)
                .await
                .unwrap_err()
                .contains("no progress")
        );
    }

    #[tokio::test]
    async fn flush_is_requested_only_once_the_index_has_the_position() {
        let root = tempfile::tempdir().unwrap();
        let (directory, position) = (root.path().join("1"), root.path().join("position"));
        let (writer, index) = skep_index::open(&directory, Settings::default()).unwrap();
        let source = Source {
            partition: PartitionId(1),
            log: Box::new(EmptyLog),
            begin: Progress {
                next: NEXT,
                epoch: Epoch(1),
                sequence: Sequence(1),
                position: Position(7),
            },
            position: position.clone(),
        };
        let mut worker =
            Worker::new(source, Box::new(writer), Filter::default(), OFFER_TIMEOUT).unwrap();
        worker.open().unwrap();
        let shown = Arc::<Shown>::default();
        shown.set(Some((index, worker.status())));
        let (inbox, _receiver) = skep_partition::inbox(FlowControl::default());
        let (backlog, _) = Backlog::subscribe(&mut Subscribers::new(Box::new(inbox), NEXT), 640);
        let pins = Pins::new(directory, position, (shown, backlog), Settings::default());
        for (asked, is_wanted) in [(8, false), (7, true)] {
            let offer = std::pin::pin!(pins.now(Position(asked)));
            assert!(
                offer
                    .poll(&mut Context::from_waker(Waker::noop()))
                    .is_pending()
            );
            assert_eq!(pins.is_wanted(), is_wanted);
        }
    }
}
