//! How a large cluster behaves: its traffic while idle, and a change.

use std::thread::sleep;
use std::time::Duration;

use serde_json::{Value, json};

use crate::violation::{Check, ensure, eventually};
use crate::world::World;

const SETTLING: Duration = Duration::from_secs(10);
const OBSERVATION: Duration = Duration::from_secs(5);

impl World {
    /// Measures the traffic between idle brokers, and then adds one.
    pub fn check_size(&mut self) -> Check {
        let Some(simulation) = self.platform.simulation() else {
            return Err(std::io::Error::other("only simulated traffic is counted").into());
        };
        sleep(SETTLING);
        simulation.switch.take_sent_bytes();
        sleep(OBSERVATION);
        let (shape, sent) = (
            self.primary.settings.shape(),
            simulation.switch.take_sent_bytes(),
        );
        let rate = sent / OBSERVATION.as_secs();
        let each = rate / u64::from(shape.brokers);
        println!("    idle traffic of {shape:?}: {rate} bytes/s, {each} for each broker");
        self.primary.start([shape.brokers.into()])?;
        let request = json!({"brokers": {"count": shape.brokers + 1}});
        let plan = self
            .primary
            .admin()
            .call("PATCH", "/actuator/cluster", &request)?;
        let steps = plan["plannedChanges"].as_array().into_iter().flatten();
        let moved = steps
            .filter(|it| it["operation"] == "PARTITION_JOIN")
            .count();
        let (replicas, size) = (
            usize::from(shape.partitions) * 3,
            usize::from(shape.brokers + 1),
        );
        // Round robin gives some brokers more than an even share.
        let current = plan["currentTopology"].as_array().into_iter().flatten();
        let loads = current.filter_map(|it| it["partitions"].as_array().map(Vec::len));
        let excess = loads
            .map(|load| load.saturating_sub(replicas.div_ceil(size)))
            .sum();
        let fair = (replicas / size).max(excess);
        println!("    one more broker moves {moved} replicas");
        ensure!(
            moved == fair,
            "layout",
            "{moved} replicas move, and not {fair}"
        );
        eventually(|| {
            let state: Value = self.primary.admin().get("/actuator/cluster")?;
            ensure!(
                state["lastChange"]["status"] == "COMPLETED",
                "change ends",
                "{}",
                state["pendingChange"]["progress"]
            );
            Ok(())
        })?;
        self.check_present().map(drop)
    }
}
