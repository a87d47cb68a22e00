//! Writes small JSON objects into a text that is used again.

/// An object that is being written.
pub(super) struct Object<'a>(&'a mut String);

impl<'a> Object<'a> {
    /// Replaces the content of `out` by an object.
    pub fn begin(out: &'a mut String) -> Object<'a> {
        out.clear();
        out.push('{');
        Object(out)
    }

    fn name(&mut self, name: &str) -> &mut String {
        if self.0.len() > 1 {
            self.0.push(',');
        }
        self.0.push('"');
        self.0.push_str(name);
        self.0.push_str("\":");
        self.0
    }

    /// Adds a text.
    pub fn text(&mut self, name: &str, value: &str) -> &mut Self {
        put_text(self.name(name), value);
        self
    }

    /// Adds a text, or null if it is empty.
    pub fn text_or_null(&mut self, name: &str, value: &str) -> &mut Self {
        if value.is_empty() {
            self.name(name).push_str("null");
            return self;
        }
        self.text(name, value)
    }

    /// Adds a key: a text of digits.
    pub fn key(&mut self, name: &str, key: i64) -> &mut Self {
        self.name(name)
            .extend(["\"", itoa::Buffer::new().format(key), "\""]);
        self
    }

    /// Adds a number.
    pub fn number(&mut self, name: &str, number: i64) -> &mut Self {
        self.name(name).push_str(itoa::Buffer::new().format(number));
        self
    }

    /// Adds a list of texts.
    pub fn texts(&mut self, name: &str, texts: &[String]) -> &mut Self {
        let out = self.name(name);
        out.push('[');
        for (index, text) in texts.iter().enumerate() {
            if index > 0 {
                out.push(',');
            }
            put_text(out, text);
        }
        out.push(']');
        self
    }

    /// Ends the object.
    pub fn end(self) {
        self.0.push('}');
    }
}

/// Appends a text in quotes.
pub(super) fn put_text(out: &mut String, text: &str) {
    let must_escape = |byte: &u8| *byte < 0x20 || matches!(byte, b'"' | b'\\');
    if text.as_bytes().iter().any(must_escape) {
        // A text always has a JSON form.
        out.push_str(&serde_json::to_string(text).unwrap_or_default());
        return;
    }
    out.push('"');
    out.push_str(text);
    out.push('"');
}

/// Replaces the content of `out` by a list of texts; no texts give an empty text, which needs no
/// place.
pub(super) fn list<'a>(out: &'a mut String, texts: &[String]) -> &'a str {
    out.clear();
    for text in texts {
        out.push(if out.is_empty() { '[' } else { ',' });
        put_text(out, text);
    }
    if !out.is_empty() {
        out.push(']');
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn objects_and_lists_are_json() {
        let mut out = "former".to_owned();
        let mut object = Object::begin(&mut out);
        object.text("a", "x\"\n").key("k", 7).number("n", -1);
        let texts = ["a".to_owned(), "\\".to_owned()];
        object.text_or_null("e", "").texts("l", &texts);
        object.end();
        assert_eq!(
            out,
            r#"{"a":"x\"\n","k":"7","n":-1,"e":null,"l":["a","\\"]}"#
        );
        assert_eq!(list(&mut out, &texts), r#"["a","\\"]"#);
        assert_eq!(list(&mut out, &[]), "");
    }
}
