//! Makes glibc's allocator return free memory to the system. Other allocators are left alone.
//!
//! After large requests, glibc keeps about as much free memory as is in use, in the arenas of all
//! threads. That saves page faults, so it is changed only when memory is short.

/// Releases the free pages. From now on, each large block is released when it is freed.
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
