//! Multiplies the ended orders in the index of a stopped broker.
//!
//! Running an order takes about ten times as long as indexing it. A copy has the rows of its
//! original, with keys, dates and variables of its own. The broker merges and seals them.

use std::collections::HashMap;
use std::error::Error;
use std::path::Path;

use serde_json::value::RawValue;
use skep_exporter::PositionFile;
use skep_index::{IndexError, Rows, Settings, Storage};
use skep_query::{Column, Entity, Kind, VariableColumn};

use crate::failure::Failure;
use crate::order;

/// The copies are spread over this time before the originals; retention keeps 30 days.
const PAST_MS: i64 = 28 * 24 * 3_600_000;
/// Above the keys that the broker assigns during a measurement.
const FIRST_KEY: i64 = 1 << 40;

#[derive(Debug)]
enum Cell {
    Absent,
    Fixed(i64),
    Key(i64),
    Instant(i64),
    Text(String),
    /// The correlation key of this order.
    OrderId(u64),
    /// The value of a variable with this name, in this order.
    Value(u64, String),
}

/// The rows of one partition's orders.
#[derive(Debug, Default)]
struct Originals(Vec<(Entity, Vec<Cell>)>);

/// What a copy adds to the values of its originals.
#[derive(Debug, Clone, Copy)]
struct Shift {
    keys: i64,
    millis: i64,
    orders: u64,
}

/// Turns the orders `0..orders` in a data directory into `times` as many.
pub fn multiply(data: &Path, partitions: u32, orders: u64, times: u64) -> Result<(), Failure> {
    std::thread::scope(|scope| {
        let spawn = |id| scope.spawn(move || in_partition(data, id, orders, times));
        for thread in Vec::from_iter((1..=partitions).map(spawn)) {
            let copied = thread.join().unwrap_or_else(|_| Err("it panicked".into()));
            copied.map_err(|error| Failure::Program(format!("copy the history: {error}")))?;
        }
        Ok(())
    })
}

fn in_partition(
    data: &Path,
    id: u32,
    orders: u64,
    times: u64,
) -> Result<(), Box<dyn Error + Send + Sync>> {
    let mut position = PositionFile::open(&data.join(format!("partitions/{id}.indexed")))?;
    let progress = position.progress().ok_or("the index has no position")?;
    let directory = data.join(format!("index/partition-{id}"));
    let mut storage = Storage::new(&directory, Settings::default())?;
    storage.open(position.mark())?;
    let originals = storage.change(Originals::read)?;
    // More than the keys and the log positions of an order.
    let keys = 512 * orders as i64;
    for copy in 1..times {
        let shift = Shift {
            keys: FIRST_KEY + copy as i64 * keys,
            millis: -PAST_MS / times as i64 * (times - copy) as i64,
            orders: copy * orders,
        };
        storage.change(|rows| originals.write(rows, shift))?;
        let mark = storage.flush()?;
        position.store(progress, mark)?;
        storage.acknowledged(mark)?;
        if id == 1 && copy % 20 == 0 {
            eprintln!("  {copy} of {times} copies");
        }
    }
    Ok(())
}

fn order_in(text: &str) -> Option<u64> {
    text.trim_matches('"').strip_prefix("order-")?.parse().ok()
}

