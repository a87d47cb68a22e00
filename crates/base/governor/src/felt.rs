//! Measures how long the threads of this process wait for a processor, for a metric. Linux counts
//! it for each thread; elsewhere it is not known.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::time::{Duration, Instant};

use crate::limits::{THREADS_EVERY, THREADS_MAX};

const THREADS: &str = "/proc/self/task";

/// The number of this thread, if the system tells it.
pub fn own_thread() -> Option<String> {
    thread_local! {
        static OWN: Option<String> = read_own_thread();
    }
    OWN.with(Clone::clone)
}

fn read_own_thread() -> Option<String> {
    let link = fs::read_link("/proc/thread-self").ok()?;
    Some(link.file_name()?.to_str()?.to_owned())
}

/// The threads that are measured.
#[derive(Default)]
pub struct Threads {
    known: BTreeMap<String, Thread>,
    looked_at: Option<Instant>,
}

struct Thread {
    /// Its counters, which are read again and again.
    file: File,
    last: Felt,
}

/// How often a thread got a CPU, and its total wait for one.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Felt {
    runs: u64,
    waited_ns: u64,
}

impl Threads {
    /// The mean wait of all threads but the given ones since the last call; zero if it is unknown.
    pub fn mean_wait(&mut self, background: &[String]) -> Duration {
        if self
            .looked_at
            .is_none_or(|at| at.elapsed() >= THREADS_EVERY)
        {
            self.look(background);
        }
        self.known.retain(|name, _| !background.contains(name));
        let mut felt = Felt::default();
        self.known.retain(|_, thread| match read(&thread.file) {
            Some(now) => {
                felt.runs += now.runs.saturating_sub(thread.last.runs);
                felt.waited_ns += now.waited_ns.saturating_sub(thread.last.waited_ns);
                thread.last = now;
                true
            }
            // It has ended.
            None => false,
        });
        Duration::from_nanos(felt.waited_ns.checked_div(felt.runs).unwrap_or(0))
    }

    fn look(&mut self, background: &[String]) {
        self.looked_at = Some(Instant::now());
        let Ok(threads) = fs::read_dir(THREADS) else {
            return;
        };
        for thread in threads.flatten() {
            let Ok(name) = thread.file_name().into_string() else {
                continue;
            };
            if self.known.len() == THREADS_MAX {
                return;
            }
            if self.known.contains_key(&name) || background.contains(&name) {
                continue;
            }
            if let Ok(file) = File::open(thread.path().join("schedstat"))
                && let Some(last) = read(&file)
            {
                self.known.insert(name, Thread { file, last });
            }
        }
    }
}

/// Reads time waited and number of runs.
fn read(file: &File) -> Option<Felt> {
    let mut text = [0; 96];
    let length = file.read_at(&mut text, 0).ok()?;
    parse(std::str::from_utf8(&text[..length]).ok()?)
}

fn parse(text: &str) -> Option<Felt> {
    let mut fields = text.split_ascii_whitespace().skip(1);
    let mut field = || fields.next()?.parse().ok();
    Some(Felt {
        waited_ns: field()?,
        runs: field()?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_counters_of_a_thread_are_understood() {
        let felt = Felt {
            waited_ns: 5_271_790,
            runs: 12,
        };
        assert_eq!(parse("403 5271790 12\n"), Some(felt));
        assert_eq!(parse("403 5271790\n"), None);
        assert_eq!(parse(""), None);
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn background_threads_are_left_out() {
        let own = own_thread().expect("Linux tells it");
        let main = std::process::id().to_string();
        let mut threads = Threads::default();
        threads.look(std::slice::from_ref(&own));
        assert!(!threads.known.contains_key(&own));
        assert!(threads.known.contains_key(&main));
    }
}
