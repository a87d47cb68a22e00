//! Decides which simulated thread runs, and what time it is.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicU32;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use crate::Process;
use crate::interpose::{await_turn, give_turn};

/// The monotonic clock at the start. Code may subtract a day from an instant.
const UPTIME: Duration = Duration::from_secs(1_000_000);
/// The wall clock at the start, in January 2027.
const START: Duration = Duration::from_secs(1_800_000_000);
/// What reading a clock costs, so that a loop that waits for it ends.
const TICK: Duration = Duration::from_nanos(200);

thread_local! {
    static CURRENT: Cell<Option<&'static Thread>> = const { Cell::new(None) };
}

/// This thread, if it is simulated.
pub fn current() -> Option<&'static Thread> {
    CURRENT.get()
}

/// What a thread waits for, apart from its timeout.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Event {
    None,
    Futex(usize),
    /// The end of the thread with this handle.
    Exit(libc::pthread_t),
    /// A change in the speed of its disk.
    Disk(Process),
}

/// It is leaked, because a killed thread stays blocked until the program ends.
pub struct Thread {
    id: usize,
    turn: AtomicU32,
    scheduler: &'static Mutex<Scheduler>,
}

struct ThreadState {
    thread: &'static Thread,
    process: Process,
    event: Event,
    deadline: Option<Duration>,
    has_timed_out: bool,
}

#[derive(Default)]
struct ProcessState {
    is_killed: bool,
    skew_ns: i64,
    sync_time: Duration,
}

pub struct Scheduler {
    pub now: Duration,
    pub wall_origin: Duration,
    pub random: SmallRng,
    /// The only process that may run, if the others are suspended.
    pub only: Option<Process>,
    pub switches: u64,
    /// The threads that have not ended.
    pub handles: BTreeSet<libc::pthread_t>,
    /// Who has locked each file descriptor last.
    pub file_locks: BTreeMap<i32, Process>,
    on_start: &'static (dyn Fn() + Send + Sync),
    threads: Vec<ThreadState>,
    processes: Vec<ProcessState>,
    runnable: Vec<usize>,
    timers: BTreeSet<(Duration, usize)>,
    waiters: BTreeSet<(Event, usize)>,
}

impl Scheduler {
    pub fn enter(seed: u64, on_start: Box<dyn Fn() + Send + Sync>) {
        let scheduler = Box::leak(Box::new(Mutex::new(Scheduler {
            now: UPTIME,
            wall_origin: START - UPTIME,
            random: SmallRng::seed_from_u64(seed),
            only: None,
            switches: 0,
            handles: BTreeSet::new(),
            file_locks: BTreeMap::new(),
            on_start: Box::leak(on_start),
            threads: Vec::new(),
            processes: vec![ProcessState::default()],
            runnable: Vec::new(),
            timers: BTreeSet::new(),
            waiters: BTreeSet::new(),
        })));
        CURRENT.set(Some(Thread::new(scheduler, Process(0))));
    }

    pub fn add_process(&mut self) -> Process {
        self.processes.push(ProcessState::default());
        Process(self.processes.len() - 1)
    }

    pub fn set_skew(&mut self, process: Process, skew_ns: i64) {
        self.processes[process.0].skew_ns = skew_ns;
    }

    pub fn set_sync_time(&mut self, process: Process, time: Duration) {
        self.processes[process.0].sync_time = time;
        self.notify(Event::Disk(process), usize::MAX);
    }

    /// Returns the file descriptors that the process may have locked.
    pub fn kill(&mut self, process: Process) -> Vec<i32> {
        self.processes[process.0].is_killed = true;
        let survives = |id: &usize| self.threads[*id].process != process;
        self.runnable.retain(survives);
        self.timers.retain(|(_, id)| survives(id));
        self.waiters.retain(|(_, id)| survives(id));
        let locks = self.file_locks.extract_if(.., |_, owner| *owner == process);
        locks.map(|(descriptor, _)| descriptor).collect()
    }

    /// Wakes up to `count` threads, and returns their number.
    pub fn notify(&mut self, event: Event, count: usize) -> usize {
        for woken in 0..count {
            match self.waiters.range((event, 0)..=(event, usize::MAX)).next() {
                Some(&(_, id)) => self.wake(id, false),
                None => return woken,
            }
        }
        count
    }

