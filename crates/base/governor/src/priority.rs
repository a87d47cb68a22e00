//! The scheduling priority of background threads.

/// The nice value of background threads. Each gets a third of what a busy thread of another program
/// gets; at the lowest priority, that would be a seventieth.
pub const BACKGROUND_NICENESS: i32 = 5;

/// Adds `niceness` to the nice value of this thread and of the threads that it starts later.
///
/// Does nothing outside Linux: there the nice value belongs to the process, so a change would slow
/// down commands as well.
pub fn lower_thread_priority(niceness: i32) {
    if cfg!(target_os = "linux") && !crate::watch::is_disabled() {
        // If the system refuses, the work runs at normal priority.
        let _ = rustix::process::nice(niceness);
    }
}
