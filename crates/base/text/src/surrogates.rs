//! Unpaired surrogates in JSON. Its grammar allows them, and JavaScript writes one when a text is
//! cut within an emoji, but UTF-8 has none.

/// The JSON with U+FFFD for each unpaired surrogate; `None` if it has none. Its length is the same,
/// so errors keep their positions.
#[must_use]
pub fn replace_unpaired_surrogates(json: &[u8]) -> Option<Vec<u8>> {
    const ESCAPE: usize = br"\ufffd".len();
    let unit = |at: usize| {
        let digits = json.get(at..at + ESCAPE)?.strip_prefix(br"\u")?;
        u16::from_str_radix(str::from_utf8(digits).ok()?, 16).ok()
    };
    let (mut replaced, mut next) = (None::<Vec<u8>>, 0);
    for at in memchr::memchr_iter(b'\\', json) {
        if at < next {
            continue;
        }
        next = match unit(at) {
            Some(0xd800..=0xdbff) if matches!(unit(at + ESCAPE), Some(0xdc00..=0xdfff)) => {
                at + 2 * ESCAPE
            }
            Some(0xd800..=0xdfff) => {
                let copy = replaced.get_or_insert_with(|| json.to_vec());
                copy[at..at + ESCAPE].copy_from_slice(br"\ufffd");
                at + ESCAPE
            }
            _ => at + 2,
        };
    }
    replaced
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unpaired_surrogates_are_replaced() {
        for (json, expected) in [
            (r#""a\ud83d""#, Some(r#""a\ufffd""#)),
            (r#""\uDE00\uD83D""#, Some(r#""\ufffd\ufffd""#)),
            (r#""\ud83d\ud83d\ude00""#, Some(r#""\ufffd\ud83d\ude00""#)),
            (r#""\\\ud83d""#, Some(r#""\\\ufffd""#)),
            (r#""\ud83d\ude00 \u00e4\n""#, None),
            (r#""C:\\ud83d""#, None),
            (r#""\ud8"#, None),
            ("\\", None),
        ] {
            let replaced = replace_unpaired_surrogates(json.as_bytes());
            assert_eq!(replaced.as_deref(), expected.map(str::as_bytes), "{json}");
        }
    }
}