    fn wake(&mut self, id: usize, has_timed_out: bool) {
        let state = &mut self.threads[id];
        state.has_timed_out = has_timed_out;
        self.waiters.remove(&(state.event, id));
        if let Some(deadline) = state.deadline.take() {
            self.timers.remove(&(deadline, id));
        }
        if !self.processes[state.process.0].is_killed {
            self.runnable.push(id);
        }
    }

    fn next(&mut self) -> &'static Thread {
        self.switches += 1;
        loop {
            while let Some(&(_, id)) = self.timers.first().filter(|first| first.0 <= self.now) {
                self.wake(id, true);
            }
            let count = self.runnable.len();
            let start = self.random.random_range(0..count.max(1));
            let may_run = |at: &usize| {
                let process = self.threads[self.runnable[*at]].process;
                self.only.is_none_or(|only| only == process)
            };
            if let Some(at) = (start..count).chain(0..start).find(may_run) {
                return self.threads[self.runnable.swap_remove(at)].thread;
            }
            let Some(&(deadline, _)) = self.timers.first() else {
                CURRENT.set(None);
                panic!("deadlock: all simulated threads wait without a timeout");
            };
            self.now = deadline;
        }
    }
}

fn lock(scheduler: &Mutex<Scheduler>) -> MutexGuard<'_, Scheduler> {
    scheduler.try_lock().expect("only one thread runs")
}

impl Thread {
    fn new(scheduler: &'static Mutex<Scheduler>, process: Process) -> &'static Thread {
        let threads = &mut lock(scheduler).threads;
        let thread = Box::leak(Box::new(Thread {
            id: threads.len(),
            turn: AtomicU32::new(0),
            scheduler,
        }));
        threads.push(ThreadState {
            thread,
            process,
            event: Event::None,
            deadline: None,
            has_timed_out: false,
        });
        thread
    }

    pub fn scheduler(&self) -> MutexGuard<'_, Scheduler> {
        lock(self.scheduler)
    }

    pub fn process(&self) -> Process {
        self.scheduler().threads[self.id].process
    }

    pub fn move_to(&self, process: Process) {
        self.scheduler().threads[self.id].process = process;
    }

    /// Adds a runnable thread to this one's process.
    pub fn child(&self) -> &'static Thread {
        let child = Thread::new(self.scheduler, self.process());
        self.scheduler().wake(child.id, false);
        child
    }

    /// The first call on a new thread.
    pub fn start(&'static self) {
        await_turn(&self.turn);
        CURRENT.set(Some(self));
        let on_start = self.scheduler().on_start;
        on_start();
    }

    /// The last call on a thread.
    pub fn exit(&self, handle: libc::pthread_t) {
        CURRENT.set(None);
        let mut scheduler = self.scheduler();
        scheduler.handles.remove(&handle);
        scheduler.notify(Event::Exit(handle), usize::MAX);
        let next = scheduler.next();
        drop(scheduler);
        give_turn(&next.turn);
    }

    pub fn monotonic_time(&self) -> Duration {
        let mut scheduler = self.scheduler();
        scheduler.now += TICK;
        scheduler.now
    }

    pub fn wall_time(&self) -> Duration {
        let (now, process) = (self.monotonic_time(), self.process());
        let scheduler = self.scheduler();
        let time_ns = (scheduler.wall_origin + now).as_nanos() as u64;
        Duration::from_nanos(time_ns.saturating_add_signed(scheduler.processes[process.0].skew_ns))
    }

    pub fn sync(&self) {
        let process = self.process();
        let time = self.scheduler().processes[process.0].sync_time;
        if !time.is_zero() {
            self.wait(Event::Disk(process), Some(time));
        }
    }

    /// Blocks, and returns whether the event came before the timeout.
    pub fn wait(&self, event: Event, timeout: Option<Duration>) -> bool {
        let mut scheduler = self.scheduler();
        let deadline = timeout.and_then(|timeout| scheduler.now.checked_add(timeout));
        let state = &mut scheduler.threads[self.id];
        (state.event, state.deadline) = (event, deadline);
        scheduler.waiters.insert((event, self.id));
        scheduler
            .timers
            .extend(deadline.map(|deadline| (deadline, self.id)));
        let next = scheduler.next();
        drop(scheduler);
        if next.id != self.id {
            give_turn(&next.turn);
            await_turn(&self.turn);
        }
        !self.scheduler().threads[self.id].has_timed_out
    }
}
