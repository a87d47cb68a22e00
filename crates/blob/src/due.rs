//! Marks writes that must not wait behind those of a backup.
//!
//! The mark belongs to the task, so it passes through all stores that wrap another one.

tokio::task_local! {
    static DUE: ();
}

/// Runs calls of a store whose writes must not fall behind commands. A store in a directory paces
/// its large writes, and does these with the share of work that others wait for.
pub async fn due<T>(calls: impl Future<Output = T>) -> T {
    DUE.scope((), calls).await
}

/// Whether the current call runs within [`due`].
pub(crate) fn is_due() -> bool {
    DUE.try_with(|()| ()).is_ok()
}
