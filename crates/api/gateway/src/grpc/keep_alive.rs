//! Detects clients that have disappeared, by HTTP/2 pings.

use std::sync::atomic::{AtomicBool, Ordering};

use h2::{Ping, PingPong};
use tokio::time::{sleep, timeout};

use crate::limits::{KEEP_ALIVE_INTERVAL, KEEP_ALIVE_TIMEOUT};

/// Pings once per interval, and completes when a ping is not answered in time. A new call, for
/// which the connection sets `called`, extends that time: the ping may be behind much other data.
pub async fn until_silent(mut pings: PingPong, called: &AtomicBool) {
    loop {
        sleep(KEEP_ALIVE_INTERVAL).await;
        called.store(false, Ordering::Relaxed);
        let mut pong = std::pin::pin!(pings.ping(Ping::opaque()));
        while timeout(KEEP_ALIVE_TIMEOUT, &mut pong).await.is_err() {
            if !called.swap(false, Ordering::Relaxed) {
                return;
            }
        }
    }
}
