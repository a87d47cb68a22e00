//! Query strings and HTML forms (`application/x-www-form-urlencoded`).
//!
//! **Invariant**: a typed value is what the client meant, or an error. It is never a default in
//! place of a value that cannot be read.

use std::str::FromStr;

/// Why a query string is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum QueryError {
    /// Replacing its invalid bytes would make different values equal.
    #[error("The query is not UTF-8. Encode its values as UTF-8 before escaping them")]
    NotUtf8,
    /// A value has the wrong type.
    #[error("The value for {name} is '{value}' but must be {expected}")]
    Invalid {
        /// The parameter.
        name: String,
        /// Its value.
        value: String,
        /// What is allowed.
        expected: &'static str,
    },
    /// A parameter has different values.
    #[error("The parameter {0} has different values. Give it only once")]
    Repeated(String),
    /// The request has no such parameter.
    #[error("The parameter '{name}' is not valid here; this request takes {known}")]
    Unknown {
        /// The parameter.
        name: String,
        /// The valid ones.
        known: String,
    },
}

/// The decoded parameters, in their order.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Query(Vec<(String, String)>);

impl Query {
    /// Decodes the text after the question mark, or the body of a form.
    pub fn parse(text: impl AsRef<[u8]>) -> Result<Query, QueryError> {
        let decoded = percent_encoding::percent_decode(text.as_ref()).decode_utf8();
        decoded.map_err(|_| QueryError::NotUtf8)?;
        let pairs = form_urlencoded::parse(text.as_ref());
        Ok(Query(pairs.into_owned().collect()))
    }

    /// The names and values.
    pub fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (&**name, &**value))
    }

    /// The first value of a parameter.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&str> {
        self.pairs().find(|pair| pair.0 == name).map(|pair| pair.1)
    }

    /// The value of a parameter. `expected` completes "must be".
    pub fn value<T: FromStr>(
        &self,
        name: &str,
        expected: &'static str,
    ) -> Result<Option<T>, QueryError> {
        self.read(name, expected, |value| value.parse().ok())
    }

    /// A Boolean parameter, in upper or lower case; false if it is absent.
    pub fn flag(&self, name: &str) -> Result<bool, QueryError> {
        let parse = |value: &str| value.to_ascii_lowercase().parse().ok();
        Ok(self.read(name, "'true' or 'false'", parse)? == Some(true))
    }

    /// Refuses a parameter that has different values.
    pub fn require_single(&self, name: &str) -> Result<(), QueryError> {
        let first = self.get(name);
        match (self.pairs()).any(|(other, value)| other == name && Some(value) != first) {
            true => Err(QueryError::Repeated(name.to_owned())),
            false => Ok(()),
        }
    }

    /// Refuses all other parameters, since a misspelt one would be ignored.
    pub fn require_known(&self, known: &[&str]) -> Result<(), QueryError> {
        let Some((name, _)) = self.pairs().find(|(name, _)| !known.contains(name)) else {
            return Ok(());
        };
        Err(QueryError::Unknown {
            name: name.to_owned(),
            known: match known {
                [] => "none".to_owned(),
                _ => known.join(", "),
            },
        })
    }

    /// Removes a parameter.
    pub fn remove(&mut self, name: &str) {
        self.0.retain(|pair| pair.0 != name);
    }

    /// Gives a parameter that has two spellings its main one.
    pub fn rename(&mut self, alias: &str, name: &str) {
        for pair in self.0.iter_mut().filter(|pair| pair.0 == alias) {
            name.clone_into(&mut pair.0);
        }
    }

    fn read<T>(
        &self,
        name: &str,
        expected: &'static str,
        parse: impl Fn(&str) -> Option<T>,
    ) -> Result<Option<T>, QueryError> {
        self.require_single(name)?;
        let parsed = self.get(name).map(|value| {
            parse(value).ok_or_else(|| QueryError::Invalid {
                name: name.to_owned(),
                value: value.to_owned(),
                expected,
            })
        });
        parsed.transpose()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_values_are_decoded() {
        let query = Query::parse("job%54ype=a+b%2Bc&empty&&n=7").unwrap();
        assert_eq!(query.get("jobType"), Some("a b+c"));
        assert_eq!(query.get("empty"), Some(""));
        assert_eq!(query.value("n", "a number"), Ok(Some(7)));
        assert_eq!(query.value::<u8>("absent", "a number"), Ok(None));
    }

    #[test]
    fn a_flag_is_never_false_by_mistake() {
        let soft = |text| Query::parse(text).unwrap().flag("soft").ok();
        for text in ["soft=true", "soft=True", "soft=true&soft=true"] {
            assert_eq!(soft(text), Some(true), "{text}");
        }
        assert_eq!([soft(""), soft("soft=FALSE")], [Some(false); 2]);
        for text in ["soft", "soft=", "soft=ture", "soft=false&soft=true"] {
            assert_eq!(soft(text), None, "{text}");
        }
    }

    #[test]
    fn an_unknown_parameter_is_named_with_the_known_ones() {
        let error = Query::parse("a=1&B=2").unwrap().require_known(&["a", "b"]);
        let text = "The parameter 'B' is not valid here; this request takes a, b";
        assert_eq!(error.map_err(|it| it.to_string()), Err(text.to_owned()));
    }

    #[test]
    fn invalid_bytes_are_not_replaced() {
        for text in [&b"id=M%FCller"[..], b"id=M\xfcller", b"%C3=%BC"] {
            assert_eq!(Query::parse(text), Err(QueryError::NotUtf8));
        }
    }
}
