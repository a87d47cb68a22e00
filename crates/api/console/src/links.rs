//! Maps addresses of Operate and Tasklist, to which Desktop Modeler links, to views of the console.
//!
//! **Invariant**: a target begins with the name of a view, so it never leads to another server.

/// The console's address for one of Operate or Tasklist; `None` for any other, and for their APIs.
pub fn redirect(path: &str, query: &str) -> Option<String> {
    let parameter = |names: &[&str]| {
        let mut pairs = query.split('&').filter_map(|pair| pair.split_once('='));
        pairs.find_map(|(name, value)| (names.contains(&name) && is_id(value)).then_some(value))
    };
    let definition = |view: &str, ids: &[&str]| {
        let version = parameter(&[
            "version",
            "processDefinitionVersion",
            "decisionDefinitionVersion",
        ]);
        match (parameter(ids), version.filter(|version| is_number(version))) {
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

/// Whether a percent-encoded value can be one segment of a path.
fn is_id(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.%".contains(&byte);
    !text.is_empty() && text.bytes().all(is_allowed)
}
