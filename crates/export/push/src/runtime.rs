//! Runs an asynchronous client on the exporter's thread.

use tokio::runtime::{Builder, Runtime};

use crate::SendError;

/// A runtime without threads of its own. Dropping it closes its connections.
pub struct Blocking(Option<Runtime>);

impl Blocking {
    /// Creates the runtime.
    pub fn new() -> Result<Blocking, SendError> {
        match Builder::new_current_thread().enable_all().build() {
            Ok(runtime) => Ok(Blocking(Some(runtime))),
            Err(error) => Err(SendError::Failed(format!(
                "cannot use the network: {error}. Check the limit of open files"
            ))),
        }
    }

    /// Runs a future to its end.
    pub fn run<T>(&self, future: impl Future<Output = T>) -> T {
        let runtime = self.0.as_ref().expect("it is taken only on drop");
        runtime.block_on(future)
    }
}

impl Drop for Blocking {
    fn drop(&mut self) {
        // A plain drop waits for name lookups, and panics inside another runtime.
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}
