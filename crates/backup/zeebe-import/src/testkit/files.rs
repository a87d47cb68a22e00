//! The files of a broker: topology, Raft metadata, log segment and snapshot.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::{NOW, POSITION, Zeebe};

/// A record in the log.
#[derive(Debug, Clone, Copy)]
pub struct Logged {
    /// Its position.
    pub position: i64,
    /// The position of the command that has caused it, or -1.
    pub source: i64,
    /// Whether it is a command, not an event.
    pub is_command: bool,
    /// Whether it is a follow-up command that was processed together with its source.
    pub is_processed: bool,
}

impl Logged {
    /// An event.
    pub const fn event(position: i64, source: i64) -> Logged {
        Logged {
            position,
            source,
            is_command: false,
            is_processed: false,
        }
    }

    /// A command that is processed on its own.
    pub const fn command(position: i64, source: i64) -> Logged {
        Logged {
            is_command: true,
            ..Logged::event(position, source)
        }
    }
}

/// Joins numbers, each little-endian in its own width.
macro_rules! bytes {
    ($($number:expr),*) => { [$(&$number.to_le_bytes()[..]),*].concat() };
}

/// A message in Simple Binary Encoding; `header` has its template, schema and version.
fn sbe(header: [u16; 3], fixed: &[u8], variable: &[&[u8]]) -> Vec<u8> {
    let mut message = bytes!(fixed.len() as u16, header[0], header[1], header[2]);
    message.extend(fixed);
    for field in variable {
        message.extend((field.len() as u32).to_le_bytes());
        message.extend(*field);
    }
    message
}

/// A field of Protocol Buffers with a length.
fn nested(number: u8, content: &[u8]) -> Vec<u8> {
    let mut field = vec![number << 3 | 2];
    prost::encoding::encode_varint(content.len() as u64, &mut field);
    field.extend(content);
    field
}

fn checksum(bytes: &[u8]) -> u64 {
    crc32c::crc32c(bytes).into()
}

impl Zeebe {
    /// Writes the data directory of each broker as `zeebe-N` in `parent`, and returns them.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn write(&self, parent: &Path) -> io::Result<Vec<PathBuf>> {
        let brokers = (0..self.brokers).map(|broker| parent.join(format!("zeebe-{broker}")));
        let directories = Vec::from_iter(brokers);
        for (broker, directory) in directories.iter().enumerate() {
            for (partition, rows) in (1..).zip(&self.states) {
                self.write_replica(directory, partition, rows.clone().into_iter())?;
                let lock = format!("{partition}/.raft-partition-partition-{partition}.lock");
                let lock = directory.join("raft-partition/partitions").join(lock);
                fs::write(lock, broker.to_string())?;
            }
        }
        Ok(directories)
    }

    /// Writes a replica with these ascending rows into a data directory.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn write_replica(
        &self,
        data: &Path,
        partition: u32,
        rows: impl Iterator<Item = (Vec<u8>, Vec<u8>)>,
    ) -> io::Result<()> {
        let directory = data.join(format!("raft-partition/partitions/{partition}"));
        let snapshot = directory.join(format!("snapshots/2-1-{POSITION}-{POSITION}"));
        crate::rocksdb::testkit::write(&snapshot, rows)?;
        let file = |end| directory.join(format!("raft-partition-partition-{partition}{end}"));
        fs::write(file("-1.log"), self.segment())?;
        fs::write(file(".conf"), self.configuration())?;
        let last_index = self.log.len() as i64 + self.first_index;
        let meta = sbe([6, 8, 3], &bytes!(1_i64, last_index), &[b"0"]);
        fs::write(file(".meta"), [&[1], &meta[..], &[0; 226]].concat())?;
        if self.minor >= 4 {
            fs::write(data.join(".topology.meta"), self.topology())?;
        }
        Ok(())
    }

    fn topology(&self) -> Vec<u8> {
        let mut topology = vec![0x08, 1];
        for broker in 0..self.brokers {
            let mut member = vec![0x18, 2];
            for partition in 1..=self.states.len() as u8 {
                let entry = [vec![0x08, partition], nested(2, &[0x08, 2, 0x10, 1])];
                member.extend(nested(4, &entry.concat()));
            }
            let entry = [nested(1, &[b'0' + broker]), nested(2, &member)];
            topology.extend(nested(2, &entry.concat()));
        }
        [bytes!(1_u8, checksum(&topology)), topology].concat()
    }

    fn configuration(&self) -> Vec<u8> {
        let mut file = vec![1];
        let fixed = bytes!(self.configuration_index, 0_i64, NOW, 0_u8);
        file.extend(sbe([5, 8, 3], &fixed, &[]));
        file.extend(bytes!(9_u16, self.brokers));
        for broker in 0..self.brokers {
            file.extend(bytes!(3_u8, NOW, 1_u32, b'0' + broker));
        }
        // No members of an earlier configuration.
        file.extend(bytes!(9_u16, 0_u8));
        file
    }

    /// A segment with a leader's initial entry, and an entry for each record.
    fn segment(&self) -> Vec<u8> {
        let version = if self.minor >= 3 { 2 } else { 1 };
        let mut descriptor = bytes!(1_i64, self.first_index, 128_u32 << 20);
        descriptor.resize(if self.minor >= 3 { 32 } else { 20 }, 0);
        let descriptor = sbe([3, 7, version], &descriptor, &[]);
        let head = sbe([4, 7, version], &bytes!(checksum(&descriptor)), &[]);
        let mut file = [vec![2], head, descriptor].concat();
        let initial = (-1, sbe([1, 8, 3], &bytes!(1_i64, 2_u8), &[]));
        let entries = self.log.iter().map(|it| {
            let positions = bytes!(it.position, it.position);
            let batch = sbe([2, 8, 3], &positions, &[&self.logged(it)]);
            let entry = [sbe([1, 8, 3], &bytes!(1_i64, 0_u8), &[]), batch];
            (it.position, entry.concat())
        });
        let entries = [initial].into_iter().chain(entries);
        for (index, (position, entry)) in (self.first_index..).zip(entries) {
            let frame = sbe([2, 7, version], &bytes!(index, position), &[&entry]);
            let head = bytes!(checksum(&frame), frame.len() as u32);
            file.extend([vec![1], sbe([1, 7, version], &head, &[]), frame].concat());
        }
        // A segment is allocated in advance.
        file.extend([0; 64]);
        file
    }

    fn logged(&self, record: &Logged) -> Vec<u8> {
        let request = bytes!(
            u8::from(record.is_command),
            i32::MIN,
            -1_i64,
            4_u16,
            5_u8,
            0_u8
        );
        let (broker, no_rejection) = (bytes!(8_u32, self.minor, 0_u32), vec![0xff]);
        let metadata = if self.minor >= 3 {
            let fixed = [request, broker, bytes!(1_u16), no_rejection];
            sbe([200, 0, 4], &fixed.concat(), &[&[], &[]])
        } else {
            sbe(
                [200, 0, 3],
                &[request, no_rejection, broker].concat(),
                &[&[]],
            )
        };
        let flags = u16::from(record.is_processed);
        let mut frame = bytes!(12 + 40 + metadata.len() as u32 + 1, 0_u64, 1_u16, flags);
        frame.extend(bytes!(record.position, record.source, -1_i64, NOW));
        frame.extend([bytes!(metadata.len() as u32), metadata, vec![0x80]].concat());
        frame.resize(frame.len().next_multiple_of(8), 0);
        frame
    }
}
