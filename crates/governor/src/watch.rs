//! The thread that measures what commands feel, and sets what background work may do.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle, available_parallelism};
use std::time::{Duration, Instant};

use crate::activity::{Activity, Commands};
use crate::class::Class;
use crate::commit_delay;
use crate::controller::{Allowed, Controller, Felt};
use crate::felt::Threads;
use crate::limits::{TICK, TICK_AT_REST};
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
    NODES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Background work is governed until this is dropped.
#[must_use]
pub struct Governed(u64);

/// Governs the background work of this process. `commands` is called a few times a second.
pub fn govern(commands: impl Fn() -> Commands + Send + 'static) -> io::Result<Governed> {
    let mut nodes = nodes();
    if nodes.thread.is_none() {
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
            TURNS.wake();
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
        allow(Allowed::Everything, Duration::ZERO);
    }
}

/// Commits are delayed only while background work has a share.
fn allow(allowed: Allowed, commit_delay: Duration) {
    TURNS.allow(allowed);
    commit_delay::set(match allowed {
        Allowed::Share(_) => commit_delay,
        Allowed::Everything | Allowed::Nothing => Duration::ZERO,
    });
}

fn watch(is_stopped: &AtomicBool) {
    let _lift = Lift;
    let processors = available_parallelism().map_or(1, usize::from);
    let mut controller = Controller::new(processors);
    let mut threads = Threads::default();
    let mut activity = Activity::new(Instant::now());
    while !is_stopped.load(Ordering::Relaxed) {
        let used = [Class::Usual, Class::Idle].map(|class| (TURNS.take_used(class), class));
        let is_busy = activity.look(Instant::now(), commands);
        let is_active = TURNS.is_active();
        let (commands, took_ns) = commit_delay::take_commands();
        let mut commit_delay = Duration::ZERO;
        let allowed = if is_active {
            let felt = is_busy.then(|| threads.felt(&TURNS.threads())).flatten();
            let felt = felt.map(|felt| Felt {
                commands,
                took_ns,
                ..felt
            });
            for (time, class) in used {
                controller.used(time, class);
            }
            commit_delay = controller.commit_delay();
            controller.tick(felt, is_busy)
        } else if is_busy {
            // What begins next finds what the break has left of the share.
            Allowed::Share(controller.share())
        } else {
            Allowed::Everything
        };
        allow(allowed, commit_delay);
        TURNS.set_behind(controller.is_behind());
        let (beside, alone) = controller.waits();
        let wait = |nanoseconds: f64| Duration::from_nanos(nanoseconds as u64);
        TURNS.show(Status {
            share: match is_busy {
                true => controller.share(),
                false => processors as f64,
            },
            wait_beside: wait(beside),
            wait_alone: wait(alone),
            commit_delay,
        });
        if is_active {
            // Work that begins meanwhile must not shorten this: the controller counts ticks as time.
            thread::sleep(TICK);
        } else {
            let paused = Instant::now();
            TURNS.pause(TICK_AT_REST, is_stopped);
            controller.had_break(paused.elapsed());
        }
    }
}
