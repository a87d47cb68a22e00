//! Runs the checker of AWS's rules in front of an S3 server on 127.0.0.1, until it is interrupted:
//! `cargo run -p skep-blob --example s3_checker -- PORT SERVER_PORT`.

use std::error::Error;
use std::time::Duration;

use skep_blob::testkit::{S3Checker, Transport};

fn main() -> Result<(), Box<dyn Error>> {
    let ports: Result<Vec<u16>, _> = std::env::args().skip(1).map(|port| port.parse()).collect();
    let Ok(&[port, server]) = ports.as_deref() else {
        return Err("usage: s3_checker PORT SERVER_PORT".into());
    };
    let checker = S3Checker::start_on(port, server, Transport::Http)?;
    println!("{} forwards to 127.0.0.1:{server}", checker.endpoint());
    let mut printed = (0, 0);
    loop {
        std::thread::sleep(Duration::from_secs(1));
        let totals = (
            checker.requests(),
            printed.1 + checker.take_violations().len(),
        );
        if totals != printed {
            println!("{} requests, {} violations", totals.0, totals.1);
            printed = totals;
        }
    }
}
