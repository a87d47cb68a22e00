//! Writes JSON objects field by field, on one line.
//!
//! **Invariant**: the output contains no line break, whatever the values are, so a record is always
//! one line.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use skep_protocol::Tenant;

use crate::hidden::{HIDDEN, HIDDEN_TEXT, Hidden};

/// An object that is being written.
pub(crate) struct Object<'a> {
    out: &'a mut Vec<u8>,
    is_empty: bool,
    /// The id of the tenant, which nested objects inherit.
    tenant: &'a str,
    /// The variables to hide, which nested objects inherit too.
    hidden: Option<&'a Hidden>,
}

impl<'a> Object<'a> {
    /// Appends a complete object to `out`.
    pub fn write(
        out: &'a mut Vec<u8>,
        tenant: &'a str,
        hidden: Option<&'a Hidden>,
        fields: impl FnOnce(&mut Object<'_>),
    ) {
        out.push(b'{');
        let mut object = Object {
            out,
            is_empty: true,
            tenant,
            hidden,
        };
        fields(&mut object);
        object.out.push(b'}');
    }

    // Inlined, so that field names are copied as constants: a record has about 30 of them.
    #[inline(always)]
    fn name(&mut self, name: &'static str) -> &mut Vec<u8> {
        self.out.reserve(name.len() + 4);
        if !self.is_empty {
            self.out.push(b',');
        }
        self.is_empty = false;
        self.out.push(b'"');
        self.out.extend_from_slice(name.as_bytes());
        self.out.extend_from_slice(b"\":");
        self.out
    }

    /// Writes a string field.
    #[inline(always)]
    pub fn text(&mut self, name: &'static str, value: &str) -> &mut Self {
        put_text(self.name(name), value);
        self
    }

    /// Writes a number field.
    #[inline(always)]
    pub fn number(&mut self, name: &'static str, value: impl Into<i64>) -> &mut Self {
        put_number(self.name(name), value.into());
        self
    }

    /// Writes a key, version or time: 0 means that there is none, and is written as -1.
    #[inline(always)]
    pub fn optional(&mut self, name: &'static str, value: impl Into<i64>) -> &mut Self {
        let value = value.into();
        self.number(name, if value == 0 { -1 } else { value })
    }

    /// Writes a boolean field.
    #[inline(always)]
    pub fn boolean(&mut self, name: &'static str, value: bool) -> &mut Self {
        let word = if value { "true" } else { "false" };
        self.name(name).extend_from_slice(word.as_bytes());
        self
    }

    /// Writes a document, which is JSON already; an empty string becomes an empty object.
    #[inline(always)]
    pub fn document(&mut self, name: &'static str, json: &str) -> &mut Self {
        let out = self.name(name);
        match json {
            "" => out.extend_from_slice(b"{}"),
            json if has_line_break(json) => {
                out.extend(json.bytes().filter(|byte| !is_line_break(*byte)));
            }
            json => out.extend_from_slice(json.as_bytes()),
        }
        self
    }

    /// Writes a document of variables.
    pub fn variables(&mut self, json: &str) -> &mut Self {
        match self.hidden {
            Some(hidden) => self.document("variables", &hidden.shown_all(json)),
            None => self.document("variables", json),
        }
    }

    /// Writes the name and the value of a variable.
    pub fn variable(&mut self, name: &str, json: &str) -> &mut Self {
        let is_hidden = self.hidden.is_some_and(|it| it.hides(name));
        self.text("name", name)
            .text("value", if is_hidden { HIDDEN } else { json })
    }

    /// Writes a correlation key. A record does not say from which variable that comes.
    pub fn correlation_key(&mut self, key: &str) -> &mut Self {
        let is_hidden = self.hidden.is_some() && !key.is_empty();
        self.text("correlationKey", if is_hidden { HIDDEN_TEXT } else { key })
    }

    /// Writes an input or output of a decision, as a string that contains JSON. A record does not
    /// say which variables that involves.
    pub fn decision_value(&mut self, name: &'static str, json: &str) -> &mut Self {
        match json {
            "" => self.text(name, "null"),
            _ if self.hidden.is_some() => self.text(name, HIDDEN),
            json => self.text(name, json),
        }
    }

    /// Writes a search filter, as a string that contains JSON.
    pub fn filter(&mut self, name: &'static str, json: &str) -> &mut Self {
        let Some(hidden) = self.hidden.filter(|_| !json.is_empty()) else {
            return self.text(name, json);
        };
        let mut filter = serde_json::from_str(json).unwrap_or_default();
        hidden.hide_in_filter(&mut filter);
        self.text(name, &filter.to_string())
    }

    /// Writes bytes in base64.
    #[inline(always)]
    pub fn bytes(&mut self, name: &'static str, value: &[u8]) -> &mut Self {
        let out = self.name(name);
        out.push(b'"');
        out.extend_from_slice(STANDARD.encode(value).as_bytes());
        out.push(b'"');
        self
    }

    /// Writes a list of strings.
    pub fn texts(&mut self, name: &'static str, values: &[String]) -> &mut Self {
        self.list(name, values, |out, value| put_text(out, value))
    }

    /// Writes what a client has given to a process instance.
    pub fn given(&mut self, tags: &[String], business_id: &str) -> &mut Self {
        self.texts("tags", tags).text("businessId", business_id)
    }

    /// Writes a list of lists of numbers.
    pub fn number_lists<'n>(
        &mut self,
        name: &'static str,
        lists: impl IntoIterator<Item = &'n [i64]>,
    ) -> &mut Self {
        self.list(name, lists, |out, list| {
            put_list(out, list.iter().copied(), put_number)
        })
    }

