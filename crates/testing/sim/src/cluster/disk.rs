//! A node's disk: the log of its partitions in an in-memory file system. In a crash it forgets what
//! was not synced, or only what a failed sync did not write.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use antidote::Mutex;
use skep_log::testkit::{self, MemFiles};
use skep_log::{Drive, GroupId, GroupLog, LogOptions, LogStatus, LogStore};
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::sleep;

use super::network::Pauses;
use crate::random::Random;
use crate::settings::{ClusterSettings, Plant};

/// How long the log waits before it tries a full disk again.
const FULL_RETRY: Duration = Duration::from_millis(250);

/// Mean time of a sync on a slow disk, in milliseconds.
const SLOW_SYNC_MS: i64 = 400;

/// Bytes of a segment before its first batch: docs/internals/formats/log.md.
const HEADERS: usize = 1024;

/// Faults of a disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DiskFault {
    /// No fault.
    None,
    /// Syncs take long.
    Slow,
    /// The disk has space for this many more bytes.
    Full(u64),
    /// Syncs fail.
    Failing,
}

/// Damage to the log's files while the node is down.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogDamage {
    /// A file is cut in the middle.
    Cut,
    /// The second half of a file is overwritten with zeros.
    Wiped,
    /// A file is replaced by an older copy.
    SetBack,
}

/// The disk's current condition, shared with the task that writes.
struct Condition {
    random: Random,
    slow: bool,
    slow_sync: u64,
}

impl Condition {
    fn sync_time(&mut self) -> Duration {
        let slow = self.slow || self.random.chance(self.slow_sync);
        let mean = if slow { SLOW_SYNC_MS } else { 1 };
        Duration::from_millis((self.random.wait(mean) - 1) as u64)
    }
}

/// The disk, and the log on it while the node runs.
pub struct Disk {
    files: MemFiles,
    segment_bytes: u64,
    bugs: testkit::Bugs,
    condition: Arc<Mutex<Condition>>,
    crashes: testkit::Random,
    running: Option<(LogStore, JoinHandle<()>)>,
    /// Copy of the log's files from an earlier start.
    copy: BTreeMap<PathBuf, Vec<u8>>,
    /// Whether the power was lost or a sync has failed since the last start. Then the marker files
    /// beside the log may be older than the log.
    is_behind: bool,
    /// Whether the files were damaged; then errors are expected until the log is complete again.
    damaged: bool,
}

impl Disk {
    /// Creates an empty disk.
    pub fn new(settings: ClusterSettings, seed: u64, plant: Option<Plant>) -> Disk {
        let condition = Condition {
            random: Random::new(seed),
            slow: false,
            slow_sync: settings.rates.slow_sync,
        };
        Disk {
            files: MemFiles::new(),
            segment_bytes: settings.segment_bytes,
            bugs: testkit::Bugs {
                sync_again: plant == Some(Plant::SyncAgain),
                cache_trusted: plant == Some(Plant::CacheTrusted),
                end_trusted: plant == Some(Plant::EndTrusted),
            },
            condition: Arc::new(Mutex::new(condition)),
            crashes: testkit::Random::new(!seed),
            running: None,
            copy: BTreeMap::new(),
            is_behind: false,
            damaged: false,
        }
    }

    /// Opens the log. A crash does not damage synced data, so damage is an error unless the
    /// simulation caused it.
    pub fn open(&mut self, pauses: Pauses) -> Result<LogStore, String> {
        let options = LogOptions {
            segment_bytes: self.segment_bytes,
            cache_bytes: 16 << 10,
            move_bytes_max: self.segment_bytes / 8,
            segments_kept: 1,
            full_retry: FULL_RETRY,
            salt: 7,
            drive: Drive::Caller,
            bugs: self.bugs,
            ..LogOptions::default()
        };
        if self.crashes.below(4) == 0 {
            self.copy = self.files.dump();
        }
        let files = Arc::new(self.files.clone());
        let opened = LogStore::open(files, Path::new("/log"), options);
        let (log, report) = opened.map_err(|error| error.to_string())?;
        match report.damaged.first() {
            Some(damage) if !self.damaged => return Err(damage.to_string()),
            Some(_) => {}
            None => self.damaged = false,
        }
        self.is_behind = false;
        let work = Arc::new(Notify::new());
        let told = Arc::clone(&work);
        log.tell_of_work(move || told.notify_one());
        let condition = Arc::clone(&self.condition);
        let writing = tokio::spawn(write(log.clone(), work, condition, pauses));
        self.running = Some((log.clone(), writing));
        Ok(log)
    }

