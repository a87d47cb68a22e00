//! The calls into the C library that the standard library lacks.

use std::time::Duration;

/// Makes glibc's allocator release its free pages, and from now on each large block when it is freed.
/// Other allocators are left alone.
///
/// After large requests, glibc keeps about as much free memory as is in use, in the arenas of all
/// threads. That saves page faults, so it is changed only when memory is short.
#[allow(unsafe_code, reason = "the standard library has no such function")]
pub fn release_free_memory() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    // SAFETY: neither function takes a pointer, and both lock the arenas that they change.
    unsafe {
        libc::mallopt(libc::M_MMAP_THRESHOLD, 256 << 10);
        libc::mallopt(libc::M_TRIM_THRESHOLD, 512 << 10);
        libc::malloc_trim(0);
    }
}

/// A monotonic time that, unlike `Instant`, continues while the machine is suspended.
#[allow(unsafe_code, reason = "the standard library has no such function")]
pub fn time_since_boot() -> Duration {
    #[cfg(target_os = "linux")]
    const CLOCK: libc::clockid_t = libc::CLOCK_BOOTTIME;
    #[cfg(not(target_os = "linux"))]
    const CLOCK: libc::clockid_t = libc::CLOCK_MONOTONIC;
    let mut time = libc::timespec {
        tv_sec: 0,
        tv_nsec: 0,
    };
    // SAFETY: the pointer is valid, and the function does not keep it.
    let result = unsafe { libc::clock_gettime(CLOCK, &raw mut time) };
    assert_eq!(result, 0, "every supported system has this clock");
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}
