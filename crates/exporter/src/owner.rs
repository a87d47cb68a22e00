//! Keeps a restored copy of a cluster from taking a sink that the original still writes to.

use std::time::{Duration, Instant};

use crate::limits::{LIVE_OWNER_SILENCE, OWNER_SILENCE};

/// Watches the heartbeat of a sink's owner: any number that changes while it exports.
#[derive(Default)]
pub struct OwnerWatch(Option<(i64, Instant, Duration)>);

impl OwnerWatch {
    /// Fails until the heartbeat has stopped.
    pub fn check(&mut self, heartbeat: i64, now: Instant) -> Result<(), String> {
        let seen = self.0.get_or_insert((heartbeat, now, OWNER_SILENCE));
        if seen.0 != heartbeat {
            *seen = (heartbeat, now, LIVE_OWNER_SILENCE);
        }
        let (_, since, silence) = *seen;
        if now.duration_since(since) >= silence {
            Ok(())
        } else if silence == OWNER_SILENCE {
            let seconds = silence.as_secs();
            Err(format!(
                "waiting {seconds} s to see whether the original of this restored cluster still exports to the sink"
            ))
        } else {
            Err("another cluster still exports to the sink; give this restored one another 'schema' or 'index.prefix', or stop the other and restart this one".to_owned())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_silent_owner_loses_the_sink() {
        let (mut watch, start) = (OwnerWatch::default(), Instant::now());
        assert!(watch.check(1, start).is_err());
        assert!(watch.check(1, start + OWNER_SILENCE).is_ok());
        let later = start + OWNER_SILENCE;
        assert!(watch.check(2, later).is_err());
        assert!(watch.check(2, later + OWNER_SILENCE).is_err());
        assert!(watch.check(2, later + LIVE_OWNER_SILENCE).is_ok());
    }
}
