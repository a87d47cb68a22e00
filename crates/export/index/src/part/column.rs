//! Writes a column: its values as they come, and before them its dictionary.

use skep_query::{Class, Field, Kind};

use super::TextBlock;
use super::grams::Grams;
use super::layout::{BLOCK_ROWS, ColumnLayout, Hint, START_BYTES};
use super::numbers::Summary;
use super::places::Places;
use super::writer::PartWriter;
use crate::IndexError;

/// Bytes of a block of texts, of which few are read for a row.
const TEXT_BYTES: usize = if cfg!(test) { 64 } else { 16 << 10 };

/// The same for long texts in a segment, which compress poorly one by one.
const LONG_TEXT_BYTES: usize = 8 * TEXT_BYTES;

/// Texts of a column from which on it is worth while to know where each is.
const MANY_TEXTS: i64 = if cfg!(test) { 20 } else { 1_000 };

/// The same in a merged part. A text can be in many blocks, but most are in few.
const SOME_TEXTS: i64 = if cfg!(test) { 8 } else { 32 };

/// A column that is being written.
#[derive(Debug)]
pub struct ColumnWriter {
    layout: ColumnLayout,
    values: Vec<i64>,
    texts: TextBlock,
    /// Number of texts so far.
    count: i64,
    /// Of keys and texts that are searched for.
    places: Option<Places>,
    /// Of texts that are searched for by patterns.
    grams: Option<Grams>,
}

impl ColumnWriter {
    /// Begins the column of a field.
    pub fn new(field: &Field) -> ColumnWriter {
        let names: &[&str] = match field.kind {
            Kind::Choice(names) => names,
            _ => &[],
        };
        let is_key = matches!(field.kind, Kind::Key | Kind::Text);
        ColumnWriter {
            layout: ColumnLayout {
                name: field.name.to_owned(),
                is_text: !field.kind.is_number(),
                names: names.iter().map(|name| (*name).to_owned()).collect(),
                ..ColumnLayout::default()
            },
            values: Vec::with_capacity(BLOCK_ROWS),
            texts: TextBlock::default(),
            count: 0,
            places: (is_key && field.filter.is_some()).then(Places::default),
            grams: matches!(field.filter, Some(Class::Text | Class::Json)).then(Grams::default),
        }
    }

    /// Adds a text, which comes behind all before, and returns its number.
    pub fn text(&mut self, part: &mut PartWriter, text: &str) -> Result<i64, IndexError> {
        let is_long = part.is_segment() && text.len() >= TEXT_BYTES / 16;
        let limit = if is_long { LONG_TEXT_BYTES } else { TEXT_BYTES };
        if self.texts.len() > 0 && self.texts.bytes() + text.len() > limit {
            self.end_texts(part)?;
        }
        if let Some(grams) = self.grams.as_mut().filter(|_| part.is_merged()) {
            let last = self.texts.last().unwrap_or_default();
            let same = last.bytes().zip(text.bytes()).take_while(|(a, b)| a == b);
            grams.add(text, same.count(), part.is_segment());
        }
        self.texts.push(text);
        self.count += 1;
        Ok(self.count - 1)
    }

    fn end_texts(&mut self, part: &mut PartWriter) -> Result<(), IndexError> {
        if self.texts.len() == 0 {
            return Ok(());
        }
        let mut bytes = Vec::with_capacity(self.texts.bytes() + 4);
        self.texts.put(&mut bytes);
        let summary = Summary {
            min: self.count - self.texts.len() as i64,
            max: self.count - 1,
            has_null: false,
        };
        self.layout.texts.push(part.block(&bytes, 0, summary)?);
        let first = self.texts.get(0);
        self.layout.hints.push(Hint {
            start: first[..first.floor_char_boundary(START_BYTES)].to_owned(),
            longest: self.texts.longest() as u32,
        });
        self.texts.clear();
        if let Some(grams) = self.grams.as_mut().filter(|_| part.is_merged()) {
            grams.end_block(part, &mut self.layout)?;
        }
        Ok(())
    }

    /// Adds rows that all have this value.
    pub fn repeat(
        &mut self,
        part: &mut PartWriter,
        value: i64,
        mut rows: usize,
    ) -> Result<(), IndexError> {
        while rows > 0 {
            let now = rows.min(BLOCK_ROWS - self.values.len());
            rows -= now;
            let ends_block = self.values.len() + now == BLOCK_ROWS;
            // A block of equal values is stored like one of them.
            let copies = if now == BLOCK_ROWS { 1 } else { now };
            self.values.extend(std::iter::repeat_n(value, copies));
            if ends_block {
                self.end_values(part)?;
            }
        }
        Ok(())
    }

    /// Adds the values of the next rows.
    pub fn extend(&mut self, part: &mut PartWriter, mut values: &[i64]) -> Result<(), IndexError> {
        while !values.is_empty() {
            let room = BLOCK_ROWS - self.values.len();
            let (now, later) = values.split_at(room.min(values.len()));
            self.values.extend_from_slice(now);
            values = later;
            if self.values.len() == BLOCK_ROWS {
                self.end_values(part)?;
            }
        }
        Ok(())
    }

    fn end_values(&mut self, part: &mut PartWriter) -> Result<(), IndexError> {
        // Most blocks have one value in all rows, and only their summary is stored.
        if self.values.starts_with(&self.values[1..]) {
            self.values.truncate(1);
        }
        // Texts of which there are few stand in most blocks.
        let few = if part.is_merged() {
            SOME_TEXTS
        } else {
            MANY_TEXTS
        };
        if let Some(places) = &mut self.places
            && (!self.layout.is_text || self.count > few)
        {
            places.add(self.layout.numbers.len(), &self.values);
        }
        self.layout.numbers.push(part.numbers(&self.values)?);
        self.values.clear();
        Ok(())
    }

    /// Ends the column.
    pub fn finish(mut self, part: &mut PartWriter) -> Result<ColumnLayout, IndexError> {
        self.end_texts(part)?;
        if !self.values.is_empty() {
            self.end_values(part)?;
        }
        if let Some(places) = self.places {
            places.finish(part, &mut self.layout)?;
        }
        if let Some(grams) = self.grams {
            grams.finish(part, &mut self.layout)?;
        }
        Ok(self.layout)
    }
}
