//! Brokers of one cluster that cannot reach each other, although all reach the store.

use std::thread::sleep;
use std::time::Duration;

use crate::platform::Host;
use crate::violation::Check;
use crate::world::World;

/// Longer than a liveness probe lasts.
const SEPARATION: Duration = Duration::from_secs(10);

impl World {
    /// Cuts broker 0 off from the others. Those with `restarts` are killed meanwhile.
    pub fn partition_network(&mut self, restarts: [bool; 3]) -> Check {
        self.await_safe_to_stop()?;
        self.delay_first_broker(Duration::MAX);
        self.primary
            .kill(self.primary.brokers().filter(|it| restarts[*it]));
        self.primary.start(self.primary.brokers())?;
        self.work()?;
        sleep(SEPARATION);
        self.work()?;
        self.delay_first_broker(Duration::ZERO);
        Ok(())
    }

    fn delay_first_broker(&self, delay: Duration) {
        let host = |broker| Host {
            site: self.primary.id,
            broker,
        };
        if let Some(simulation) = self.platform.simulation() {
            for other in 1..self.primary.settings.brokers {
                simulation.switch.set_delay(host(0), host(other), delay);
            }
        }
    }

    /// The brokers move to new addresses with their volumes, and the first one moves last.
    pub fn change_addresses(&mut self) -> Check {
        self.await_safe_to_stop()?;
        self.primary.internal_port += 1;
        for broker in self.primary.brokers().skip(1) {
            self.primary.stop(broker..broker + 1)?;
            self.primary.start([broker])?;
        }
        self.work()?;
        sleep(SEPARATION);
        self.primary.stop(0..1)
    }
}
