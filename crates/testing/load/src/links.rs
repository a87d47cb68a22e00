//! The traffic between brokers, as the kernel counts it.

use std::process::Command;

use crate::broker::Place;
use crate::failure::Failure;

/// What the open connections between the brokers have sent.
#[derive(Debug, PartialEq, Eq)]
pub struct Sent {
    /// TCP segments, including those that only acknowledge.
    pub packets: u64,
    /// Their payload.
    pub bytes: u64,
}

impl Sent {
    /// Asks `ss`.
    pub fn now(place: &Place) -> Result<Sent, Failure> {
        let ends = place
            .internal_ports()
            .map(|port| format!("sport = :{port} or dport = :{port}"));
        let output = Command::new("ss")
            .args(["-Htin", &Vec::from_iter(ends).join(" or ")])
            .output()
            .map_err(|error| Failure::io("run ss, which is part of iproute2", error))?;
        match output.status.success() {
            true => Ok(Sent::parse(&String::from_utf8_lossy(&output.stdout))),
            false => Err(Failure::Program(format!(
                "ss: {}",
                String::from_utf8_lossy(&output.stderr)
            ))),
        }
    }

    fn parse(sockets: &str) -> Sent {
        let sum = |name: &str| {
            let fields = sockets.split_whitespace();
            fields
                .filter_map(|field| field.strip_prefix(name)?.parse::<u64>().ok())
                .sum()
        };
        Sent {
            packets: sum("segs_out:"),
            bytes: sum("bytes_sent:"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_ends_of_a_connection_are_added() {
        let sockets = "ESTAB 0 0 127.0.0.1:1 127.0.0.1:2\n\
            \t cubic bytes_sent:700 bytes_acked:701 segs_out:9 segs_in:8 data_segs_out:6\n\
            ESTAB 0 0 127.0.0.1:2 127.0.0.1:1\n\
            \t cubic bytes_sent:50 segs_out:8 segs_in:9 data_segs_out:2\n";
        let (packets, bytes) = (17, 750);
        assert_eq!(Sent::parse(sockets), Sent { packets, bytes });
    }
}
