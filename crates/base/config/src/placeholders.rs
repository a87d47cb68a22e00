//! `${NAME}` and `${NAME:default}` in values, as Spring resolves them.
//!
//! A name can be a variable or a key. Names, defaults and referenced values may contain
//! placeholders too. `\${` stands for the text `${`.

/// Maximum nesting of placeholders and references; more is a mistake.
const DEPTH_MAX: usize = 32;
/// Longest value after resolving placeholders.
const BYTES_MAX: usize = 1 << 16;

/// Why a value cannot be resolved.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Unresolved {
    /// This name has no value.
    Missing(String),
    /// This name refers to itself, or the nesting is too deep.
    Endless(String),
    /// A `}` is missing.
    Unclosed,
}

/// Looks up the value of a name; the flag is `true` if the placeholder has no default.
type ValueOf<'a> = dyn Fn(&str, bool) -> Option<String> + 'a;

/// Resolves the placeholders of a text.
pub(crate) fn resolve(text: &str, value_of: &ValueOf<'_>) -> Result<String, Unresolved> {
    let open = Vec::new();
    let mut expansion = Expansion {
        value_of,
        open,
        depth: 0,
    };
    expansion.expand(text)
}

/// The names in the placeholders of a text, unresolved.
pub(crate) fn names(text: &str) -> impl Iterator<Item = &str> {
    let behind = text.split("${").skip(1);
    behind.filter_map(|rest| rest.split([':', '}']).next())
}

struct Expansion<'a> {
    value_of: &'a ValueOf<'a>,
    /// Names whose values are being expanded.
    open: Vec<String>,
    depth: usize,
}

impl Expansion<'_> {
    fn expand(&mut self, text: &str) -> Result<String, Unresolved> {
        if self.depth == DEPTH_MAX {
            return Err(Unresolved::Endless(
                self.open.first().cloned().unwrap_or_default(),
            ));
        }
        self.depth += 1;
        let mut made = String::new();
        let mut rest = text;
        while let Some((before, placeholder)) = rest.split_once("${") {
            if let Some(before) = before.strip_suffix('\\') {
                made.push_str(before);
                made.push_str("${");
                rest = placeholder;
                continue;
            }
            made.push_str(before);
            let end = first_outside(placeholder, '}').ok_or(Unresolved::Unclosed)?;
            made.push_str(&self.value(&placeholder[..end])?);
            if made.len() > BYTES_MAX {
                return Err(Unresolved::Endless(placeholder[..end].to_owned()));
            }
            rest = &placeholder[end + 1..];
        }
        made.push_str(rest);
        self.depth -= 1;
        Ok(made)
    }

    /// The value of a placeholder; `inner` is the text between `${` and `}`.
    fn value(&mut self, inner: &str) -> Result<String, Unresolved> {
        let (name, default) = match first_outside(inner, ':') {
            Some(colon) => (&inner[..colon], Some(&inner[colon + 1..])),
            None => (inner, None),
        };
        let name = self.expand(name)?;
        if self.open.contains(&name) {
            return Err(Unresolved::Endless(name));
        }
        match ((self.value_of)(&name, default.is_none()), default) {
            (Some(value), _) if !value.trim().is_empty() => {
                self.open.push(name);
                let made = self.expand(&value)?;
                self.open.pop();
                Ok(made)
            }
            (_, Some(default)) => self.expand(default),
            (Some(empty), None) => Ok(empty),
            (None, None) => Err(Unresolved::Missing(name)),
        }
    }
}

/// Position of the first such character outside of braces.
fn first_outside(text: &str, wanted: char) -> Option<usize> {
    let mut depth = 0;
    for (at, c) in text.char_indices() {
        match c {
            c if c == wanted && depth == 0 => return Some(at),
            '{' => depth += 1,
            '}' => depth -= 1,
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resolved(text: &str) -> Result<String, Unresolved> {
        resolve(text, &|name, needed| {
            let value = match name {
                "HOME" => "/home/bee",
                "STAGE" => "prod",
                "prod.dir" => "${HOME}/prod",
                "EMPTY" => "",
                "a" => "${b}",
                "b" => "x${a:y}",
                "many" => "${HOME}${HOME}${HOME}${HOME}${HOME}${HOME}${HOME}${HOME}",
                "preset" if needed => "7",
                _ => return None,
            };
            Some(value.to_owned())
        })
    }

    #[test]
    fn placeholders_are_replaced_by_values_or_defaults() {
        for (text, value) in [
            ("plain $HOME {x} }", "plain $HOME {x} }"),
            ("${HOME}/data", "/home/bee/data"),
            ("${DIR:/srv/data}", "/srv/data"),
            ("${DIR:}", ""),
            ("${EMPTY:else}", "else"),
            ("${EMPTY}", ""),
            ("${URL:http://h:80/}x", "http://h:80/x"),
            ("${DIR:${HOME}/d}", "/home/bee/d"),
            ("${HOME:${ABSENT}}", "/home/bee"),
            ("${${STAGE}.dir}", "/home/bee/prod"),
            ("${FIXED:[{a: 1}]}", "[{a: 1}]"),
            ("${preset}${preset:8}", "78"),
            (r"\${HOME}", "${HOME}"),
        ] {
            assert_eq!(resolved(text).as_deref(), Ok(value), "{text}");
        }
    }

    #[test]
    fn unresolvable_placeholders_are_named() {
        let missing = |name: &str| Err(Unresolved::Missing(name.to_owned()));
        assert_eq!(resolved("${DIR}/x"), missing("DIR"));
        assert_eq!(resolved("${DIR:${OTHER}}"), missing("OTHER"));
        assert_eq!(resolved("${a}"), Err(Unresolved::Endless("a".to_owned())));
        assert_eq!(resolved("${DIR:/srv"), Err(Unresolved::Unclosed));
    }

    #[test]
    fn deep_and_long_texts_are_refused() {
        let deep = "${x:".repeat(5_000) + &"}".repeat(5_000);
        assert!(matches!(resolved(&deep), Err(Unresolved::Endless(_))));
        assert!(matches!(
            resolved(&"${many}".repeat(2_000)),
            Err(Unresolved::Endless(_))
        ));
    }

    #[test]
    fn names_that_are_referred_to_are_found() {
        let found: Vec<&str> = names("a ${B:${my.key}} ${C} $D").collect();
        assert_eq!(found, ["B", "my.key", "C"]);
    }
}
