//! Finds a client's address, and limits failed attempts per address.
//!
//! **Invariants**
//! - Only new guesses count: a client that repeats an old password does not lock out others who
//!   share its address.
//! - A connection is exempt from the limit only with the credentials that it has proved, so one
//!   user cannot guess the passwords of others.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Instant;

use antidote::{Mutex, MutexGuard};
use blake3::Hash;
use constant_time_eq::constant_time_eq;
use http::HeaderMap;
use ipnet::IpNet;
use quick_cache::sync::Cache;
use skep_system::rate::{PerAddress, Rate};

use crate::limits::CACHED_FAILURES_MAX;
use crate::{Denied, Verified};

/// Failed attempts that an address may make: ten for typing errors, then one a second. So passwords
/// cannot be guessed faster.
const WRONG: Rate = Rate::new(1, 10);

/// A connection on which requests arrive.
pub struct Peer {
    address: IpAddr,
    proved: Mutex<Option<Proved>>,
}

/// The credentials that were last accepted on a connection.
struct Proved {
    /// Comparing a token is much cheaper than hashing it.
    secret: Box<[u8]>,
    digest: Hash,
    verified: Verified,
}

/// A request's claim to be somebody.
#[derive(Clone, Copy)]
pub(crate) struct Attempt {
    pub address: IpAddr,
    pub digest: Hash,
    is_exempt: bool,
}

impl Peer {
    /// A new connection from this address.
    pub fn new(address: IpAddr) -> Peer {
        let proved = Mutex::default();
        Peer { address, proved }
    }

    /// The same address without the connection's exemption from the limit.
    pub(crate) fn unproved(&self) -> Peer {
        Peer::new(self.address)
    }

    fn proved(&self) -> MutexGuard<'_, Option<Proved>> {
        self.proved.lock()
    }

    /// Whether any request on this connection has been authenticated.
    pub(crate) fn is_known(&self) -> bool {
        self.proved().is_some()
    }

    pub(crate) fn attempt(&self, secret: &[u8], headers: &HeaderMap, proxies: &[IpNet]) -> Attempt {
        let address = self.client(headers, proxies);
        let repeated = match &*self.proved() {
            Some(proved) if constant_time_eq(&proved.secret, secret) => Some(proved.digest),
            _ => None,
        };
        Attempt {
            address,
            digest: repeated.unwrap_or_else(|| blake3::hash(secret)),
            // A proxy sends the requests of many clients on one connection.
            is_exempt: address == self.address && repeated.is_some(),
        }
    }

    /// The earlier result for the same credentials. They may have become invalid since.
    pub(crate) fn verified(&self, attempt: &Attempt) -> Option<Verified> {
        let proved = self.proved();
        let same = proved.as_ref().filter(|it| it.digest == attempt.digest)?;
        Some(same.verified.clone())
    }

    fn remember(&self, secret: &[u8], digest: Hash, verified: &Verified) {
        let mut proved = self.proved();
        let is_same = |it: &Proved| {
            it.digest == digest && Arc::ptr_eq(&it.verified.principal, &verified.principal)
        };
        if !proved.as_ref().is_some_and(is_same) {
            *proved = Some(Proved {
                secret: secret.into(),
                digest,
                verified: verified.clone(),
            });
        }
    }

    /// The nearest hop that is no trusted proxy. What stands before it in `X-Forwarded-For` may be
    /// forged.
    fn client(&self, headers: &HeaderMap, proxies: &[IpNet]) -> IpAddr {
        let is_proxy = |ip: IpAddr| proxies.iter().any(|net| net.contains(&ip.to_canonical()));
        let mut client = self.address;
        if !is_proxy(client) {
            return client;
        }
        let lines = headers.get_all("x-forwarded-for").into_iter().rev();
        let mut hops = lines.flat_map(|line| line.as_bytes().rsplit(|byte| *byte == b','));
        while is_proxy(client)
            && let Some(hop) = hops.next().and_then(address_of)
        {
            client = hop;
        }
        client
    }
}

/// Some load balancers append the port.
fn address_of(hop: &[u8]) -> Option<IpAddr> {
    let hop = std::str::from_utf8(hop).ok()?.trim();
    let with_port = || hop.parse().ok().map(|socket: SocketAddr| socket.ip());
    hop.parse().ok().or_else(with_port)
}

/// Failed attempts by address.
pub(crate) struct Failures {
    rates: PerAddress,
    counted: Cache<(IpAddr, Hash), ()>,
    clock: fn() -> Instant,
}

