//! Parses YAML into trees whose scalars keep their text: only a setting knows whether `0100` or
//! `no` is a number, a boolean or a password.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};
use serde_saphyr::granit_parser::{Event, Marker, Parser, ScalarStyle, StrInput, Tag};

use crate::limits::{CONFIG_BYTES_MAX, CONFIG_DEPTH_MAX};

const SYNTAX: &str = "check the indentation and brackets, and quote values with special characters";
const TOO_LARGE: &str = "the document is too large: use fewer aliases and less nesting";

/// The parser's own message is not used: it quotes the file, which may contain passwords.
#[derive(Debug, thiserror::Error)]
#[error("at line {}, column {}, {advice}", .at.line(), .at.col() + 1)]
pub(crate) struct YamlError {
    at: Marker,
    advice: &'static str,
}

/// The documents of a text. Each scalar is a string or null.
pub(crate) fn parse(text: &str) -> Result<Vec<Value>, YamlError> {
    let mut reader = Reader {
        parser: Parser::new_from_str(text),
        at: Marker::default(),
        anchors: BTreeMap::new(),
        bytes: 0,
    };
    let mut documents = Vec::new();
    while let Some(root) = reader.node(0)? {
        documents.push(root);
    }
    Ok(documents)
}

/// The elements of a list in flow style, with or without its brackets.
pub(crate) fn elements(text: &str) -> Result<Vec<Value>, YamlError> {
    let documents = match text.trim_start().starts_with('[') {
        true => parse(text)?,
        false => parse(&format!("[{text}]"))?,
    };
    let lists = documents.iter().filter_map(Value::as_array);
    Ok(lists.flatten().cloned().collect())
}

struct Reader<'a> {
    parser: Parser<'a, StrInput<'a>>,
    at: Marker,
    anchors: BTreeMap<usize, Value>,
    /// Memory of the copies made for anchors and aliases.
    bytes: usize,
}

impl Reader<'_> {
    fn error(&self, advice: &'static str) -> YamlError {
        YamlError {
            at: self.at,
            advice,
        }
    }

    /// The next node; `None` at the end of a collection or of the text.
    fn node(&mut self, depth: usize) -> Result<Option<Value>, YamlError> {
        if depth > CONFIG_DEPTH_MAX {
            return Err(self.error(TOO_LARGE));
        }
        while let Some(next) = self.parser.next() {
            let (event, span) = next.map_err(|error| YamlError {
                at: *error.marker(),
                advice: SYNTAX,
            })?;
            self.at = span.start;
            let anchor = event.anchor_id();
            let value = match event {
                Event::Scalar {
                    value, style, tag, ..
                } => scalar(&value, style, tag.as_deref()),
                Event::SequenceStart { .. } => {
                    let items = std::iter::from_fn(|| self.node(depth + 1).transpose());
                    Some(items.collect::<Result<_, _>>()?)
                }
                Event::MappingStart { .. } => Some(self.mapping(depth + 1)?),
                Event::Alias { anchor_id: id, .. } => {
                    let copy = self.anchors.get(&id).cloned();
                    copy.iter().try_for_each(|copy| self.charge(copy, depth))?;
                    copy
                }
                Event::UnresolvedAlias { .. } => None,
                Event::SequenceEnd { .. } | Event::MappingEnd { .. } | Event::StreamEnd { .. } => {
                    break;
                }
                _ => continue,
            };
            let value = value.ok_or_else(|| self.error(SYNTAX))?;
            if let Some(anchor) = anchor {
                self.charge(&value, depth)?;
                self.anchors.insert(anchor, value.clone());
            }
            return Ok(Some(value));
        }
        Ok(None)
    }

    fn mapping(&mut self, depth: usize) -> Result<Value, YamlError> {
        let (mut map, mut own) = (Map::new(), BTreeSet::new());
        while let Some(key) = self.node(depth)? {
            let key = match key {
                Value::String(key) => key,
                Value::Null => "null".to_owned(),
                _ => return Err(self.error(SYNTAX)),
            };
            let is_merge = key == "<<";
            if !is_merge && !own.insert(key.clone()) {
                return Err(self.error("remove the duplicate key"));
            }
            let value = self.node(depth)?.unwrap_or_default();
            if !is_merge {
                map.insert(key, value);
                continue;
            }
            let merged = value
                .as_array()
                .map_or(std::slice::from_ref(&value), Vec::as_slice);
            for other in merged.iter().filter(|other| !other.is_null()) {
                for (key, value) in other.as_object().ok_or_else(|| self.error(SYNTAX))? {
                    map.entry(key).or_insert_with(|| value.clone());
                }
            }
        }
        Ok(Value::Object(map))
    }

    /// Accounts for a copy, since aliases can grow a document exponentially.
    fn charge(&mut self, value: &Value, depth: usize) -> Result<(), YamlError> {
        self.bytes += size_of::<Value>() + value.as_str().map_or(0, str::len);
        if self.bytes > CONFIG_BYTES_MAX || depth > CONFIG_DEPTH_MAX {
            return Err(self.error(TOO_LARGE));
        }
        match value {
            Value::Array(items) => items
                .iter()
                .try_for_each(|item| self.charge(item, depth + 1)),
            Value::Object(map) => map.iter().try_for_each(|(key, item)| {
                self.bytes += key.len();
                self.charge(item, depth + 1)
            }),
            _ => Ok(()),
        }
    }
}

fn scalar(text: &str, style: ScalarStyle, tag: Option<&Tag>) -> Option<Value> {
    let is_null = matches!(style, ScalarStyle::Plain { .. })
        && matches!(text, "" | "~" | "null" | "Null" | "NULL");
    match tag.map(Tag::original).as_deref() {
        Some("!!binary") => {
            let quoted = format!("!!binary {}", Value::from(text));
            serde_saphyr::from_str(&quoted).ok().map(Value::String)
        }
        Some("!!str") => Some(text.into()),
        tag if is_null || tag == Some("!!null") => Some(Value::Null),
        _ => Some(text.into()),
    }
}
