//! What an upgrade does to a state: some tables move and get a tenant in their keys, but each value
//! stays as the earlier version has written it.

use super::{Part, Zeebe};

/// The minor version that moves a table, its numbers before and after, and the offset of the tenant
/// in the new key's fields; `usize::MAX` for their end.
#[rustfmt::skip]
const MOVES: &[(u32, i64, i64, usize)] = &[
    (3, 2, 57, 0), (3, 3, 58, 0), (3, 4, 59, 0), (3, 5, 60, 0), (3, 19, 76, usize::MAX),
    (3, 21, 71, 0), (3, 29, 74, 0), (3, 30, 72, 0), (3, 31, 73, 8), (3, 32, 75, 8), (3, 43, 61, 0),
    (3, 44, 62, 0), (3, 45, 63, 0), (3, 46, 64, 0), (3, 47, 65, 0), (4, 50, 77, 0), (4, 51, 78, 8),
];

impl Zeebe {
    /// Upgrades to Zeebe 8.`minor`. The rows that 8.1.15 to 8.1.22 have put into tables 48 to 50
    /// stay there in 8.2 and 8.3, as they do in the early patches of those.
    pub fn upgrade(&mut self, minor: u32) {
        if self.minor == 1 && minor >= 4 {
            self.correct_tables();
        }
        for &(since, from, to, offset) in MOVES {
            if (self.minor + 1..=minor).contains(&since) {
                self.move_table(from, to, |fields| {
                    let mut tenant = Vec::new();
                    "<default>".append(&mut tenant);
                    let (before, after) = fields.split_at(offset.min(fields.len()));
                    [before, &tenant, after].concat()
                });
            }
        }
        self.minor = minor;
        if minor >= 5 {
            self.set_version(&format!("8.{minor}.0"));
        }
        if minor >= 6 {
            self.route(self.states.len() as u32, self.message_partitions);
        }
    }

    /// Gives the last three tables of 8.1 the numbers of later versions, as 8.1.23 does.
    pub fn correct_tables(&mut self) {
        for table in 48..=50 {
            self.move_table(table, table + 6, <[u8]>::to_vec);
        }
    }

    fn move_table(&mut self, from: i64, to: i64, fields: impl Fn(&[u8]) -> Vec<u8>) {
        for rows in &mut self.states {
            let moved = std::mem::take(rows).into_iter().map(|(key, value)| {
                match key.strip_prefix(&from.to_be_bytes()) {
                    Some(rest) => ([&to.to_be_bytes()[..], &fields(rest)].concat(), value),
                    None => (key, value),
                }
            });
            *rows = moved.collect();
        }
    }
}
