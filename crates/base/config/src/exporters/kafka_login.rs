//! Reads the JAAS login module in the Kafka exporter's `sasl.jaas.config`.

use std::collections::BTreeMap;

use crate::documents::java::unescape;

/// The options of `MODULE FLAG name="…" …;`, if it names one of these modules.
pub(super) fn login(text: &str, modules: &[&str]) -> Option<BTreeMap<String, String>> {
    let (module, rest) = word(text.strip_suffix(';')?)?;
    let (flag, rest) = word(rest.trim_start())?;
    let is_known = modules.contains(&module.rsplit('.').next()?)
        && ["required", "requisite", "sufficient", "optional"].contains(&&*flag.to_lowercase());
    let (mut options, mut rest) = (BTreeMap::new(), rest.trim_end());
    while !rest.is_empty() {
        let (name, after) = rest.split_once('=')?;
        let (value, after) = word(after.trim_start())?;
        options.insert(name.trim().to_owned(), value);
        rest = after;
    }
    is_known.then_some(options)
}

/// The first word, which may be quoted, and the text after it.
fn word(text: &str) -> Option<(String, &str)> {
    let Some(quoted) = text.strip_prefix(['"', '\'']) else {
        let (word, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
        return Some((word.to_owned(), rest));
    };
    let mut is_escaped = false;
    let end = quoted.find(|c: char| {
        let is_end = !is_escaped && text.starts_with(c);
        is_escaped = !is_escaped && c == '\\';
        is_end
    })?;
    Some((unescape(&quoted[..end])?, &quoted[end + 1..]))
}
