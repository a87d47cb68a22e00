//! Checks docs/reference/limits.md: a row that names a constant must have its value.

use crate::repository::{Crate, Document};

pub const PATH: &str = "docs/reference/limits.md";

/// Finds violations.
pub fn problems(document: &Document, crates: &[Crate]) -> Vec<String> {
    let rows = document.text.lines().filter_map(row);
    let wrong = rows.filter_map(|(said, constant)| {
        let found = value(constant, crates).unwrap_or_else(|| "not found".to_owned());
        let is_right = said == found || said.starts_with(&format!("{found} "));
        (!is_right).then(|| format!("{PATH}: {constant} is {found}, not {said}"))
    });
    wrong.collect()
}

/// The value in a row, and the constant that the row names last.
fn row(line: &str) -> Option<(&str, &str)> {
    let mut cells = line.strip_suffix("` |")?.split(" | ");
    let said = cells.nth(1)?;
    let constant = cells.next()?.strip_prefix('`')?;
    constant.contains("::").then_some((said, constant))
}

/// The value of `crate::NAME` in the page's format.
fn value(constant: &str, crates: &[Crate]) -> Option<String> {
    let (owner, name) = constant.split_once("::")?;
    let owner = crates.iter().find(|one| one.name == owner)?;
    let declaration = format!("const {name}: ");
    let sources = owner.sources.iter().filter(|source| source.is_product());
    let mut found = sources.filter_map(|source| source.text.split_once(&declaration));
    let (_, rest) = found.next()?;
    let (_, rest) = rest.split_once('=')?;
    let (expression, _) = rest.split_once(';')?;
    Some(
        match expression.trim().strip_prefix("Duration::from_secs") {
            Some(seconds) => shown_time(Reader::value(seconds)?),
            None if name.contains("BYTES") => shown_bytes(Reader::value(expression)?),
            None => with_commas(Reader::value(expression)?),
        },
    )
}

fn shown_time(seconds: u64) -> String {
    match seconds {
        seconds if seconds % 3_600 == 0 => format!("{} h", seconds / 3_600),
        seconds => format!("{seconds} s"),
    }
}

fn shown_bytes(bytes: u64) -> String {
    match bytes {
        bytes if bytes % (1 << 20) == 0 => format!("{} MiB", with_commas(bytes >> 20)),
        ..1024 => format!("{bytes} bytes"),
        bytes => format!("{} KiB", with_commas(bytes >> 10)),
    }
}

fn with_commas(number: u64) -> String {
    let digits = number.to_string();
    let groups = digits.as_bytes().rchunks(3).rev();
    let groups: Vec<_> = groups.map(String::from_utf8_lossy).collect();
    groups.join(",")
}

/// Evaluates the arithmetic of constants by recursive descent.
struct Reader<'a>(&'a str);

impl Reader<'_> {
    fn value(expression: &str) -> Option<u64> {
        let mut reader = Reader(expression);
        let value = reader.shift()?;
        reader.0.trim().is_empty().then_some(value)
    }

    fn takes(&mut self, sign: &str) -> bool {
        let rest = self.0.trim_start().strip_prefix(sign);
        self.0 = rest.unwrap_or(self.0);
        rest.is_some()
    }

    fn shift(&mut self) -> Option<u64> {
        let mut value = self.sum()?;
        while self.takes("<<") {
            value <<= self.sum()?;
        }
        Some(value)
    }

    fn sum(&mut self) -> Option<u64> {
        let mut value = self.product()?;
        loop {
            value = if self.takes("+") {
                value + self.product()?
            } else if self.takes("-") {
                value.checked_sub(self.product()?)?
            } else {
                return Some(value);
            };
        }
    }

    fn product(&mut self) -> Option<u64> {
        let mut value = self.number()?;
        while self.takes("*") {
            value *= self.number()?;
        }
        Some(value)
    }

    fn number(&mut self) -> Option<u64> {
        if self.takes("(") {
            let value = self.shift()?;
            return self.takes(")").then_some(value);
        }
        let text = self.0.trim_start();
        let end = text.find(|letter: char| !letter.is_ascii_digit() && letter != '_');
        let (digits, rest) = text.split_at(end.unwrap_or(text.len()));
        self.0 = rest;
        digits.replace('_', "").parse().ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::repository::Source;

    #[test]
    fn row_with_a_wrong_value_is_found() {
        let text = "pub const A_BYTES_MAX: usize = (4 << 20) - (8 << 10);\n\
                    const B: Duration = Duration::from_secs(6 * 60 * 60);\nconst C: u32 = 64 + 1_000;\n";
        let source = Source {
            path: "crates/replication/log/src/limits.rs".into(),
            text: text.to_owned(),
        };
        let log = Crate {
            folder: String::new(),
            name: "log".to_owned(),
            dependencies: Vec::new(),
            sources: vec![source],
        };
        let page = "| what | at most | constant |\n|---|---|---|\n| a | 4,088 KiB | `log::A_BYTES_MAX` |\n\
                    | b | 6 h | `log::B` |\n| c | 1,064 in all | `log::C` |\n| c | 64 | `log::C` |\n| d | 1 | `log::D` |\n";
        let document = Document {
            path: PATH.into(),
            text: page.to_owned(),
        };
        assert_eq!(
            problems(&document, &[log]),
            [
                "docs/reference/limits.md: log::C is 1,064, not 64",
                "docs/reference/limits.md: log::D is not found, not 1"
            ]
        );
    }
}
