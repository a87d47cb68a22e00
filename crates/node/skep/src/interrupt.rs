//! SIGTERM, SIGINT and SIGHUP.

use std::io::IsTerminal;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::flag;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::time::Instant;

use crate::failure::{Code, Failure};

/// Signals this close together count as one request: `timeout` signals its child process, and then
/// the child's whole group.
const ONE_REQUEST: Duration = Duration::from_millis(500);

/// The signals that ask a process to stop.
pub struct Interrupts {
    terminate: Signal,
    interrupt: Signal,
    hangup: Option<Signal>,
    latest: Option<Instant>,
    /// Set by the signal handler itself, before any task runs.
    is_requested: Arc<AtomicBool>,
}

impl Interrupts {
    /// Handles the signals from now on; otherwise they would end the process at once.
    pub fn listen() -> Result<Interrupts, Failure> {
        let is_requested = Arc::new(AtomicBool::new(false));
        for number in [SIGTERM, SIGINT] {
            flag::register(number, Arc::clone(&is_requested)).map_err(failed)?;
        }
        Ok(Interrupts {
            is_requested,
            terminate: listen(SignalKind::terminate())?,
            interrupt: listen(SignalKind::interrupt())?,
            hangup: None,
            latest: None,
        })
    }

    /// Also handles SIGHUP, unless the process was started to ignore it, as by `nohup`.
    pub fn include_hangup(&mut self) -> Result<(), Failure> {
        if !ignores_hangup() {
            self.hangup = Some(listen(SignalKind::hangup())?);
        }
        Ok(())
    }

    /// Makes later signals end the process, and returns whether one has come already. A signal that is
    /// only noted would be lost when the program replaces itself.
    pub fn release(&self) -> Result<bool, Failure> {
        for number in [SIGTERM, SIGINT] {
            flag::register_conditional_shutdown(number, 0, Arc::new(true.into()))
                .map_err(failed)?;
        }
        Ok(self.is_requested.load(Ordering::SeqCst))
    }

    /// Waits for the next request to stop and returns its signal.
    pub async fn next(&mut self) -> &'static str {
        loop {
            let name = tokio::select! {
                _ = self.terminate.recv() => "SIGTERM",
                _ = self.interrupt.recv() => "SIGINT",
                Some(()) = async { self.hangup.as_mut()?.recv().await } => "SIGHUP",
            };
            let now = Instant::now();
            if is_another_request(self.latest.replace(now), now) {
                return name;
            }
        }
    }
}

fn listen(kind: SignalKind) -> Result<Signal, Failure> {
    signal(kind).map_err(failed)
}

fn failed(error: impl std::fmt::Display) -> Failure {
    Failure::new(Code::Internal, format!("listen for signals: {error}"))
}

fn ignores_hangup() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    match mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()) {
        // SIGHUP is the lowest bit.
        Some(mask) => mask & 1 != 0,
        // Without /proc: `nohup` never leaves the output on a terminal.
        None => !std::io::stdout().is_terminal(),
    }
}

fn is_another_request(latest: Option<Instant>, now: Instant) -> bool {
    latest.is_none_or(|latest| now.duration_since(latest) > ONE_REQUEST)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_signals_at_once_are_one_request() {
        let first = Instant::now();
        assert!(is_another_request(None, first));
        assert!(!is_another_request(
            Some(first),
            first + Duration::from_millis(3)
        ));
        assert!(is_another_request(
            Some(first),
            first + Duration::from_secs(2)
        ));
    }
}
