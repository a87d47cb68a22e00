//! A strict parser for Prometheus' text format (0.0.4).

use std::collections::{BTreeMap, BTreeSet};

/// The families of a text with their types. Panics if the text violates the format.
pub fn read(text: &str) -> BTreeMap<String, String> {
    assert!(text.ends_with('\n'), "the last line has an end as well");
    let mut reader = Reader::default();
    for line in text.lines() {
        match line.strip_prefix("# ") {
            Some(comment) => reader.comment(comment),
            None if line.starts_with('#') || line.is_empty() => {}
            None => reader.sample(line),
        }
    }
    reader.end_family();
    reader.types
}

#[derive(Default)]
struct Reader {
    types: BTreeMap<String, String>,
    helped: BTreeSet<String>,
    /// The family of the current samples, which must not be interrupted.
    family: String,
    seen: BTreeSet<String>,
    /// The buckets of each histogram by its other labels: upper bounds and counts, in order.
    buckets: BTreeMap<String, Vec<(f64, f64)>>,
    counts: BTreeMap<String, f64>,
    sums: BTreeSet<String>,
}

impl Reader {
    fn comment(&mut self, comment: &str) {
        let Some((kind @ ("HELP" | "TYPE"), rest)) = comment.split_once(' ') else {
            return;
        };
        let (name, said) = rest.split_once(' ').unwrap_or((rest, ""));
        assert!(is_name(name), "{comment}");
        if name != self.family {
            self.end_family();
            self.family = name.to_owned();
        }
        let is_new = match kind {
            "HELP" => self.helped.insert(name.to_owned()),
            _ => {
                let known = ["counter", "gauge", "histogram", "summary", "untyped"];
                assert!(known.contains(&said), "{comment}");
                let before = self.types.insert(name.to_owned(), said.to_owned());
                before.is_none()
            }
        };
        assert!(is_new, "twice: {comment}");
        assert!(
            !self
                .seen
                .iter()
                .any(|sample| sample.starts_with(&format!("{name}{{"))),
            "after its samples: {comment}"
        );
    }

    fn sample(&mut self, line: &str) {
        let (name, labels, value) = parts(line);
        assert!(self.seen.insert(format!("{name}{{{labels:?}")), "{line}");
        let kind = self.types.get(&self.family);
        let kind = kind.unwrap_or_else(|| panic!("no type before {line}"));
        let family = &self.family;
        if kind == "histogram" {
            return self.part_of_histogram(line, &name, labels, value);
        }
        assert_eq!(&name, family, "not of the family that it stands below");
        if kind == "counter" {
            assert!(name.ends_with("_total") && value >= 0.0, "{line}");
        }
    }

    fn part_of_histogram(
        &mut self,
        line: &str,
        name: &str,
        mut labels: BTreeMap<String, String>,
        value: f64,
    ) {
        let part = name.strip_prefix(&self.family);
        let bound = labels.remove("le");
        let of = format!("{labels:?}");
        match (part, bound) {
            (Some("_bucket"), Some(bound)) => {
                let bound = if bound == "+Inf" {
                    f64::INFINITY
                } else {
                    bound.parse().unwrap()
                };
                self.buckets.entry(of).or_default().push((bound, value));
            }
            (Some("_sum"), None) => assert!(self.sums.insert(of), "{line}"),
            (Some("_count"), None) => assert_eq!(self.counts.insert(of, value), None, "{line}"),
            _ => panic!("no part of the histogram {}: {line}", self.family),
        }
    }

    /// Each bucket counts all values up to its bound, and the last one all values.
    fn end_family(&mut self) {
        let counts = std::mem::take(&mut self.counts);
        let sums = std::mem::take(&mut self.sums);
        let buckets = std::mem::take(&mut self.buckets);
        assert!(
            counts.keys().eq(buckets.keys()) && counts.keys().eq(&sums),
            "{}",
            self.family
        );
        for (of, buckets) in buckets {
            let is_rising = |pair: &[(f64, f64)]| pair[0].0 < pair[1].0 && pair[0].1 <= pair[1].1;
            assert!(buckets.windows(2).all(is_rising), "{} {of}", self.family);
            assert_eq!(
                buckets.last(),
                Some(&(f64::INFINITY, counts[&of])),
                "{} {of}",
                self.family
            );
        }
    }
}

/// Parses the name, the labels and the value of a sample.
fn parts(line: &str) -> (String, BTreeMap<String, String>, f64) {
    let end = line.find(['{', ' ']).unwrap();
    let (name, mut rest) = line.split_at(end);
    assert!(is_name(name), "{line}");
    let mut labels = BTreeMap::new();
    if let Some(inner) = rest.strip_prefix('{') {
        rest = inner;
        while !rest.starts_with('}') {
            let (label, behind) = rest.split_once("=\"").unwrap();
            assert!(is_name(label) && !label.contains(':'), "{line}");
            let (value, behind) = quoted(behind);
            assert_eq!(labels.insert(label.to_owned(), value), None, "{line}");
            rest = behind.strip_prefix(',').unwrap_or(behind);
            assert!(behind.starts_with([',', '}']), "{line}");
        }
        rest = &rest[1..];
    }
    let value = rest.strip_prefix(' ').unwrap();
    (name.to_owned(), labels, value.parse().unwrap())
}

/// Parses a label's value up to the closing quote; returns it and the rest of the text.
fn quoted(text: &str) -> (String, &str) {
    let mut value = String::new();
    let mut letters = text.char_indices();
    while let Some((at, letter)) = letters.next() {
        match letter {
            '"' => return (value, &text[at + 1..]),
            '\\' => match letters.next().unwrap().1 {
                'n' => value.push('\n'),
                escaped @ ('"' | '\\') => value.push(escaped),
                other => panic!("\\{other} in {text}"),
            },
            letter => value.push(letter),
        }
    }
    panic!("no end of {text}")
}

fn is_name(text: &str) -> bool {
    let is_letter = |c: char| c.is_ascii_alphabetic() || c == '_' || c == ':';
    text.starts_with(is_letter) && text.chars().all(|c| is_letter(c) || c.is_ascii_digit())
}
