//! The names that Java accepts in `\p{…}`, each as the content of a class.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use super::class::{EMPTY, members, scalars};
use super::tree::Flags;

const CATEGORIES: &str = "C Cc Cf Cn Co L LC Ll Lm Lo Lt Lu M Mc Me Mn N Nd Nl No \
    P Pc Pd Pe Pf Pi Po Ps S Sc Sk Sm So Z Zl Zp Zs";
const UNICODE_WORD: &str = r"\p{Alphabetic}\p{M}\p{Nd}\p{Pc}\x{200c}\x{200d}";
const IGNORABLE: &str = r"\x00-\x08\x0e-\x1b\x7f-\x{9f}\p{Cf}";

/// The characters of `\w`.
pub(super) fn word(flags: Flags) -> &'static str {
    if flags.unicode_classes {
        UNICODE_WORD
    } else {
        "0-9A-Z_a-z"
    }
}

pub(super) fn find(name: &str, flags: Flags) -> Option<String> {
    let content = if let Some((key, value)) = name.split_once('=') {
        match key.to_ascii_lowercase().as_str() {
            "general_category" | "gc" => unprefixed(value),
            "script" | "sc" => script(value),
            "block" | "blk" => block(value),
            _ => None,
        }
    } else if let Some(name) = name.strip_prefix(if flags.xpath { "Is" } else { "In" }) {
        block(name)
    } else if let Some(name) = name.strip_prefix("Is") {
        binary(name)
            .or_else(|| unprefixed(name))
            .or_else(|| script(name))
    } else {
        unicode_posix(name)
            .filter(|_| flags.unicode_classes)
            .or_else(|| unprefixed(name))
    }?;
    let any_case = match content.as_str() {
        "a-z" | "A-Z" => "A-Za-z",
        r"\p{Ll}" | r"\p{Lu}" | r"\p{Lt}" => r"\p{LC}",
        r"\p{lowercase}" | r"\p{uppercase}" | r"\p{Titlecase_Letter}" => r"\p{Cased}",
        other => other,
    };
    Some(if flags.ignore_case {
        any_case.to_owned()
    } else {
        content
    })
}

/// Categories, POSIX classes in ASCII, and the predicates of `java.lang.Character`.
fn unprefixed(name: &str) -> Option<String> {
    let content = match name {
        _ if CATEGORIES.split(' ').any(|category| category == name) => &format!("\\p{{{name}}}"),
        "Lower" => "a-z",
        "Upper" => "A-Z",
        "ASCII" | "Alnum" | "Alpha" | "Blank" | "Cntrl" | "Digit" | "Graph" | "Print" | "Punct"
        | "Space" | "XDigit" => &format!("[:{}:]", name.to_ascii_lowercase()),
        "Cs" => EMPTY,
        "L1" => r"\x00-\x{ff}",
        "all" => r"\x00-\x{10ffff}",
        "LD" | "javaLetterOrDigit" => r"\p{L}\p{Nd}",
        "javaAlphabetic" | "javaDigit" | "javaIdeographic" | "javaLetter" | "javaLowerCase"
        | "javaTitleCase" | "javaUpperCase" => return binary(name.strip_prefix("java")?),
        "javaDefined" => r"\p{Assigned}",
        "javaISOControl" => r"\p{Cc}",
        "javaMirrored" => r"\p{Bidi_Mirrored}",
        "javaSpaceChar" => r"\p{Z}",
        "javaWhitespace" => r"\t-\r\x1c-\x1f[\p{Z}&&[^\x{a0}\x{2007}\x{202f}]]",
        "javaIdentifierIgnorable" => IGNORABLE,
        "javaJavaIdentifierStart" => r"\p{L}\p{Nl}\p{Sc}\p{Pc}",
        "javaJavaIdentifierPart" => {
            &[r"\p{L}\p{Nl}\p{Sc}\p{Pc}\p{Nd}\p{Mc}\p{Mn}", IGNORABLE].concat()
        }
        "javaUnicodeIdentifierStart" => r"\p{ID_Start}\p{L}",
        "javaUnicodeIdentifierPart" => &[r"\p{ID_Continue}\p{L}", IGNORABLE].concat(),
        _ => return None,
    };
    Some(content.to_owned())
}

fn binary(name: &str) -> Option<String> {
    let name = name.to_ascii_lowercase();
    match name.as_str() {
        "alphabetic"
        | "assigned"
        | "control"
        | "emoji"
        | "emoji_component"
        | "emoji_modifier"
        | "emoji_modifier_base"
        | "emoji_presentation"
        | "extended_pictographic"
        | "ideographic"
        | "join_control"
        | "joincontrol"
        | "letter"
        | "lowercase"
        | "noncharacter_code_point"
        | "noncharactercodepoint"
        | "punctuation"
        | "uppercase"
        | "white_space"
        | "whitespace" => Some(format!("\\p{{{name}}}")),
        "titlecase" => Some(r"\p{Titlecase_Letter}".to_owned()),
        "word" => Some(UNICODE_WORD.to_owned()),
        "hex_digit" | "hexdigit" => unicode_posix("xdigit"),
        _ => unicode_posix(&name),
    }
}

fn unicode_posix(name: &str) -> Option<String> {
    let content = match name.to_ascii_lowercase().as_str() {
        "alnum" => r"\p{Alphabetic}\p{Nd}",
        "alpha" => r"\p{Alphabetic}",
        "blank" => r"\t\p{Zs}",
        "cntrl" => r"\p{Cc}",
        "digit" => r"\p{Nd}",
        "graph" => r"[^\p{Z}\p{Cc}\p{Cn}]",
        "lower" => r"\p{lowercase}",
        "print" => r"[^\p{Zl}\p{Zp}\p{Cc}\p{Cn}]",
        "punct" => r"\p{P}",
        "space" => r"\p{White_Space}",
        "upper" => r"\p{uppercase}",
        "xdigit" => r"\p{Nd}\p{Hex_Digit}",
        _ => return None,
    };
    Some(content.to_owned())
}

fn script(name: &str) -> Option<String> {
    if name.eq_ignore_ascii_case("unknown") || name.eq_ignore_ascii_case("zzzz") {
        return Some(r"\p{Cn}\p{Co}".to_owned());
    }
    let content = format!("\\p{{sc={name}}}");
    let is_name = name.chars().all(|c| c.is_ascii_alphabetic() || c == '_');
    (is_name && regex_syntax::parse(&content).is_ok()).then_some(content)
}

fn block(name: &str) -> Option<String> {
    fn normalize(name: &str) -> String {
        name.replace([' ', '_', '-'], "").to_ascii_lowercase()
    }
    static BLOCKS: LazyLock<BTreeMap<String, String>> = LazyLock::new(|| {
        // Every block begins at a multiple of 16.
        let starts = ('\0'..=char::MAX).step_by(16);
        let mut blocks: Vec<_> = starts
            .filter_map(unicode_blocks::find_unicode_block)
            .collect();
        blocks.dedup();
        blocks
            .iter()
            .map(|block| {
                (
                    normalize(block.name()),
                    members(&scalars(block.start(), block.end())),
                )
            })
            .collect()
    });
    let name = normalize(name);
    let current_name = match name.as_str() {
        "greek" => "greekandcoptic",
        "cyrillicsupplementary" => "cyrillicsupplement",
        "combiningmarksforsymbols" => "combiningdiacriticalmarksforsymbols",
        "highsurrogates" | "highprivateusesurrogates" | "lowsurrogates" => {
            return Some(EMPTY.to_owned());
        }
        name => name,
    };
    BLOCKS.get(current_name).cloned()
}
