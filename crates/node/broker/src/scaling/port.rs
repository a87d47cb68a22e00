//! Opens the internal port of a single broker when its cluster grows.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::{mpsc, oneshot};

pub(super) struct PortSwitch {
    is_open: Arc<AtomicBool>,
    requests: mpsc::Sender<oneshot::Sender<Result<(), String>>>,
}

/// Requests to open the port.
pub struct PortRequests {
    is_open: Arc<AtomicBool>,
    requests: mpsc::Receiver<oneshot::Sender<Result<(), String>>>,
}

impl PortSwitch {
    pub(super) fn new(is_open: bool) -> (PortSwitch, PortRequests) {
        let (is_open, (sender, requests)) = (Arc::new(AtomicBool::new(is_open)), mpsc::channel(1));
        let switch = PortSwitch {
            is_open: Arc::clone(&is_open),
            requests: sender,
        };
        (switch, PortRequests { is_open, requests })
    }

    pub fn is_open(&self) -> bool {
        self.is_open.load(Ordering::Acquire)
    }

    /// The error is in words for the operator.
    pub async fn open(&self) -> Result<(), String> {
        if self.is_open() {
            return Ok(());
        }
        let (sender, answer) = oneshot::channel();
        // If the broker is stopping, the sender is dropped.
        let _ = self.requests.send(sender).await;
        let answer = answer
            .await
            .unwrap_or_else(|_| Err("The broker is stopping".to_owned()));
        answer.or_else(|reason| self.is_open().then_some(()).ok_or(reason))
    }
}

impl PortRequests {
    /// Calls `open` for each request, until it succeeds.
    pub async fn serve<F: Future<Output = Result<(), String>>>(mut self, open: impl Fn() -> F) {
        while !self.is_open.load(Ordering::Acquire)
            && let Some(request) = self.requests.recv().await
        {
            let opened = open().await;
            self.is_open.store(opened.is_ok(), Ordering::Release);
            // The requester may have gone.
            let _ = request.send(opened);
        }
    }
}
