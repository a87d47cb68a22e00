//! The thread that limits background work while there are commands.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle, available_parallelism};
use std::time::Instant;

use antidote::{Mutex, MutexGuard};

use crate::activity::{Activity, Commands};
use crate::felt::Threads;
use crate::limits::{BUSY_WITHIN, SHARE_MIN, SHARE_PER_CPU};
use crate::turns::{Status, TURNS};

/// Asks a node for its commands.
type Ask = Box<dyn Fn() -> Commands + Send>;

/// The nodes in this process: one, apart from tests.
struct Nodes {
    next: u64,
    commands: Vec<(u64, Ask)>,
    thread: Option<(Arc<AtomicBool>, JoinHandle<()>)>,
}

static NODES: Mutex<Nodes> = Mutex::new(Nodes {
    next: 0,
    commands: Vec::new(),
    thread: None,
});

fn nodes() -> MutexGuard<'static, Nodes> {
    NODES.lock()
}

static IS_DISABLED: AtomicBool = AtomicBool::new(false);

/// Disables throttling and thread priorities in this process. In a simulation, work takes no time.
pub fn disable() {
    IS_DISABLED.store(true, Ordering::Relaxed);
}

pub(crate) fn is_disabled() -> bool {
    IS_DISABLED.load(Ordering::Relaxed)
}

/// Background work is governed until this is dropped.
#[must_use]
pub struct Governed(u64);

/// Governs the background work of this process. `commands` is called a few times a second.
pub fn govern(commands: impl Fn() -> Commands + Send + 'static) -> io::Result<Governed> {
    let mut nodes = nodes();
    if nodes.thread.is_none() && !is_disabled() {
        let is_stopped = Arc::new(AtomicBool::new(false));
        let stop = Arc::clone(&is_stopped);
        let thread = thread::Builder::new().name("governor".to_owned());
        let thread = thread.spawn(move || watch(&is_stopped))?;
        nodes.thread = Some((stop, thread));
    }
    let number = nodes.next;
    nodes.next += 1;
    nodes.commands.push((number, Box::new(commands)));
    Ok(Governed(number))
}

/// Whether background work is governed in this process, so that commands may limit it at any time.
pub fn is_governed() -> bool {
    nodes().thread.is_some()
}

impl Drop for Governed {
    fn drop(&mut self) {
        let mut nodes = nodes();
        nodes.commands.retain(|(number, _)| *number != self.0);
        if !nodes.commands.is_empty() {
            return;
        }
        let thread = nodes.thread.take();
        drop(nodes);
        if let Some((stop, thread)) = thread {
            stop.store(true, Ordering::Relaxed);
            thread.thread().unpark();
            // After a panic, the log has its message, and nothing is limited any more.
            let _ = thread.join();
        }
    }
}

/// The commands of all nodes.
fn commands() -> Commands {
    let nodes = nodes();
    let each = nodes.commands.iter().map(|(_, ask)| ask());
    each.fold(Commands::default(), Commands::and)
}

/// Lifts all limits when the thread ends, however it does.
struct Lift;

impl Drop for Lift {
    fn drop(&mut self) {
        TURNS.limit(None);
    }
}

fn watch(is_stopped: &AtomicBool) {
    let _lift = Lift;
    // This respects the CPU quota of a container.
    let cpus = available_parallelism().map_or(1, usize::from) as f64;
    let share = (cpus * SHARE_PER_CPU).max(SHARE_MIN);
    let mut threads = Threads::default();
    let mut activity = Activity::new(Instant::now());
    let mut status = Status::default();
    while !is_stopped.load(Ordering::Relaxed) {
        let is_busy = activity.look(Instant::now(), commands);
        TURNS.limit(is_busy.then_some(share));
        if is_busy {
            let background = TURNS.threads();
            let wait = threads.mean_wait(&background);
            match background.is_empty() {
                true => status.wait_alone = wait,
                false => status.wait_beside = wait,
            }
            status.share = share;
        } else {
            status = Status {
                share: cpus,
                ..Status::default()
            };
        }
        TURNS.show(status);
        thread::park_timeout(BUSY_WITHIN);
    }
}
