//! What a store costs in money and in waiting. Simulated time counts round trips and timers, but
//! neither CPU time nor syncs.

use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::operations::standby::{RoleChange, request};
use crate::violation::{Check, TIMEOUT, ensure};
use crate::world::World;

/// The time of a request to a store in another region.
pub const REMOTE_LATENCY: Duration = Duration::from_millis(100);
const SETTLING: Duration = Duration::from_secs(90);
const OBSERVATION: Duration = Duration::from_secs(600);
const MONTH: Duration = Duration::from_secs(30 * 86_400);
const IDLE_DOLLARS_MAX: f64 = 10.0;
const LIGHT_INTERVAL: Duration = Duration::from_secs(10);
const LIGHT_ORDERS: u32 = 18;
const LIGHT_STANDBY_DOLLARS_MAX: f64 = 70.0;
const PAUSE_MAX: Duration = Duration::from_secs(5);

impl World {
    /// Measures an idle primary with its standby, and then a switchover.
    pub fn check_costs(&mut self) -> Check {
        let (Some(simulation), Some(new)) = (self.platform.simulation(), &mut self.standby) else {
            return Err(std::io::Error::other("costs need a simulated standby").into());
        };
        sleep(SETTLING);
        simulation.bucket.take_bills();
        sleep(OBSERVATION);
        let bills = simulation.bucket.take_bills().into_iter();
        let dollars = Vec::from_iter(bills.map(|bill| bill * MONTH.div_duration_f64(OBSERVATION)));
        println!("    dollars a month for the idle primary and standby: {dollars:.2?}");
        ensure!(
            dollars.iter().sum::<f64>() <= IDLE_DOLLARS_MAX,
            "costs",
            "idle sites are too expensive"
        );

        for _ in 0..LIGHT_ORDERS {
            self.primary.order(&mut self.ledger)??;
            sleep(LIGHT_INTERVAL);
        }
        let months = (LIGHT_INTERVAL * LIGHT_ORDERS).div_duration_f64(MONTH);
        let dollars = Vec::from_iter(
            simulation
                .bucket
                .take_bills()
                .into_iter()
                .map(|bill| bill / months),
        );
        println!("    the same with an instance every {LIGHT_INTERVAL:?}: {dollars:.2?}");
        ensure!(
            dollars.last() <= Some(&LIGHT_STANDBY_DOLLARS_MAX),
            "costs",
            "every broker of the standby polls"
        );

        simulation.bucket.set_latency(REMOTE_LATENCY);
        let (_request, start) = (request(new, RoleChange::Switchover), Instant::now());
        let mut acknowledged = start;
        while new.order(&mut self.ledger)?.is_err() {
            if self.primary.order(&mut self.ledger)?.is_ok() {
                acknowledged = Instant::now();
            }
            ensure!(start.elapsed() < TIMEOUT, "settled", "{:?}", new.problems());
            sleep(Duration::from_millis(20));
        }
        let pause = acknowledged.elapsed();
        println!("    a switchover pauses clients for {pause:.2?}");
        ensure!(pause <= PAUSE_MAX, "costs", "the pause is too long");
        Ok(())
    }
}
