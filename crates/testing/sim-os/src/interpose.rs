//! The functions of the C library by which a thread blocks or learns something unrepeatable. The
//! linker prefers these definitions. Threads that are not simulated get the originals.

use std::ffi::{c_int, c_long, c_uint, c_void};
use std::ptr;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicPtr, AtomicU32, Ordering};
use std::time::Duration;

use libc::{clockid_t, pthread_t, timespec};
use rand::Rng;

use crate::scheduler::{Event, Thread, current};

/// How long a yield takes, so that a spinning thread does not stop the clock.
const YIELD: Duration = Duration::from_micros(1);
/// How often a thread in `epoll_wait` polls the kernel.
const EPOLL_INTERVAL: Duration = Duration::from_millis(1);

/// Defines each function for simulated threads, and its original in the module `original`.
macro_rules! interpose {
    ($(fn $name:ident($thread:ident $(, $argument:ident: $type:ty)*) -> $result:ty $body:block)*) => {
        mod original {
            use super::*;
            $(pub unsafe fn $name($($argument: $type),*) -> $result {
                // A lock here would call the functions that it guards.
                static ADDRESS: AtomicPtr<c_void> = AtomicPtr::new(ptr::null_mut());
                type Function = unsafe extern "C" fn($($type),*) -> $result;
                // SAFETY: the C library has a function of this name and signature.
                unsafe {
                    if ADDRESS.load(Ordering::Relaxed).is_null() {
                        let name = concat!(stringify!($name), "\0").as_ptr().cast();
                        ADDRESS.store(libc::dlsym(libc::RTLD_NEXT, name), Ordering::Relaxed);
                    }
                    let address = ADDRESS.load(Ordering::Relaxed);
                    std::mem::transmute::<*mut c_void, Function>(address)($($argument),*)
                }
            })*
        }
        $(#[unsafe(no_mangle)]
        unsafe extern "C" fn $name($($argument: $type),*) -> $result {
            // SAFETY: the caller keeps the original's contract, and no replacement needs more.
            unsafe {
                match current() {
                    Some($thread) => $body,
                    None => original::$name($($argument),*),
                }
            }
        })*
    };
}

type Main = extern "C" fn(*mut c_void) -> *mut c_void;

interpose! {
    // Linux passes variadic integers like named ones.
    fn syscall(
        thread, number: c_long, a: usize, b: usize, c: usize, d: usize, e: usize, f: usize
    ) -> c_long {
        match number {
            libc::SYS_futex => futex(thread, a, b as c_int, c as u32, d as *const timespec),
            libc::SYS_getrandom => getrandom(a as *mut u8, b, 0) as c_long,
            _ => original::syscall(number, a, b, c, d, e, f),
        }
    }

    fn clock_gettime(thread, clock: clockid_t, time: *mut timespec) -> c_int {
        let now = match clock {
            libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE => thread.wall_time(),
            _ => thread.monotonic_time(),
        };
        (*time).tv_sec = now.as_secs() as _;
        (*time).tv_nsec = now.subsec_nanos().into();
        0
    }

    fn nanosleep(_thread, time: *const timespec, left: *mut timespec) -> c_int {
        clock_nanosleep(libc::CLOCK_MONOTONIC, 0, time, left)
    }

    fn clock_nanosleep(
        thread, clock: clockid_t, flags: c_int, time: *const timespec, left: *mut timespec
    ) -> c_int {
        thread.wait(Event::None, Some(remaining(thread, &*time, flags == libc::TIMER_ABSTIME)));
        0
    }

    fn sched_yield(thread) -> c_int {
        thread.wait(Event::None, Some(YIELD));
        0
    }

    fn epoll_wait(thread, epoll: c_int, events: *mut c_void, max: c_int, ms: c_int) -> c_int {
        // Callers must expect to be woken early.
        if ms != 0 {
            thread.wait(Event::None, Some(EPOLL_INTERVAL));
        }
        original::epoll_wait(epoll, events, max, 0)
    }

    fn pthread_create(
        thread, handle: *mut pthread_t, options: *const c_void, main: Main, argument: *mut c_void
    ) -> c_int {
        let start = Box::into_raw(Box::new(Start { thread: thread.child(), main, argument }));
        let error = original::pthread_create(handle, options, run, start.cast());
        assert_eq!(error, 0, "the system refuses another thread");
        thread.scheduler().handles.insert(*handle);
        0
    }

    fn pthread_join(thread, handle: pthread_t, result: *mut *mut c_void) -> c_int {
        if thread.scheduler().handles.contains(&handle) {
            thread.wait(Event::Exit(handle), None);
        }
        original::pthread_join(handle, result)
    }

    fn getrandom(thread, buffer: *mut u8, length: usize, flags: c_uint) -> isize {
        let mut bytes = vec![0; length];
        thread.scheduler().random.fill_bytes(&mut bytes);
        ptr::copy_nonoverlapping(bytes.as_ptr(), buffer, length);
        length as isize
    }

    fn getpid(thread) -> libc::pid_t {
        // No real process has such an id.
        libc::pid_t::MAX - thread.process().0 as libc::pid_t
    }

    fn flock(thread, descriptor: c_int, operation: c_int) -> c_int {
        let process = thread.process();
        thread.scheduler().file_locks.insert(descriptor, process);
        original::flock(descriptor, operation)
    }

    fn fsync(thread, descriptor: c_int) -> c_int {
        thread.sync();
        0
    }

    fn fdatasync(thread, descriptor: c_int) -> c_int {
        thread.sync();
        0
    }
}

