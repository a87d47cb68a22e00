//! Free local ports for the servers that tests and the load generator start, without conflicts
//! between them.
//!
//! Owns: lock files that record which ports are in use.
//!
//! Invariants:
//! - A port stays reserved until this process ends, whether or not its server is running: a broker
//!   that is killed releases its port and binds it again.
//! - Ports are below the range from which the system assigns ports to outgoing connections.
//!
//! Deliberately absent: listening. The caller passes the port to a process of its own.

use std::fs::{self, File, Permissions};
use std::io::{Error, ErrorKind, Result};
use std::net::{Ipv4Addr, TcpStream};
use std::ops::Range;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// The ports to choose from.
const PORTS: Range<u16> = 20_000..28_000;

/// Time limit for connecting to a port. A listener that accepts no connection in this time counts
/// as present.
const CONNECT_MAX: Duration = Duration::from_secs(1);

/// Locks that this process holds.
static HELD: Mutex<Vec<File>> = Mutex::new(Vec::new());

/// Reserves a free port.
pub fn free_port() -> Result<u16> {
    free_port_block(1)
}

/// Whether nothing listens on the port. This connects instead of binding: if another thread started
/// a process at that moment, the process would inherit the listener and keep the port in use for a
/// little longer.
fn is_free(port: u16) -> bool {
    let connected = TcpStream::connect_timeout(&(Ipv4Addr::LOCALHOST, port).into(), CONNECT_MAX);
    connected.is_err_and(|error| error.kind() == ErrorKind::ConnectionRefused)
}

/// Reserves `count` consecutive free ports, and returns the first.
pub fn free_port_block(count: u16) -> Result<u16> {
    let (locks, mut block) = (locks()?, Vec::new());
    // Concurrent searches would keep taking ports from each other's blocks.
    let search = File::open(&locks)?;
    search.lock()?;
    for port in PORTS {
        let lock = locks.join(port.to_string());
        let lock = File::open(&lock).or_else(|_| File::create(&lock))?;
        if lock.try_lock().is_err() || !is_free(port) {
            block.clear();
            continue;
        }
        block.push(lock);
        if block.len() == usize::from(count) {
            let mut held = HELD.lock().unwrap_or_else(PoisonError::into_inner);
            held.append(&mut block);
            return Ok(port + 1 - count);
        }
    }
    let text = format!("no block of {count} ports is free in {PORTS:?}");
    Err(Error::new(ErrorKind::AddrInUse, text))
}

fn locks() -> Result<PathBuf> {
    let locks = std::env::temp_dir().join("skep-test-ports");
    if fs::create_dir(&locks).is_ok() {
        // Other users need access too.
        fs::set_permissions(&locks, Permissions::from_mode(0o777))?;
    }
    Ok(locks)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_port_is_given_twice_although_nobody_listens() {
        let mut ports: Vec<u16> = (0..20).filter_map(|_| free_port().ok()).collect();
        ports.sort_unstable();
        ports.dedup();
        assert_eq!(ports.len(), 20);
        assert!(ports.iter().all(|port| PORTS.contains(port)));
    }

    #[test]
    fn port_in_use_is_not_free() {
        let port = free_port().expect("there are thousands");
        assert!(is_free(port));
        let listener = std::net::TcpListener::bind((Ipv4Addr::UNSPECIFIED, port));
        assert!(!is_free(port));
        drop(listener.expect("it is free"));
    }

    #[test]
    fn concurrent_blocks_do_not_exhaust_the_ports() {
        let threads = [(); 4].map(|()| std::thread::spawn(|| free_port_block(50)));
        let mut firsts = threads.map(|one| one.join().unwrap().unwrap());
        firsts.sort_unstable();
        assert!(firsts.windows(2).all(|pair| pair[0] + 50 <= pair[1]));
        // The other tests of this module reserve fewer than 50.
        assert!(HELD.lock().unwrap().len() < 5 * 50);
    }

    #[test]
    fn a_block_is_in_a_row_and_not_given_again() {
        let first = free_port_block(3).expect("there are thousands");
        let block = first..first + 3;
        assert!((0..20).all(|_| free_port().is_ok_and(|port| !block.contains(&port))));
    }
}
