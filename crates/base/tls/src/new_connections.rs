//! Limits how often each address may open a connection.

use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use ipnet::IpNet;
use skep_system::rate::{PerAddress, Rate};
use tracing::warn;

/// Counts new connections by address.
pub struct NewConnections {
    addresses: PerAddress,
    /// Whether a warning was logged that an address exceeds the limit.
    told: AtomicBool,
}

impl NewConnections {
    /// Creates the limit; no address is known yet.
    pub fn new(rate: Rate) -> NewConnections {
        NewConnections {
            addresses: PerAddress::new(rate, Instant::now()),
            told: AtomicBool::new(false),
        }
    }

    /// Whether a new connection from this address is allowed. If not, close it before it costs
    /// anything.
    ///
    /// Connections from this machine are always allowed: a local process could do worse damage, and
    /// a local proxy may stand for clients from everywhere.
    pub fn allows(&self, from: IpAddr, now: Instant) -> bool {
        let allowed = from.to_canonical().is_loopback() || self.addresses.take(from, now);
        if !allowed && !self.told.swap(true, Ordering::Relaxed) {
            warn!(
                %from,
                "an address opens connections too fast; those above the limit are closed at once. If it is a reverse proxy, add it to server.trustedProxies"
            );
        }
        allowed
    }

    /// The same, with an exemption for proxies, each of which stands for many clients.
    pub(crate) fn allows_behind(&self, proxies: &[IpNet], from: IpAddr, now: Instant) -> bool {
        proxies.iter().any(|net| net.contains(&from.to_canonical())) || self.allows(from, now)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn connection_rate_limit_is_per_address_and_exempts_loopback() {
        let rate = NewConnections::new(Rate::new(1, 2));
        let now = Instant::now();
        let address = |text: &str| text.parse::<IpAddr>().expect("an address");
        let (one, other) = (address("10.0.0.1"), address("10.0.0.2"));
        assert!(rate.allows(one, now) && rate.allows(one, now));
        assert!(!rate.allows(one, now));
        for (proxies, is_exempt) in [("10.0.0.0/8", true), ("10.0.0.2/32", false)] {
            let proxies = [proxies.parse().expect("a network")];
            assert_eq!(rate.allows_behind(&proxies, one, now), is_exempt);
        }
        assert!(rate.allows(other, now));
        assert!(rate.allows(one, now + Duration::from_secs(1)));
        for here in ["127.0.0.1", "::1", "::ffff:127.0.0.1"].map(address) {
            assert!((0..10).all(|_| rate.allows(here, now)));
        }
    }
}
