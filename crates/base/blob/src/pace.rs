//! How calls of a store in a directory give way to commands.
//!
//! That follows from the task and the thread that make a call, so it passes through all stores that
//! wrap another one.

use skep_governor::{Kind, Work, is_at_work, work, work_due};

tokio::task_local! {
    static DUE: ();
}

/// Runs calls of a store that must not fall behind commands. A store in a directory paces its large
/// reads and writes, and does these with the share of work that others wait for.
pub async fn due<T>(calls: impl Future<Output = T>) -> T {
    DUE.scope((), calls).await
}

/// Who makes a call.
#[derive(Clone, Copy)]
pub(crate) struct Pace {
    is_due: bool,
    is_background: bool,
}

impl Pace {
    /// That of the current call.
    pub(crate) fn of_call() -> Pace {
        Pace {
            is_due: DUE.try_with(|()| ()).is_ok(),
            is_background: is_at_work(),
        }
    }

    /// Reading or writing much is always background work.
    pub(crate) fn of_large_object(self) -> Work {
        match self.is_due {
            true => work_due(Kind::Backup),
            false => work(Kind::Backup),
        }
    }

    /// Listing, deleting or writing little is background work if the caller is: otherwise a person
    /// waits for it.
    pub(crate) fn of_many_objects(self) -> Option<Work> {
        self.is_background.then(|| self.of_large_object())
    }
}
