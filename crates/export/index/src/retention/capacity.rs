//! How large an index may become: by the configured limit, or else by the disk and the memory.

use skep_system::disk::{self, Space};

use crate::limits::HEADROOM_BYTES;
use crate::storage::Shared;
use crate::{IndexError, Settings};

/// What a broker would need for more history. Each size is given only if the present one is too small.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Needs {
    /// The configured size limit.
    pub limit: Option<u64>,
    /// The size of the disk.
    pub disk: Option<u64>,
    /// The memory budget.
    pub memory: Option<u64>,
}

/// The measurements from which the capacity of an index follows.
#[derive(Debug)]
pub struct Capacity {
    /// Its disk.
    pub space: Space,
    /// Its files, with those that wait for their deletion.
    pub file_bytes: u64,
    /// Bytes of memory for each byte of its parts.
    pub memory_ratio: f64,
    /// Its fraction of the live bytes of the broker's indexes.
    pub fraction: f64,
}

fn headroom(disk_bytes: u64) -> u64 {
    HEADROOM_BYTES.min(disk_bytes / 10)
}

impl Capacity {
    /// Inspects the disk.
    pub fn measure(shared: &Shared) -> Result<Capacity, IndexError> {
        let failed = || IndexError::file("measure", &shared.directory);
        let files = std::fs::read_dir(&shared.directory).map_err(failed())?;
        // A file may be deleted meanwhile.
        let sizes = files.filter_map(|file| Some(file.ok()?.metadata().ok()?.len()));
        let (mut memory, mut bytes, mut live_bytes) = (1, 1, 0);
        for live in shared.lock().rows.parts() {
            memory += live.part.memory_bytes();
            bytes += live.part.bytes;
            live_bytes += live.live_bytes();
        }
        let settings = &shared.settings;
        Ok(Capacity {
            file_bytes: sizes.sum(),
            space: disk::space(&shared.directory).map_err(failed())?,
            memory_ratio: memory as f64 / bytes as f64,
            fraction: settings.sizes.set(settings.partition, live_bytes),
        })
    }

    /// Its part of a common limit. It exceeds that only when all indexes together exceed the limit.
    fn part_of(&self, settings: &Settings, limit: u64) -> u64 {
        let proportional = (limit as f64 * self.fraction) as u64;
        settings.share(limit).max(proportional)
    }

    /// The bytes that the files may take.
    pub fn bytes(&self, settings: &Settings) -> u64 {
        let configured = self.part_of(settings, settings.retention.bytes);
        let Some(resources) = settings.resources else {
            return configured;
        };
        let reserved = resources
            .reserved_bytes
            .saturating_add(headroom(self.space.total));
        let by_disk = self
            .file_bytes
            .saturating_add(settings.share(self.space.free))
            .saturating_sub(settings.share(reserved));
        let memory = self.part_of(settings, resources.memory.index_directories() as u64);
        let by_memory = (memory as f64 / self.memory_ratio) as u64;
        by_disk.min(by_memory).max(configured)
    }

    /// What would give this capacity, if the broker's other indexes grow in proportion.
    pub fn needs(&self, settings: &Settings, bytes: u64) -> Needs {
        let fraction = self.fraction.max(1.0 / settings.count() as f64);
        let of_all = |bytes: u64| (bytes as f64 / fraction) as u64;
        let Space { free, total } = self.space;
        let reserved = settings.resources.map_or(0, |it| it.reserved_bytes);
        let used = of_all(bytes)
            .saturating_add(total.saturating_sub(free))
            .saturating_add(reserved)
            .saturating_sub(of_all(self.file_bytes));
        let disk = used.saturating_add(headroom(used.saturating_add(used / 9)));
        let memory = settings.resources.and_then(|it| {
            let factor =
                of_all(bytes) as f64 * self.memory_ratio / it.memory.index_directories() as f64;
            (factor > 1.0).then_some((it.memory.0 as f64 * factor) as u64)
        });
        Needs {
            limit: settings.resources.is_none().then(|| of_all(bytes)),
            disk: (disk > total).then_some(disk),
            memory,
        }
    }
}
