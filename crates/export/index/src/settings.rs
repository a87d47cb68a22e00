//! What can be set.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use antidote::Mutex;
use skep_config::{BrokerConfig, IndexConfig};
use skep_system::cluster_clock::ClusterClock;
use skep_system::disk;
use skep_system::memory::Budget;
use tracing::warn;

use crate::export::Hold;
use crate::limits;

/// Memory of all indexes for new rows, and as much again for blocks of files.
const MEMORY_BYTES: usize = 128 << 20;
/// The least that one index works well with.
const MEMORY_BYTES_MIN: usize = 1 << 20;

/// Settings of the index of one partition.
#[derive(Debug, Clone)]
pub struct Settings {
    /// Bytes of rows in memory, after which they are written to a file.
    pub memory_bytes: usize,
    /// Bytes of decoded blocks of files in memory.
    pub cache_bytes: usize,
    /// What is kept of ended instances.
    pub retention: Retention,
    /// How much longer audit entries are kept.
    pub audit_extension: Duration,
    /// Patterns of the names of variables whose values the index must not have.
    pub hidden_variables: Vec<String>,
    /// What exporters keep from expiring.
    pub hold: Arc<Hold>,
    /// Lets the index grow beyond the size in `retention`.
    pub resources: Option<Resources>,
    /// The number of indexes that share both. It can change while the index is open.
    pub indexes: Arc<AtomicU64>,
    /// Their sizes.
    pub sizes: Arc<Sizes>,
    /// Distinguishes this index from them.
    pub partition: u32,
    /// Says whether the time can be trusted for retention.
    pub clock: Arc<ClusterClock>,
    /// Whether its upkeep seals history into segments, as that of a broker's indexes does.
    pub seals: bool,
}

/// The live bytes of a broker's indexes, by partition.
#[derive(Debug, Default)]
pub struct Sizes(Mutex<BTreeMap<u32, u64>>);

impl Sizes {
    /// Notes the size of one, and returns its fraction of all.
    pub fn set(&self, partition: u32, bytes: u64) -> f64 {
        let mut all = self.0.lock();
        all.insert(partition, bytes);
        bytes as f64 / all.values().sum::<u64>().max(1) as f64
    }
}

/// What bounds the indexes of a broker that has no size limit.
#[derive(Debug, Clone, Copy)]
pub struct Resources {
    /// The free disk space below which the broker refuses work.
    pub reserved_bytes: u64,
    /// The broker's memory.
    pub memory: Budget,
}

impl Settings {
    /// This index's share of something that all have together.
    pub fn share(&self, bytes: u64) -> u64 {
        bytes / self.count()
    }

    pub(crate) fn count(&self) -> u64 {
        self.indexes.load(Ordering::Relaxed).max(1)
    }

    /// The settings of each index of a broker. Creates their directory, to learn the size of its disk.
    pub fn configured(broker: &BrokerConfig, config: &IndexConfig) -> Settings {
        let made = std::fs::create_dir_all(&config.directory);
        let disk = made.and_then(|()| Ok(disk::space(&config.directory)?.total));
        let disk = disk.unwrap_or_else(|error| {
            warn!(directory = %config.directory.display(), %error, "the index's directory cannot be used; searches fail until it can");
            u64::MAX
        });
        let bytes = config.bytes.unwrap_or(limits::DISK_BYTES.min(disk / 10));
        let indexes = broker.local_partitions();
        let memory = MEMORY_BYTES.min(broker.memory.index());
        let share = |most: usize| (memory / indexes).clamp(MEMORY_BYTES_MIN, most);
        let rule = |rule: &skep_config::RetentionRule| RetentionRule {
            process_id: rule.process_id.clone(),
            only_without_incident: rule.only_without_incident,
            age: rule.age,
        };
        Settings {
            retention: Retention {
                age: config.age,
                bytes,
                rules: config.rules.iter().map(rule).collect(),
            },
            audit_extension: config.audit_age.saturating_sub(config.age),
            hidden_variables: config.hidden_variables.clone(),
            hold: Arc::default(),
            resources: config.bytes.is_none().then_some(Resources {
                reserved_bytes: broker.data.free_space_bytes,
                memory: broker.memory,
            }),
            indexes: Arc::new(AtomicU64::new(indexes as u64)),
            sizes: Arc::default(),
            partition: 0,
            clock: Arc::default(),
            seals: true,
            memory_bytes: share(limits::MEMORY_BYTES),
            cache_bytes: share(limits::CACHE_BYTES),
        }
    }
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            memory_bytes: limits::MEMORY_BYTES,
            cache_bytes: limits::CACHE_BYTES,
            retention: Retention::default(),
            audit_extension: Duration::ZERO,
            hidden_variables: Vec::new(),
            hold: Arc::default(),
            resources: None,
            indexes: Arc::default(),
            sizes: Arc::default(),
            partition: 0,
            clock: Arc::default(),
            seals: false,
        }
    }
}

/// How long ended instances are kept.
#[derive(Debug, Clone)]
pub struct Retention {
    /// After this time they go, unless a rule says otherwise.
    pub age: Duration,
    /// Above this size of all indexes' files, those that ended first go.
    pub bytes: u64,
    /// The first rule that an instance matches applies.
    pub rules: Vec<RetentionRule>,
}

impl Default for Retention {
    fn default() -> Retention {
        Retention {
            age: limits::AGE,
            bytes: limits::DISK_BYTES,
            rules: Vec::new(),
        }
    }
}

/// An exception for some instances.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RetentionRule {
    /// Id of their process; every one if there is none.
    pub process_id: Option<String>,
    /// Whether instances that had an incident are left out.
    pub only_without_incident: bool,
    /// How long they are kept.
    pub age: Duration,
}
