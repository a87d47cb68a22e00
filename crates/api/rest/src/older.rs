//! Answers for Zeebe's Java clients of 8.6 and 8.7. They fail on every field that they do not know,
//! after the command was executed.

use std::collections::BTreeMap;

use axum::http::{HeaderMap, header};
use serde_json::value::RawValue;

/// Fields that came with 8.8 or later.
const NEWER: &[&str] = &[
    "brokerId",
    "businessId",
    "clusterId",
    "decisionEvaluationInstanceKey",
    "decisionEvaluationKey",
    "hasMoreTotalItems",
    "jobLeaseToken",
    "kind",
    "lastCompletedChangeId",
    "listenerEventType",
    "physicalTenantId",
    "priority",
    "rootProcessInstanceKey",
    "state",
    "tags",
    "userTask",
];

/// Fields whose content belongs to the user.
const OF_USERS: [&str; 2] = ["variables", "customHeaders"];

/// A client that does not know newer fields.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Older {
    /// 8.6.0, which names the key of a job differently.
    V8_6_0,
    /// Later ones of 8.6, which do not know deployed resources without a type.
    V8_6,
    V8_7,
    /// It knows all fields, but expects no body where 8.9 has one.
    V8_8,
}

impl Older {
    /// The client that sends a request, if it is one of these.
    pub fn of(headers: &HeaderMap) -> Option<Older> {
        let agent = headers.get(header::USER_AGENT)?.to_str().ok()?;
        if agent.starts_with("camunda-client-java/8.8.") {
            return Some(Older::V8_8);
        }
        let version = agent.strip_prefix("zeebe-client-java/")?;
        let version = version.split_whitespace().next()?;
        match version {
            "8.6.0" => Some(Older::V8_6_0),
            _ if version.starts_with("8.6.") => Some(Older::V8_6),
            _ if version.starts_with("8.7.") => Some(Older::V8_7),
            _ => None,
        }
    }

    /// An answer without what the client does not know.
    pub fn cut(self, answer: Vec<u8>) -> Vec<u8> {
        if self == Older::V8_8 {
            return answer;
        }
        let mut out = String::with_capacity(answer.len());
        let cut = std::str::from_utf8(&answer).map(|json| self.put(json, &mut out));
        match cut {
            Ok(Ok(())) => out.into_bytes(),
            _ => answer,
        }
    }

    /// Appends a value without unknown fields. Users' data stays as it is, to the last digit.
    fn put(self, json: &str, out: &mut String) -> serde_json::Result<()> {
        let mut separator = "";
        match json.as_bytes().first() {
            Some(b'[') => {
                out.push('[');
                for item in serde_json::from_str::<Vec<&RawValue>>(json)? {
                    out.push_str(separator);
                    separator = ",";
                    self.put(item.get(), out)?;
                }
                out.push(']');
            }
            Some(b'{') => {
                out.push('{');
                for (name, value) in serde_json::from_str::<BTreeMap<String, &RawValue>>(json)? {
                    if self.is_unknown(&name) {
                        continue;
                    }
                    let shown = match name.as_str() {
                        "jobKey" if self == Older::V8_6_0 => "key",
                        name => name,
                    };
                    out.push_str(separator);
                    separator = ",";
                    out.push_str(&serde_json::to_string(shown)?);
                    out.push(':');
                    match OF_USERS.contains(&name.as_str()) {
                        true => out.push_str(value.get()),
                        false => self.put(value.get(), out)?,
                    }
                }
                out.push('}');
            }
            _ => out.push_str(json),
        }
        Ok(())
    }

    fn is_unknown(self, name: &str) -> bool {
        NEWER.contains(&name) || (name == "resource" && self != Older::V8_7)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn agent(name: &str) -> Option<Older> {
        let mut headers = HeaderMap::new();
        headers.insert(header::USER_AGENT, name.parse().ok()?);
        Older::of(&headers)
    }

    #[test]
    fn clients_of_8_6_and_8_7_are_known_by_their_user_agent() {
        assert_eq!(agent("zeebe-client-java/8.6.0"), Some(Older::V8_6_0));
        assert_eq!(agent("zeebe-client-java/8.6.10"), Some(Older::V8_6));
        assert_eq!(agent("zeebe-client-java/8.7.10 x/1"), Some(Older::V8_7));
        assert_eq!(agent("camunda-client-java/8.8.14"), Some(Older::V8_8));
        for newer in [
            "camunda-client-java/8.9.0",
            "zeebe-client-java/8.5.0",
            "curl/8.7.1",
        ] {
            assert_eq!(agent(newer), None, "{newer}");
        }
    }

    #[test]
    fn only_newer_fields_are_cut_and_no_users_data() {
        let answer = r#"{"jobs":[{"jobKey":"1","kind":"X","tags":[],"variables":{"tags":1.50,"kind":123456789012345678901}}]}"#;
        let cut = |older: Older| String::from_utf8(older.cut(answer.into())).unwrap_or_default();
        let known =
            r#"{"jobs":[{"jobKey":"1","variables":{"tags":1.50,"kind":123456789012345678901}}]}"#;
        assert_eq!(cut(Older::V8_7), known);
        assert_eq!(cut(Older::V8_6_0), known.replace("jobKey", "key"));
    }
}