impl Failures {
    pub fn new(clock: fn() -> Instant) -> Failures {
        Failures {
            rates: PerAddress::new(WRONG, clock()),
            counted: Cache::new(CACHED_FAILURES_MAX),
            clock,
        }
    }

    /// Fails if too many attempts from the address have failed: then the request is refused
    /// unchecked, even if its credentials are right.
    pub fn admit(&self, attempt: &Attempt) -> Result<(), Denied> {
        let is_admitted = attempt.is_exempt
            || self.rates.has_one(attempt.address, (self.clock)())
            || self.is_counted(attempt);
        is_admitted.then_some(()).ok_or(Denied::TooOften)
    }

    fn is_counted(&self, attempt: &Attempt) -> bool {
        let key = (attempt.address, attempt.digest);
        self.counted.get(&key).is_some()
    }

    /// Counts a failed attempt, unless it has failed before.
    pub fn count(&self, attempt: &Attempt) {
        if !self.is_counted(attempt) && self.rates.take(attempt.address, (self.clock)()) {
            self.counted.insert((attempt.address, attempt.digest), ());
        }
    }

    /// Records the result of an attempt.
    pub fn record(
        &self,
        attempt: &Attempt,
        secret: &[u8],
        peer: &Peer,
        result: &Result<Verified, Denied>,
    ) {
        match result {
            Ok(verified) => peer.remember(secret, attempt.digest, verified),
            Err(Denied::Unknown | Denied::Token) => self.count(attempt),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::net::Ipv4Addr;
    use std::time::Duration;

    use super::*;
    use crate::verified::Validity;

    thread_local!(static NOW: Cell<Instant> = Cell::new(Instant::now()));

    fn peer(number: u8) -> Peer {
        Peer::new(Ipv4Addr::new(10, 0, 0, number).into())
    }

    /// Whether an attempt with this result is looked at.
    fn tried(failures: &Failures, peer: &Peer, secret: u8, result: Result<(), Denied>) -> bool {
        let attempt = peer.attempt(&[secret], &HeaderMap::new(), &[]);
        let admitted = failures.admit(&attempt);
        let result = result.map(|()| Verified::user("ann", Validity::Configured));
        failures.record(&attempt, &[secret], peer, &admitted.and(result));
        admitted.is_ok()
    }

    fn guess_ten_times(failures: &Failures, peer: &Peer) {
        assert!((0..10).all(|guess| tried(failures, peer, guess, Err(Denied::Unknown))));
    }

    #[test]
    fn ten_failed_logins_limit_an_address_to_one_a_second() {
        let failures = Failures::new(|| NOW.get());
        guess_ten_times(&failures, &peer(1));
        assert!(!tried(&failures, &peer(1), 99, Ok(())));
        assert!(tried(&failures, &peer(2), 99, Ok(())));
        NOW.set(NOW.get() + Duration::from_secs(1));
        assert!(tried(&failures, &peer(1), 99, Ok(())));
    }

    #[test]
    fn connection_is_exempt_only_with_its_own_credentials() {
        let (failures, known) = (Failures::new(|| NOW.get()), peer(1));
        assert!(tried(&failures, &known, 99, Ok(())));
        guess_ten_times(&failures, &known);
        assert!(!tried(&failures, &known, 98, Ok(())));
        assert!(tried(&failures, &known, 99, Ok(())));
        assert!(!tried(&failures, &peer(1), 99, Ok(())));
    }

    #[test]
    fn repeated_and_expired_credentials_do_not_lock_others_out() {
        let failures = Failures::new(|| NOW.get());
        for round in 1..20 {
            assert!(tried(&failures, &peer(1), 0, Err(Denied::Unknown)));
            assert!(tried(&failures, &peer(1), round, Err(Denied::Time)));
            assert!(tried(&failures, &peer(1), round, Err(Denied::Audience)));
        }
    }

    #[test]
    fn only_trusted_proxies_name_the_client() {
        let proxies = ["10.0.0.0/30".parse().unwrap()];
        for (from, forwarded, client) in [
            (9, "192.0.2.1", "10.0.0.9"),
            (1, "192.0.2.1", "192.0.2.1"),
            (1, "192.0.2.7, 192.0.2.1:443, 10.0.0.2", "192.0.2.1"),
            (1, "ä, 192.0.2.1", "192.0.2.1"),
            (1, "192.0.2.7, unknown", "10.0.0.1"),
        ] {
            let mut headers = HeaderMap::new();
            headers.insert("x-forwarded-for", forwarded.as_bytes().try_into().unwrap());
            assert_eq!(peer(from).client(&headers, &proxies).to_string(), client);
        }
    }
}
