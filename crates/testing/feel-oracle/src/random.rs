//! The classes of random cases.

use crate::case::{Case, Form, object};
use crate::grammar::Generator;
use crate::{mappings, tables};

const CLASSES: [fn(&mut Generator) -> Case; 7] = [
    expression,
    unary_tests,
    names,
    pattern,
    pattern_syntax,
    mappings::random,
    tables::random,
];

/// `count` cases of each class.
pub(crate) fn cases(seed: u64, count: u64) -> impl Iterator<Item = Case> {
    let mut generator = Generator::new(seed);
    (0..count).flat_map(move |_| CLASSES.map(|class| class(&mut generator)))
}

fn expression(generator: &mut Generator) -> Case {
    let depth = 2 + generator.below(3);
    Case::new(
        "expressions",
        generator.expand("%any%", depth),
        Form::Expression,
    )
}

fn unary_tests(generator: &mut Generator) -> Case {
    let input = generator.expand("%input%", 1);
    Case::new(
        "unary tests",
        generator.expand("%tests%", 2),
        Form::Tests { input },
    )
}

fn names(generator: &mut Generator) -> Case {
    let name = generator.expand("%name%", 1);
    let mut expand = |template, depth| generator.expand(template, depth).replace("NAME", &name);
    let mut case = Case::new("names", expand("%scope%", 2), Form::Expression);
    case.variables.extend(object(&expand("%binding%", 2)));
    case
}

fn pattern(generator: &mut Generator) -> Case {
    let depth = 3 + generator.below(5);
    let pattern = generator.expand("%pattern%", depth);
    if generator.below(10) > 0 {
        return search("patterns", generator, pattern);
    }
    // A slow alternative makes Skep change from backtracking to the automaton, if there is one.
    let mut case = search("patterns", generator, format!("(?:x+)+y|{pattern}"));
    let text = case.variables["t"].as_str().unwrap_or_default();
    case.variables["t"] = format!("xxxxxxxxxxx{text}").into();
    case
}

/// Arbitrary sequences of tokens, many of them invalid.
fn pattern_syntax(generator: &mut Generator) -> Case {
    let pattern = generator.expand("%syntax%", 4);
    search("pattern syntax", generator, pattern)
}

fn search(class: &str, generator: &mut Generator, pattern: String) -> Case {
    let mut case = Case::new(class, generator.expand("%search%", 2), Form::Expression);
    let pieces = "%piece%".repeat(generator.below(10));
    case.variables = object(&generator.expand(&format!(r#"{{"t":"{pieces}"}}"#), 1));
    case.variables.insert("p".to_owned(), pattern.into());
    case
}

#[cfg(test)]
mod tests {
    #[test]
    fn seed_determines_the_cases() {
        let sources = |seed| Vec::from_iter(super::cases(seed, 200).map(|case| case.source));
        assert_eq!(sources(1), sources(1));
        assert_ne!(sources(1), sources(2));
    }
}