impl Originals {
    fn read(rows: &mut Rows) -> Result<Originals, IndexError> {
        let definitions = rows.keys(Entity::ProcessDefinition)?;
        let mut order_of = HashMap::new();
        for key in rows.keys(Entity::Variable)? {
            if let Some(row) = rows.get(Entity::Variable, key)?
                && let Some(order) = row
                    .text(VariableColumn::Value)
                    .as_deref()
                    .and_then(order_in)
            {
                order_of.insert(row.number(VariableColumn::ProcessInstanceKey), order);
            }
        }
        let mut originals = Originals::default();
        for &entity in Entity::ALL {
            let mut keys = rows.keys(entity)?;
            keys.retain(|key| !definitions.contains(key));
            keys.sort_unstable();
            for key in keys {
                let row = rows.get(entity, key)?.expect("the key is that of a row");
                let fields = entity.schema().fields.iter().zip((0..).map(Column));
                let cells = fields.map(|(field, column)| match (row.number(column), field.kind) {
                    (None, _) => Cell::Absent,
                    (Some(key), _) if column == Column::KEY => Cell::Key(key),
                    (Some(key), Kind::Key) if key > 0 && !definitions.contains(&key) => {
                        Cell::Key(key)
                    }
                    (Some(time), Kind::Instant) => Cell::Instant(time),
                    (Some(number), kind) if kind.is_number() => Cell::Fixed(number),
                    _ if entity == Entity::Variable && column == VariableColumn::Value.into() => {
                        let order = order_of[&row.number(VariableColumn::ProcessInstanceKey)];
                        Cell::Value(order, row.text(VariableColumn::Name).unwrap_or_default())
                    }
                    _ => {
                        let text = row.text(column).unwrap_or_default();
                        order_in(&text).map_or(Cell::Text(text), Cell::OrderId)
                    }
                });
                originals.0.push((entity, cells.collect()));
            }
        }
        Ok(originals)
    }

    fn write(&self, rows: &mut Rows, shift: Shift) -> serde_json::Result<()> {
        let mut variables: HashMap<u64, HashMap<String, Box<RawValue>>> = HashMap::new();
        for (entity, cells) in &self.0 {
            let Cell::Key(key) = cells[0] else {
                unreachable!("every row has a key");
            };
            let key = key.wrapping_add(shift.keys);
            let mut row = rows.insert(*entity, key);
            for (cell, column) in cells.iter().zip((0..).map(Column)).skip(1) {
                match cell {
                    Cell::Absent => continue,
                    Cell::Fixed(number) => row.set(column, *number),
                    Cell::Key(key) => row.set(column, key.wrapping_add(shift.keys)),
                    Cell::Instant(time) => row.set(column, time + shift.millis),
                    Cell::Text(text) => row.set_text(column, text),
                    Cell::OrderId(order) => {
                        row.set_text(column, &format!("order-{}", order + shift.orders))
                    }
                    Cell::Value(order, name) => {
                        if !variables.contains_key(order) {
                            let all = order::variables(order + shift.orders, order::BYTES);
                            variables.insert(*order, serde_json::from_str(&all)?);
                        }
                        match variables[order].get(name) {
                            Some(value) => row.set_text(column, value.get()),
                            None => row.set_text(column, &order::result(key)),
                        }
                    }
                };
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_has_keys_dates_and_values_of_its_own() -> Result<(), Box<dyn Error>> {
        let mut rows = Rows::default();
        let variables = [
            ("orderId", "\"order-7\""),
            ("reference3", "\"a\""),
            ("result1", "\"b\""),
        ];
        for (key, (name, value)) in (11..).zip(variables) {
            rows.insert(Entity::Variable, key)
                .set(VariableColumn::ProcessInstanceKey, 10)
                .set(VariableColumn::SetAt, 5_000)
                .set_text(VariableColumn::Name, name)
                .set_text(VariableColumn::Value, value);
        }
        let shift = Shift {
            keys: 100,
            millis: -2_000,
            orders: 20,
        };
        Originals::read(&mut rows)?.write(&mut rows, shift)?;
        let expected = [
            "\"order-27\"".to_owned(),
            format!("\"{}\"", order::reference(27, 3)),
            order::result(113),
        ];
        for (key, value) in (111..).zip(expected) {
            let row = rows.get(Entity::Variable, key)?.ok_or("no copy")?;
            assert_eq!(row.text(VariableColumn::Value), Some(value));
            assert_eq!(row.number(VariableColumn::ProcessInstanceKey), Some(110));
            assert_eq!(row.number(VariableColumn::SetAt), Some(3_000));
        }
        assert_eq!(rows.keys(Entity::Variable)?.len(), 6);
        Ok(())
    }
}