    /// Writes a list of numbers.
    pub fn numbers(
        &mut self,
        name: &'static str,
        values: impl IntoIterator<Item = i64>,
    ) -> &mut Self {
        self.list(name, values, put_number)
    }

    /// Writes a list of objects.
    pub fn objects<T>(
        &mut self,
        name: &'static str,
        values: impl IntoIterator<Item = T>,
        fields: impl Fn(&mut Object<'_>, T),
    ) -> &mut Self {
        let (tenant, hidden) = (self.tenant, self.hidden);
        self.list(name, values, |out, value| {
            Object::write(out, tenant, hidden, |object| fields(object, value));
        })
    }

    /// Writes a nested object.
    pub fn object(
        &mut self,
        name: &'static str,
        fields: impl FnOnce(&mut Object<'_>),
    ) -> &mut Self {
        let (tenant, hidden) = (self.tenant, self.hidden);
        Object::write(self.name(name), tenant, hidden, fields);
        self
    }

    /// Writes fields that belong to another tenant than the record.
    pub fn in_tenant(&mut self, tenant: &Tenant, fields: impl FnOnce(&mut Object<'_>)) {
        let mut object = Object {
            out: self.out,
            is_empty: self.is_empty,
            tenant: tenant.id(),
            hidden: self.hidden,
        };
        fields(&mut object);
        self.is_empty = object.is_empty;
    }

    /// Writes the tenant that an entity belongs to.
    pub fn tenant(&mut self) -> &mut Self {
        self.text("tenantId", self.tenant)
    }

    /// Writes the tenants that a request asks for.
    pub fn tenants(&mut self) -> &mut Self {
        self.list("tenantIds", [self.tenant], put_text)
    }

    fn list<T>(
        &mut self,
        name: &'static str,
        values: impl IntoIterator<Item = T>,
        put: impl Fn(&mut Vec<u8>, T),
    ) -> &mut Self {
        put_list(self.name(name), values, put);
        self
    }
}

fn put_list<T>(
    out: &mut Vec<u8>,
    values: impl IntoIterator<Item = T>,
    put: impl Fn(&mut Vec<u8>, T),
) {
    out.push(b'[');
    for (at, value) in values.into_iter().enumerate() {
        if at > 0 {
            out.push(b',');
        }
        put(out, value);
    }
    out.push(b']');
}

fn put_number(out: &mut Vec<u8>, value: i64) {
    out.extend_from_slice(itoa::Buffer::new().format(value).as_bytes());
}

fn put_text(out: &mut Vec<u8>, value: &str) {
    out.push(b'"');
    let mut rest = value.as_bytes();
    while let Some(at) = rest.iter().position(|byte| must_escape(*byte)) {
        out.extend_from_slice(&rest[..at]);
        put_escaped(out, rest[at]);
        rest = &rest[at + 1..];
    }
    out.extend_from_slice(rest);
    out.push(b'"');
}

/// Whether a byte must be escaped. All such bytes are ASCII, so none is part of a longer character.
fn must_escape(byte: u8) -> bool {
    byte < 0x20 || byte == b'"' || byte == b'\\'
}

fn put_escaped(out: &mut Vec<u8>, byte: u8) {
    match byte {
        b'"' => out.extend_from_slice(b"\\\""),
        b'\\' => out.extend_from_slice(b"\\\\"),
        b'\n' => out.extend_from_slice(b"\\n"),
        b'\r' => out.extend_from_slice(b"\\r"),
        b'\t' => out.extend_from_slice(b"\\t"),
        other => out.extend_from_slice(format!("\\u{other:04x}").as_bytes()),
    }
}

/// Whether a byte is a line break. In a JSON document they occur between tokens only; within
/// strings they are escaped.
fn is_line_break(byte: u8) -> bool {
    matches!(byte, b'\n' | b'\r')
}

fn has_line_break(json: &str) -> bool {
    // Two separate searches, since each compares whole words at a time.
    json.as_bytes().contains(&b'\n') || json.as_bytes().contains(&b'\r')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(fields: impl FnOnce(&mut Object<'_>)) -> String {
        let mut out = Vec::new();
        Object::write(&mut out, Tenant::DEFAULT_ID, None, fields);
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn every_character_is_read_back_and_none_breaks_the_line() {
        let all: String = (0..0x3000).filter_map(char::from_u32).collect();
        let json = written(|object| {
            object.text("t", &all);
        });
        assert!(!json.contains(['\n', '\r']));
        let value: serde_json::Value = serde_json::from_str(&json).unwrap();
        assert_eq!(value["t"], all);
    }

    #[test]
    fn every_number_is_written_as_it_is() {
        for number in [0, 7, -1, 10, 2_251_799_813_685_249, i64::MAX, i64::MIN] {
            let mut out = Vec::new();
            put_number(&mut out, number);
            assert_eq!(out, number.to_string().into_bytes());
        }
    }

    #[test]
    fn a_document_keeps_its_content_and_loses_its_line_breaks() {
        let json = written(|object| {
            object
                .document("d", "{\n  \"a b\": [1,\r\n 2.50],\t\"c\": \"x\\ny\"\n}")
                .document("e", "");
        });
        assert_eq!(
            json,
            "{\"d\":{  \"a b\": [1, 2.50],\t\"c\": \"x\\ny\"},\"e\":{}}"
        );
    }

    #[test]
    fn lists_objects_and_bytes_are_json() {
        let json = written(|object| {
            object
                .numbers("n", [1, -2])
                .texts("t", &["a".to_owned(), String::new()])
                .objects("o", [7, 8], |object, value: i64| {
                    object.number("v", value);
                })
                .objects("none", [], |object, value: i64| {
                    object.number("v", value);
                })
                .bytes("b", b"contents")
                .optional("absent", 0)
                .boolean("yes", true)
                .object("in", |_| {});
        });
        assert_eq!(
            json,
            concat!(
                r#"{"n":[1,-2],"t":["a",""],"o":[{"v":7},{"v":8}],"none":[],"b":"Y29udGVudHM=","#,
                r#""absent":-1,"yes":true,"in":{}}"#
            )
        );
    }
}
