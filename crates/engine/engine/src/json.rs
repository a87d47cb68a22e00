//! Documents as JSON text: parsed at the top level only, and composed without a tree.

use std::fmt;

use rustc_hash::FxHashMap;
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;
use skep_protocol::{Rejection, names};

use crate::limits;

/// Number of entries of a document among which a search for a name costs less than a map.
const SEARCHED_ENTRIES: usize = 16;

/// Room for small entries when an object grows, so that they do not move a large one.
const SPARE_BYTES: usize = 96;

/// The entries of a document, in order: names, and values as JSON text without white space. If a
/// name occurs twice, the later value wins.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub(crate) struct Document {
    /// The entries.
    pub entries: Vec<(String, String)>,
}

impl Document {
    /// Parses a document. Empty text is the empty document.
    pub fn parse(text: &str) -> Result<Document, String> {
        if text.is_empty() || text == "{}" {
            return Ok(Document::default());
        }
        serde_json::from_str(text).map_err(|error| error.to_string())
    }

    /// Parses a document from a client, or returns the rejection.
    pub fn from_client(text: &str) -> Result<Document, Rejection> {
        if text.len() > limits::DOCUMENT_BYTES_MAX {
            return Err(Rejection::invalid_argument(format!(
                "Expected variables of at most {} bytes, but found {}",
                limits::DOCUMENT_BYTES_MAX,
                text.len()
            )));
        }
        let document = Document::parse(text).map_err(|error| {
            Rejection::invalid_argument(format!(
                "Expected variables to be a JSON object, but found something else: {error}"
            ))
        })?;
        for (name, _) in &document.entries {
            names::check("name of a variable", name)
                .map_err(|error| Rejection::invalid_argument(error.to_string()))?;
        }
        Ok(document)
    }

    /// Whether it has no entries.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }
}

impl<'de> Deserialize<'de> for Document {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(DocumentVisitor)
    }
}

struct DocumentVisitor;

impl<'de> Visitor<'de> for DocumentVisitor {
    type Value = Document;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object at the root of the document")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Document, A::Error> {
        let mut entries: Vec<(String, String)> = Vec::new();
        // Only used for lookups, so its order does not matter.
        let mut later_places: FxHashMap<String, usize> = FxHashMap::default();
        while let Some((name, value)) = map.next_entry::<String, &RawValue>()? {
            let value = compact(value.get());
            let mut first = entries.iter().take(SEARCHED_ENTRIES);
            let place = first.position(|(other, _)| *other == name);
            match place.or_else(|| later_places.get(&name).copied()) {
                Some(place) => entries[place].1 = value,
                None => {
                    if entries.len() >= SEARCHED_ENTRIES {
                        later_places.insert(name.clone(), entries.len());
                    }
                    entries.push((name, value));
                }
            }
        }
        Ok(Document { entries })
    }
}

/// Removes white space between the tokens of a JSON value, which has none around it.
fn compact(text: &str) -> String {
    if !text.starts_with(['{', '[']) || !text.bytes().any(|byte| byte.is_ascii_whitespace()) {
        return text.to_owned();
    }
    let mut out = String::with_capacity(text.len());
    let (mut in_string, mut escaped) = (false, false);
    for character in text.chars() {
        if in_string {
            in_string = escaped || character != '"';
            escaped = !escaped && character == '\\';
        } else if character.is_ascii_whitespace() {
            continue;
        } else {
            in_string = character == '"';
        }
        out.push(character);
    }
    out
}

/// Builds a JSON object from names and JSON texts.
#[derive(Debug)]
pub(crate) struct ObjectBuilder {
    text: String,
}

impl ObjectBuilder {
    /// Starts an empty object.
    pub fn new() -> ObjectBuilder {
        ObjectBuilder {
            text: String::new(),
        }
    }

    /// Reserves space, so that large values are copied only once.
    pub fn reserve(&mut self, bytes: usize) {
        if self.text.capacity() - self.text.len() <= bytes {
            self.text.reserve(bytes + SPARE_BYTES);
        }
    }

    /// Adds an entry. The caller must not add a name twice.
    pub fn entry(&mut self, name: &str, json: &str) {
        self.reserve(name.len() + json.len() + r#","":"#.len());
        self.text.push(if self.text.is_empty() { '{' } else { ',' });
        match name
            .bytes()
            .any(|byte| matches!(byte, ..b' ' | b'"' | b'\\'))
        {
            true => self.text.push_str(&string(name)),
            false => self.text.extend(["\"", name, "\""]),
        }
        self.text.push(':');
        self.text.push_str(json);
    }

    /// Returns the object.
    pub fn finish(mut self) -> String {
        if self.text.is_empty() {
            self.text.push('{');
        }
        self.text.push('}');
        self.text
    }
}

/// Encodes a text as a JSON string.
pub(crate) fn string(text: &str) -> String {
    serde_json::to_string(text).expect("a text can always be written as JSON")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Vec<(String, String)> {
        Document::parse(text).unwrap().entries
    }

    #[test]
    fn entries_keep_their_order_and_lose_outer_white_space() {
        let entries = parse(r#" { "b" : [ 1 , "a \" b" ], "a":{ "x" : "\\" , "y": 1 } } "#);
        let expected = [("b", r#"[1,"a \" b"]"#), ("a", r#"{"x":"\\","y":1}"#)];
        assert_eq!(
            entries,
            expected.map(|(name, value)| (name.to_owned(), value.to_owned()))
        );
    }

    #[test]
    fn the_later_of_two_entries_with_one_name_wins() {
        assert_eq!(
            parse(r#"{"a":1,"a":2}"#),
            [("a".to_owned(), "2".to_owned())]
        );
    }

    #[test]
    fn repeated_names_are_found_among_many() {
        let names = (0..2 * SEARCHED_ENTRIES).map(|name| format!("{name}\n"));
        let mut object = ObjectBuilder::new();
        names.clone().for_each(|name| object.entry(&name, "1"));
        names
            .clone()
            .rev()
            .for_each(|name| object.entry(&name, "2"));
        let expected: Vec<_> = names.map(|name| (name, "2".to_owned())).collect();
        assert_eq!(parse(&object.finish()), expected);
    }

    #[test]
    fn only_objects_are_documents() {
        for text in ["[]", "1", "null", "{", "{\"a\":}", "{} {}"] {
            assert!(Document::parse(text).is_err(), "{text}");
        }
        assert!(parse("").is_empty());
    }

    #[test]
    fn depth_costs_no_stack() {
        let deep = format!("{{\"a\":{}{}}}", "[".repeat(200_000), "]".repeat(200_000));
        assert_eq!(parse(&deep)[0].1.len(), 400_000);
    }

    #[test]
    fn names_are_escaped() {
        let mut builder = ObjectBuilder::new();
        builder.entry("a\"b", "1");
        builder.entry("c", "\"d\"");
        assert_eq!(builder.finish(), r#"{"a\"b":1,"c":"d"}"#);
    }
}
