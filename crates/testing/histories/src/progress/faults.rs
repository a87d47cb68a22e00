//! Parts that are slow or wrong but still run, and what a cluster promises despite each.

use std::time::Duration;

use skep_admin::conditions::Kind;

use crate::platform::Host;
use crate::platform::simulated::Simulation;

const SLOW_SYNC: Duration = Duration::from_millis(300);
const SLOW_LINK: Duration = Duration::from_millis(150);
const HOUR_MS: i64 = 3_600_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    StalledDisk,
    SlowDisk,
    AllDisksSlow,
    SlowLinks,
    AllLinksSlow,
    CutLink,
    ClockAhead,
    ClockBehind,
    AllClocksAhead,
    Stop,
    Kill,
}

use Fault::*;

impl Fault {
    pub const ALL: [Fault; 11] = [
        StalledDisk,
        SlowDisk,
        AllDisksSlow,
        SlowLinks,
        AllLinksSlow,
        CutLink,
        ClockAhead,
        ClockBehind,
        AllClocksAhead,
        Stop,
        Kill,
    ];

    /// Whether all brokers have it, so that leaders should stay.
    pub const fn is_common(self) -> bool {
        matches!(self, AllDisksSlow | AllLinksSlow | AllClocksAhead)
    }

    /// What is reported while it lasts.
    pub const fn condition(self) -> Option<Kind> {
        match self {
            StalledDisk | SlowDisk | AllDisksSlow => Some(Kind::DiskSlow),
            SlowLinks | AllLinksSlow => Some(Kind::NetworkSlow),
            CutLink | Stop | Kill => Some(Kind::BrokerUnreachable),
            ClockAhead | ClockBehind => Some(Kind::ClockOffset),
            AllClocksAhead => None,
        }
    }

    /// Begins or ends a fault of disks, links or clocks. The first host is the victim.
    pub fn set(self, simulation: &Simulation, hosts: [Host; 3], is_on: bool) {
        let (time, skew_ms) = match self {
            _ if !is_on => (Duration::ZERO, 0),
            StalledDisk | CutLink => (Duration::MAX, 0),
            SlowDisk | AllDisksSlow => (SLOW_SYNC, 0),
            SlowLinks | AllLinksSlow => (SLOW_LINK, 0),
            ClockBehind => (Duration::ZERO, -HOUR_MS),
            _ => (Duration::ZERO, HOUR_MS),
        };
        for &host in &hosts[..if self.is_common() { 3 } else { 1 }] {
            match self {
                StalledDisk | SlowDisk | AllDisksSlow => {
                    simulation.process(host).set_sync_time(time)
                }
                SlowLinks | AllLinksSlow => {
                    for other in hosts {
                        simulation.switch.set_delay(host, other, time);
                    }
                }
                CutLink => simulation.switch.set_delay(host, hosts[1], time),
                ClockAhead | ClockBehind | AllClocksAhead => {
                    simulation.process(host).set_skew(skew_ms)
                }
                Stop | Kill => {}
            }
        }
    }
}
