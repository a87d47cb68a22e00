//! The busy time of the parts of this process that can use only one CPU: threads and tasks.

use std::collections::BTreeMap;
use std::fs;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use antidote::Mutex;

use crate::process::cpu_time_in;

type Tasks = BTreeMap<u64, (String, Arc<AtomicU64>)>;

/// The names and nanoseconds of the metered tasks, by id.
static TASKS: LazyLock<Mutex<Tasks>> = LazyLock::new(Mutex::default);

/// The busy time of a thread or a task since its start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reading {
    /// Several parts may have the same.
    pub name: String,
    /// Tells those apart.
    pub id: u64,
    /// The time.
    pub time: Duration,
}

/// Adds up the time in which a task is polled, for as long as it exists.
pub struct Meter {
    id: u64,
    nanoseconds: Arc<AtomicU64>,
}

impl Meter {
    /// Registers a task.
    pub fn new(name: String) -> Meter {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        let (id, nanoseconds) = (NEXT.fetch_add(1, Ordering::Relaxed), Arc::default());
        TASKS.lock().insert(id, (name, Arc::clone(&nanoseconds)));
        Meter { id, nanoseconds }
    }

    /// Runs one poll.
    pub fn measure<T>(&self, poll: impl FnOnce() -> T) -> T {
        let begun = Instant::now();
        let result = poll();
        let took = begun.elapsed().as_nanos() as u64;
        self.nanoseconds.fetch_add(took, Ordering::Relaxed);
        result
    }
}

impl Drop for Meter {
    fn drop(&mut self) {
        TASKS.lock().remove(&self.id);
    }
}

/// The tasks that have a [`Meter`].
pub fn tasks() -> Vec<Reading> {
    let reading = |(&id, (name, nanoseconds)): (&u64, &(String, Arc<AtomicU64>))| Reading {
        name: name.clone(),
        id,
        time: Duration::from_nanos(nanoseconds.load(Ordering::Relaxed)),
    };
    TASKS.lock().iter().map(reading).collect()
}

/// The CPU time of all threads; none without `/proc`. The system cuts their names to 15 bytes.
pub fn threads() -> Vec<Reading> {
    let reading = |entry: fs::DirEntry| {
        let stat = fs::read_to_string(entry.path().join("stat")).ok()?;
        let (id, rest) = stat.split_once(" (")?;
        Some(Reading {
            name: rest.rsplit_once(") ")?.0.to_owned(),
            id: id.parse().ok()?,
            time: cpu_time_in(&stat)?,
        })
    };
    let entries = fs::read_dir("/proc/self/task").into_iter().flatten();
    entries.flatten().filter_map(reading).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_task_is_listed_with_its_time_until_it_ends() {
        let own = || tasks().into_iter().find(|it| it.name == "own");
        let meter = Meter::new("own".to_owned());
        meter.measure(|| std::thread::sleep(Duration::from_millis(2)));
        assert!(own().is_some_and(|it| it.time >= Duration::from_millis(2)));
        drop(meter);
        assert_eq!(own(), None);
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_thread_is_listed_by_its_name() -> std::io::Result<()> {
        let thread = std::thread::Builder::new().name("a) (b".to_owned());
        let listed = thread.spawn(threads)?.join().unwrap_or_default();
        assert!(listed.iter().any(|it| it.name == "a) (b"), "{listed:?}");
        Ok(())
    }
}
