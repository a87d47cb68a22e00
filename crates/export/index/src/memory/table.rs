//! The rows of one entity in memory.

use std::sync::Arc;

use super::NULL;
use super::keys::Keys;

/// Rows of a piece.
const PIECE: usize = 256;

/// Rows, one behind the other, as they were at one moment. Each has a cell for every column; the
/// first one is its key, which is [`NULL`] in deleted rows.
#[derive(Debug, Clone)]
pub struct View {
    width: usize,
    pieces: Vec<Arc<Vec<i64>>>,
    /// For each piece, a position after which none of its rows has changed.
    touched: Vec<i64>,
    /// For each piece, the least and the greatest key that it has ever had.
    keys: Vec<(i64, i64)>,
    length: usize,
}

impl View {
    /// The rows that have changed after a position, and their neighbors.
    pub fn rows_touched_after(&self, position: i64) -> impl Iterator<Item = &[i64]> {
        let pieces = self.pieces.iter().zip(&self.touched);
        let pieces = pieces.filter(move |(_, touched)| **touched > position);
        let rows = pieces.flat_map(|(piece, _)| piece.chunks(self.width));
        rows.filter(|cells| cells[0] != NULL)
    }

    /// The rows of the pieces whose range of keys passes a test. Keys mostly grow, so few do.
    pub fn rows_near(&self, passes: impl Fn(i64, i64) -> bool) -> impl Iterator<Item = &[i64]> {
        let pieces = self.pieces.iter().zip(&self.keys);
        let pieces = pieces.filter(move |(_, (least, greatest))| passes(*least, *greatest));
        let rows = pieces.flat_map(|(piece, _)| piece.chunks(self.width));
        rows.filter(|cells| cells[0] != NULL)
    }

    /// The cells of all rows that are not deleted.
    pub fn rows(&self) -> impl Iterator<Item = &[i64]> {
        let rows = self
            .pieces
            .iter()
            .flat_map(|piece| piece.chunks(self.width));
        rows.take(self.length).filter(|cells| cells[0] != NULL)
    }
}

/// The rows, with a map of their keys.
#[derive(Debug)]
pub struct Table {
    view: View,
    places: Keys,
    /// Places of deleted rows, which new rows take: most wait states last for milliseconds.
    free: Vec<u32>,
    /// No row has changed after this position.
    pub position: i64,
}

impl Table {
    /// A table with this many columns.
    pub fn new(width: usize) -> Table {
        Table {
            view: View {
                width,
                pieces: Vec::new(),
                touched: Vec::new(),
                keys: Vec::new(),
                length: 0,
            },
            places: Keys::default(),
            free: Vec::new(),
            position: i64::MAX,
        }
    }

    /// The rows as they are now.
    pub const fn view(&self) -> &View {
        &self.view
    }

    /// Number of rows that are not deleted.
    pub fn len(&self) -> usize {
        self.places.len()
    }

    /// The greatest key of these rows.
    pub fn highest(&self) -> Option<i64> {
        self.places.highest()
    }

    /// Bytes of memory in use, roughly.
    pub fn bytes(&self) -> usize {
        let cells = self.view.pieces.len() * PIECE * self.view.width;
        cells * size_of::<i64>() + self.places.bytes()
    }

    /// Adds a row without values, and returns its cells.
    pub fn insert(&mut self, key: i64) -> &mut [i64] {
        let place = self.free.pop().unwrap_or_else(|| self.append());
        self.places.insert(key, place);
        let (least, greatest) = &mut self.view.keys[place as usize / PIECE];
        (*least, *greatest) = (key.min(*least), key.max(*greatest));
        let cells = self.at(place);
        cells[0] = key;
        cells
    }

    fn append(&mut self) -> u32 {
        let place = self.view.length;
        if place == self.view.pieces.len() * PIECE {
            let cells = vec![NULL; PIECE * self.view.width];
            self.view.pieces.push(Arc::new(cells));
            self.view.touched.push(NULL);
            self.view.keys.push((i64::MAX, i64::MIN));
        }
        self.view.length += 1;
        place as u32
    }

    fn cells(&mut self, place: usize) -> &mut [i64] {
        let width = self.view.width;
        self.view.touched[place / PIECE] = self.position;
        let piece = Arc::make_mut(&mut self.view.pieces[place / PIECE]);
        let start = place % PIECE * width;
        &mut piece[start..start + width]
    }

    /// The place of the row with this key.
    pub fn find(&self, key: i64) -> Option<u32> {
        self.places.get(key)
    }

    /// The cells of the row at this place.
    pub fn at(&mut self, place: u32) -> &mut [i64] {
        self.cells(place as usize)
    }

    /// Deletes a row; `false` if there is none with this key.
    pub fn delete(&mut self, key: i64) -> bool {
        let Some(place) = self.places.remove(key) else {
            return false;
        };
        self.at(place).fill(NULL);
        self.free.push(place);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_sought_in_few_pieces_also_after_it_has_taken_an_old_place() {
        let mut table = Table::new(2);
        (0..10_000).for_each(|key| _ = table.insert(key));
        table.delete(3);
        table.insert(10_000);
        for (key, most) in [(0, PIECE), (5_000, 2 * PIECE), (10_000, PIECE)] {
            let rows = table
                .view()
                .rows_near(|from, to| (from..=to).contains(&key));
            let keys = Vec::from_iter(rows.map(|cells| cells[0]));
            assert!(keys.contains(&key) && keys.len() <= most, "{key}");
        }
    }
}
