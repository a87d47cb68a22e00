//! Results with several figures in a row, each the median and range of repeated runs.

use serde_json::{Map, Value, json};

use crate::report::shown;

/// The figures of one run, by the heading of their column.
pub type Figures = Vec<(&'static str, f64)>;

/// Rows in the order of their first run. All have the same columns.
#[derive(Debug, Default)]
pub struct Table {
    rows: Vec<(String, Vec<Figures>)>,
}

/// Median and range of a figure.
#[derive(Debug, Clone, Copy)]
pub struct Spread {
    /// The lowest value.
    pub min: f64,
    /// The middle value, or the mean of the middle two.
    pub median: f64,
    /// The highest value.
    pub max: f64,
}

impl Table {
    /// Adds a run to a row and prints it, since the next one may take minutes.
    pub fn add(&mut self, row: &str, figures: Figures) {
        let cells = figures
            .iter()
            .map(|(column, value)| format!("{column} {}", shown(*value)));
        eprintln!("  {row}: {}", Vec::from_iter(cells).join("; "));
        match self.rows.iter_mut().find(|(name, _)| name == row) {
            Some((_, runs)) => runs.push(figures),
            None => self.rows.push((row.to_owned(), vec![figures])),
        }
    }

    /// The figure in a cell, which must exist.
    pub fn spread(&self, row: &str, column: &str) -> Spread {
        let rows = self.rows.iter().filter(|(name, _)| name == row);
        let figures = rows.flat_map(|(_, runs)| runs).flatten();
        let figures = figures.filter(|(name, _)| *name == column);
        let mut values: Vec<f64> = figures.map(|(_, value)| *value).collect();
        values.sort_by(f64::total_cmp);
        let last = values.len() - 1;
        Spread {
            min: values[0],
            median: values[last / 2].midpoint(values[last.div_ceil(2)]),
            max: values[last],
        }
    }

    fn columns(&self) -> Vec<&'static str> {
        let first = self.rows.iter().take(1).flat_map(|(_, runs)| &runs[0]);
        first.map(|(column, _)| *column).collect()
    }

    /// The results as a Markdown table.
    pub fn markdown(&self) -> String {
        let columns = self.columns();
        let rule = "---|".repeat(columns.len() + 1);
        let mut text = format!("| | {} |\n|{rule}\n", columns.join(" | "));
        for (row, _) in &self.rows {
            let cells = columns.iter().map(|column| {
                let Spread { min, median, max } = self.spread(row, column);
                let [min, median, max] = [min, median, max].map(shown);
                match min == max {
                    true => median,
                    false => format!("{median} ({min}–{max})"),
                }
            });
            text += &format!("| {row} | {} |\n", Vec::from_iter(cells).join(" | "));
        }
        text
    }

    /// The results as a JSON object of rows, each an object of columns.
    pub fn json(&self) -> String {
        let rows = self.rows.iter().map(|(row, _)| {
            let cells = self.columns().into_iter().map(|column| {
                let Spread { min, median, max } = self.spread(row, column);
                let cell = json!({ "median": median, "min": min, "max": max });
                (column.to_owned(), cell)
            });
            (row.clone(), Value::Object(cells.collect()))
        });
        format!("{}\n", Value::Object(Map::from_iter(rows)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn alternating_runs_give_each_row_its_median_and_range() {
        let mut table = Table::default();
        for (row, rate) in [("a", 900), ("b", 100), ("a", 200), ("b", 400), ("a", 300)] {
            table.add(row, vec![("rate", f64::from(rate)), ("commits", 2.0)]);
        }
        let expected = "| | rate | commits |\n|---|---|---|\n\
            | a | 300 (200–900) | 2.00 |\n\
            | b | 250 (100–400) | 2.00 |\n";
        assert_eq!(table.markdown(), expected);
        let first = r#"{"a":{"rate":{"median":300.0,"min":200.0,"max":900.0},"#;
        assert!(table.json().starts_with(first));
    }
}
