//! A script that starts a cluster and changes it at once.

use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::violation::{Check, TIMEOUT, ensure, eventually};
use crate::world::World;

impl World {
    /// Starts the brokers, and starts a change at the last one as soon as it listens.
    pub fn check_first_change(&mut self) -> Check {
        let (brokers, start) = (self.primary.brokers(), Instant::now());
        let admin = self.primary.management(brokers.end - 1);
        self.primary.start(brokers)?;
        // `eventually` pauses for longer than the record takes.
        while admin.get::<Value>("/actuator/cluster").is_err() {
            ensure!(start.elapsed() < TIMEOUT, "liveness", "no broker listens");
            sleep(Duration::from_micros(200));
        }
        let request = json!({"partitions": {"count": 2}});
        admin.call("PATCH", "/actuator/cluster", &request)?;
        eventually(|| {
            let state: Value = admin.get("/actuator/cluster")?;
            let is_complete = state["lastChange"]["status"] == "COMPLETED";
            ensure!(is_complete, "change ends", "{state}");
            let problems = self.primary.problems();
            ensure!(self.primary.is("readiness"), "liveness", "{problems:?}");
            Ok(())
        })
    }
}
