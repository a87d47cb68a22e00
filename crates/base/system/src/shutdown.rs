//! Work that ends when the node stops.

use std::time::Duration;

use tokio::sync::watch;

/// Waits until the node stops.
pub async fn requested(mut stopped: watch::Receiver<bool>) {
    // An error means that the node is gone.
    let _ = stopped.wait_for(|stopped| *stopped).await;
}

/// Repeats `work` after each interval until `stopped` completes, which interrupts running work.
pub async fn every<Work: Future<Output = ()>>(
    interval: Duration,
    work: impl Fn() -> Work,
    stopped: impl Future<Output = ()>,
) {
    let working = async {
        loop {
            tokio::time::sleep(interval).await;
            work().await;
        }
    };
    unless(stopped, working).await;
}

/// Works until it is done or `stopped` completes.
pub async fn unless(stopped: impl Future<Output = ()>, working: impl Future<Output = ()>) {
    tokio::select! {
        () = stopped => {}
        () = working => {}
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::Notify;

    use super::*;

    #[tokio::test]
    async fn shutdown_does_not_wait_for_running_periodic_work() {
        let begun = Notify::new();
        let endless = || {
            begun.notify_one();
            std::future::pending()
        };
        let until_then = every(Duration::from_millis(1), endless, begun.notified());
        let ended = tokio::time::timeout(Duration::from_secs(60), until_then);
        assert!(ended.await.is_ok());
    }
}
