//! What background work has written to a file, and a sync would have to bring to the disk.

use crate::turns::TURNS;

/// Bytes that a disk writes in a few milliseconds.
const PART_BYTES: usize = 512 << 10;

/// Counts what was written to a file since it was last synced.
///
/// A sync of much data keeps the disk busy for a long time, and the sync of the log waits behind it,
/// and with it every command. So while there are commands, files are synced in parts.
#[derive(Debug, Default)]
pub struct Unsynced(usize);

impl Unsynced {
    /// Notes that so many bytes were written. Returns whether the file should be synced now.
    pub fn add(&mut self, bytes: usize) -> bool {
        self.add_while(bytes, TURNS.is_limited())
    }

    fn add_while(&mut self, bytes: usize, has_commands: bool) -> bool {
        self.0 += bytes;
        let is_due = has_commands && self.0 >= PART_BYTES;
        if is_due {
            self.0 = 0;
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_synced_in_parts_while_there_are_commands() {
        let mut unsynced = Unsynced::default();
        assert!(!unsynced.add_while(PART_BYTES - 1, true));
        assert!(unsynced.add_while(1, true));
        assert!(!unsynced.add_while(PART_BYTES * 9, false));
        assert!(unsynced.add_while(0, true));
        assert!(!unsynced.add_while(0, true));
    }
}
