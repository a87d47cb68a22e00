//! The threads of a store.

use std::io;
use std::sync::Arc;
use std::thread::{self, JoinHandle};

use super::Writer;
use crate::error::LogError;
use crate::keeper::Keeper;
use crate::store::Shared;

/// Notifies all callers when the writer's thread ends, even after a panic.
struct Ended(Arc<Shared>);

impl Drop for Ended {
    fn drop(&mut self) {
        let mut state = self.0.lock();
        state.writer_ended = true;
        if thread::panicking() {
            let (what, message) = ("the log's writer".into(), "an internal check failed".into());
            state
                .failed
                .get_or_insert(LogError::Failed { what, message });
        }
        self.0.keeper_wake.notify_all();
    }
}

/// The two threads of a store.
pub(crate) struct Threads {
    writer: JoinHandle<()>,
    keeper: JoinHandle<()>,
}

impl Threads {
    pub fn start(writer: Writer, keeper: Keeper) -> io::Result<Self> {
        let keeper = thread::Builder::new()
            .name("log-keeper".into())
            .spawn(move || keeper.run())?;
        let ended = Ended(Arc::clone(&writer.shared));
        let writer = thread::Builder::new()
            .name("log-writer".into())
            .spawn(move || {
                let _ended = ended;
                writer.run();
            })?;
        Ok(Self { writer, keeper })
    }

    /// Waits for both threads, unless a callback has dropped the last handle: the writer cannot wait
    /// for itself, nor for the keeper, which ends after it.
    pub fn join(self) {
        if self.writer.thread().id() == thread::current().id() {
            return;
        }
        for thread in [self.writer, self.keeper] {
            if thread.join().is_err() {
                tracing::error!("a thread of the log has panicked");
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::mpsc;
    use std::time::Duration;

    use bytes::Bytes;

    use super::*;
    use crate::testkit::MemFiles;
    use crate::{GroupId, LogOptions, LogStore};

    #[test]
    fn callback_may_drop_the_last_handle() {
        let options = LogOptions {
            segment_bytes: 64 << 10,
            ..LogOptions::default()
        };
        let opened = LogStore::open(Arc::new(MemFiles::new()), Path::new("/log"), options);
        let log = opened.unwrap().0.group(GroupId(1));
        let ((give, given), (finish, finished)) = (mpsc::channel(), mpsc::channel());
        let done = move |_| {
            drop(given.recv());
            finish.send(()).unwrap();
        };
        log.append(vec![(0, Bytes::new())], Box::new(done));
        assert!(give.send(log).is_ok());
        assert_eq!(finished.recv_timeout(Duration::from_secs(60)), Ok(()));
    }
}
