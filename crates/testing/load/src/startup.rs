//! Time from start to ready, and memory, without load.

use std::time::Duration;

use crate::BrokerArguments;
use crate::broker::Place;
use crate::failure::Failure;
use crate::report::Report;

/// Number of measured starts. The first uses an empty directory, each other the data of the one
/// before.
const STARTS: usize = 5;
/// After this time without load, a broker has finished its work after a start.
const IDLE: Duration = Duration::from_secs(3);

/// Runs the measurement.
pub async fn measure(arguments: &BrokerArguments) -> Result<Report, Failure> {
    let mut report = Report::default();
    let place = Place::new(arguments)?;
    for start in 0..STARTS {
        let (broker, time) = place.start()?;
        let name = if start == 0 {
            "first start"
        } else {
            "start after a kill"
        };
        report.add_time(format!("{name}, until ready"), time);
        if start + 1 == STARTS {
            tokio::time::sleep(IDLE).await;
            let (idle, _) = broker.memory()?;
            report.add("memory, idle", idle, "MB");
        }
        broker.kill()?;
    }
    Ok(report)
}
