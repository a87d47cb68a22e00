//! Cancellation of running work.

use std::sync::Arc;

use tokio::sync::watch;

/// A cancellation flag. Clones share the same flag.
#[derive(Clone, Debug)]
pub struct Cancel {
    flag: Arc<watch::Sender<bool>>,
}

impl Default for Cancel {
    fn default() -> Self {
        Self {
            flag: Arc::new(watch::Sender::new(false)),
        }
    }
}

impl Cancel {
    /// A flag that is not set.
    pub fn new() -> Self {
        Self::default()
    }

    /// Asks all holders to stop. This cannot be undone.
    pub fn cancel(&self) {
        self.flag.send_replace(true);
    }

    /// Whether `cancel` was called.
    pub fn is_cancelled(&self) -> bool {
        *self.flag.borrow()
    }

    /// Returns when `cancel` is called.
    pub async fn cancelled(&self) {
        let mut seen = self.flag.subscribe();
        // The sender lives as long as `self`, so only a change ends the wait.
        let _ = seen.wait_for(|cancelled| *cancelled).await;
    }
}
