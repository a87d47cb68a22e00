//! Maps addresses of Operate and Tasklist, to which Desktop Modeler links, to views of the console.
//!
//! **Invariant**: a target begins with the name of a view, so it never leads to another server.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use skep_text::Query;

/// The bytes that are escaped in a segment of a path.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

/// The console's address for one of Operate or Tasklist; `None` for any other, and for their APIs.
pub fn redirect(path: &str, query: &str) -> Option<String> {
    let query = Query::parse(query).ok()?;
    let parameter = |names: &[&str]| {
        let mut pairs = query.pairs();
        pairs
            .find_map(|(name, value)| (names.contains(&name) && !value.is_empty()).then_some(value))
    };
    let definition = |view: &str, ids: &[&str]| {
        let version = parameter(&[
            "version",
            "processDefinitionVersion",
            "decisionDefinitionVersion",
        ]);
        let id = parameter(ids).map(|id| utf8_percent_encode(id, RESERVED));
        match (id, version.filter(|version| is_number(version))) {
            (Some(id), Some(version)) => format!("/{view}/{id}?version={version}"),
            (Some(id), None) => format!("/{view}/{id}"),
            (None, _) => format!("/{view}"),
        }
    };
    let segments: Vec<&str> = path.split('/').filter(|part| !part.is_empty()).collect();
    Some(match segments[..] {
        ["operate"] => "/".to_owned(),
        ["operate", "processes"] => definition("processes", &["process", "processDefinitionId"]),
        ["operate", "processes", key, ..] if is_number(key) => format!("/instances/{key}"),
        ["operate", "decisions", ..] => definition("decisions", &["name", "decisionDefinitionId"]),
        ["tasklist"] => "/tasks".to_owned(),
        ["tasklist", "processes"] => "/processes".to_owned(),
        ["tasklist", key, ..] if is_number(key) => format!("/tasks/{key}"),
        _ => return None,
    })
}

fn is_number(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit())
}
