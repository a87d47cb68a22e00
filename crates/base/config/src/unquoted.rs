//! Finds unquoted secrets whose first word YAML reads as a tag (`!word`) or an anchor (`&word`).

use serde_saphyr::granit_parser::{Event, Parser, ScalarStyle, Tag};

use crate::names::{known, relaxed};

/// An open collection.
enum Level {
    Sequence,
    /// With the key whose value is being read.
    Mapping(Option<String>),
}

/// The line of the first such secret. Standard tags, and anchors that an alias uses, are intended.
pub(crate) fn truncated_secret(yaml: &str) -> Option<usize> {
    let mut levels = Vec::new();
    let mut unused_anchors = Vec::new();
    let mut line = 1;
    for (event, span) in Parser::new_from_str(yaml).map_while(Result::ok) {
        let mut text = String::new();
        match event {
            Event::MappingStart { .. } => {
                levels.push(Level::Mapping(None));
                continue;
            }
            Event::SequenceStart { .. } => {
                line = span.start.line();
                levels.push(Level::Sequence);
                continue;
            }
            Event::MappingEnd { .. } | Event::SequenceEnd { .. } => drop(levels.pop()),
            Event::Alias {
                anchor_id: used, ..
            } => unused_anchors.retain(|&(anchor, _)| anchor != used),
            Event::Scalar {
                value,
                style,
                anchor_id: anchor,
                tag,
                ..
            } => {
                // An empty value has the position of the token after it.
                if !matches!(&*value, "" | "~") {
                    line = span.start.line();
                }
                let has_tag = tag.is_some_and(|tag| !is_standard(&tag));
                if matches!(style, ScalarStyle::Plain { .. })
                    && (has_tag || anchor > 0)
                    && is_secret(&levels)
                {
                    if has_tag {
                        return Some(line);
                    }
                    unused_anchors.push((anchor, line));
                }
                text = value.into_owned();
            }
            Event::DocumentEnd { .. } if !unused_anchors.is_empty() => {
                return Some(unused_anchors[0].1);
            }
            _ => continue,
        }
        // Keys and values alternate.
        if let Some(Level::Mapping(key)) = levels.last_mut() {
            *key = key.is_none().then_some(text);
        }
    }
    None
}

fn is_standard(tag: &Tag) -> bool {
    tag.is_yaml_core_schema() || tag.original() == "!!binary"
}

fn is_secret(levels: &[Level]) -> bool {
    let keys = levels.iter().filter_map(|level| match level {
        Level::Sequence => None,
        Level::Mapping(key) => Some(key.as_deref().unwrap_or_default()),
    });
    let path = relaxed(&Vec::from_iter(keys).join("."));
    let list = path.strip_suffix(']').and_then(|it| it.rsplit_once('['));
    let path = list.map_or(&*path, |(list, _)| list);
    // Fields of users and arguments of exporters are not properties of their own.
    ["password", "secret"].iter().any(|end| path.ends_with(end))
        || known(path).is_some_and(|property| property.secret)
}