fn remaining(thread: &Thread, time: &timespec, is_absolute: bool) -> Duration {
    let time = Duration::new(time.tv_sec as u64, time.tv_nsec as u32);
    match is_absolute {
        true => time.saturating_sub(thread.monotonic_time()),
        false => time,
    }
}

/// # Safety
/// As for futex(2).
unsafe fn futex(
    thread: &Thread,
    address: usize,
    operation: c_int,
    value: u32,
    timeout: *const timespec,
) -> c_long {
    let event = Event::Futex(address);
    let is_absolute = match operation & !libc::FUTEX_PRIVATE_FLAG {
        libc::FUTEX_WAKE => return thread.scheduler().notify(event, value as usize) as c_long,
        libc::FUTEX_WAIT => false,
        libc::FUTEX_WAIT_BITSET => true,
        other => panic!("the futex operation {other} is not simulated"),
    };
    // SAFETY: a wait has a valid word, and a valid or null timeout.
    let (word, timeout) = unsafe { (&*(address as *const AtomicU32), timeout.as_ref()) };
    let error = if word.load(Ordering::SeqCst) != value {
        libc::EAGAIN
    } else if thread.wait(
        event,
        timeout.map(|time| remaining(thread, time, is_absolute)),
    ) {
        return 0;
    } else {
        libc::ETIMEDOUT
    };
    // SAFETY: every thread has its errno.
    unsafe { *libc::__errno_location() = error };
    -1
}

struct Start {
    thread: &'static Thread,
    main: Main,
    argument: *mut c_void,
}

extern "C" fn run(start: *mut c_void) -> *mut c_void {
    // Its destructor runs after those of Rust's thread-locals, which may still block.
    static EXIT_KEY: OnceLock<libc::pthread_key_t> = OnceLock::new();
    // SAFETY: `pthread_create` passes a box. The key's value only has to be non-null.
    let start = unsafe {
        let key = EXIT_KEY.get_or_init(|| {
            let mut key = 0;
            assert_eq!(libc::pthread_key_create(&mut key, Some(exit)), 0);
            key
        });
        libc::pthread_setspecific(*key, start);
        Box::from_raw(start.cast::<Start>())
    };
    start.thread.start();
    (start.main)(start.argument)
}

extern "C" fn exit(_: *mut c_void) {
    if let Some(thread) = current() {
        // SAFETY: it has no preconditions.
        thread.exit(unsafe { libc::pthread_self() });
    }
}

fn real_futex(word: &AtomicU32, operation: c_int, value: usize) {
    let (address, operation) = (word.as_ptr() as usize, operation | libc::FUTEX_PRIVATE_FLAG);
    // SAFETY: the word is valid, and there is no timeout.
    unsafe { original::syscall(libc::SYS_futex, address, operation as usize, value, 0, 0, 0) };
}

pub fn await_turn(turn: &AtomicU32) {
    while turn.swap(0, Ordering::Acquire) == 0 {
        real_futex(turn, libc::FUTEX_WAIT, 0);
    }
}

pub fn give_turn(turn: &AtomicU32) {
    turn.store(1, Ordering::Release);
    real_futex(turn, libc::FUTEX_WAKE, 1);
}

pub fn unlock(descriptor: c_int) {
    // SAFETY: it touches no memory. If the number was reused, its file has no lock.
    unsafe { original::flock(descriptor, libc::LOCK_UN) };
}

/// Keeps this thread and its descendants on one CPU, where a context switch is cheapest.
pub fn pin_to_cpu() {
    // SAFETY: the set is plain data, and outlives the call. A refusal only costs time.
    unsafe {
        let mut cpus = std::mem::zeroed();
        libc::CPU_SET(libc::sched_getcpu().max(0) as usize, &mut cpus);
        libc::sched_setaffinity(0, size_of::<libc::cpu_set_t>(), &cpus);
        // A woken thread then does not preempt its waker, which is about to block.
        libc::sched_setscheduler(0, libc::SCHED_BATCH, &std::mem::zeroed());
    }
}