    /// The log of a group, while the node runs.
    pub fn group(&self, group: GroupId) -> Option<GroupLog> {
        let (log, _) = self.running.as_ref()?;
        Some(log.group(group))
    }

    /// Simulates a loss of power, or the end of the process alone.
    pub fn crash(&mut self) {
        // A batch that waits for space may be in its file, and is in no mark.
        let is_full = |(log, _): &(LogStore, _)| matches!(log.status(), LogStatus::Full(_));
        self.is_behind |= self.has_failed() || self.running.as_ref().is_some_and(is_full);
        match self.crashes.below(2) {
            0 => {
                self.is_behind = true;
                self.files.crash(&mut self.crashes);
            }
            _ => self.files.kill(&mut self.crashes),
        }
        if let Some((log, writing)) = self.running.take() {
            writing.abort();
            log.abandon();
        }
        self.condition.lock().slow = false;
    }

    /// Whether a sync has failed: the log then accepts nothing until it is opened again.
    pub fn has_failed(&self) -> bool {
        let running = self.running.as_ref();
        running.is_some_and(|(log, _)| matches!(log.status(), LogStatus::Failed(_)))
    }

    /// Replaces the disk by an empty one while the node is down.
    pub fn lose(&mut self) {
        self.files = MemFiles::new();
        self.copy.clear();
    }

    /// Damages a file of the log while the node is down. Returns false if the damage could not be
    /// detected: entries written right before a loss of power are not in the marker files yet.
    pub fn damage(&mut self, damage: LogDamage) -> bool {
        let files = self.files.dump();
        let is_segment = |path: &Path| path.extension().is_some_and(|end| end == "log");
        let mut segments = files.iter().filter(|(path, _)| is_segment(path));
        let used = segments.rfind(|(_, content)| content[HEADERS..].iter().any(|byte| *byte != 0));
        let Some((path, content)) = used.filter(|_| !self.is_behind) else {
            return false;
        };
        let end = content.iter().rposition(|byte| *byte != 0).unwrap_or(0);
        let middle = HEADERS as u64 + self.crashes.below((end - HEADERS) as u64 + 1);
        match damage {
            LogDamage::Cut => self.files.cut(path, middle),
            LogDamage::Wiped => self.files.wipe(path, middle),
            LogDamage::SetBack => match self.copy.get(path) {
                Some(old) => self.files.put(path, old),
                None => return false,
            },
        }
        self.damaged = true;
        true
    }

    /// Starts or ends a fault.
    pub fn disk_fault(&mut self, disk_fault: DiskFault) {
        if self.running.is_none() {
            // A node does not start on a full disk until an operator frees space.
            return;
        }
        self.condition.lock().slow = disk_fault == DiskFault::Slow;
        self.files.set_faults(testkit::Faults {
            space_left: match disk_fault {
                DiskFault::Full(bytes) => Some(bytes),
                DiskFault::None | DiskFault::Slow | DiskFault::Failing => None,
            },
            fail_sync: disk_fault == DiskFault::Failing,
            ..testkit::Faults::default()
        });
    }

    /// Ends all faults.
    pub fn calm(&mut self) {
        self.disk_fault(DiskFault::None);
        self.condition.lock().slow_sync = 0;
    }
}

/// Writes queued batches one by one, each after the time that its sync takes.
async fn write(log: LogStore, work: Arc<Notify>, condition: Arc<Mutex<Condition>>, pauses: Pauses) {
    loop {
        work.notified().await;
        loop {
            let takes = condition.lock().sync_time();
            sleep(takes).await;
            pauses.awake().await;
            if log.drive() {
                continue;
            }
            match log.status() {
                LogStatus::Full(_) => sleep(FULL_RETRY).await,
                _ => break,
            }
        }
    }
}
