//! Patterns have Java's meaning and a bounded cost. `skep-feel-oracle` has generated cases.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use skep_feel::limits::PATTERN_DEPTH_MAX;
use skep_feel::{Environment, Evaluation, Expression, Failure, PatternLimit, Value};

/// Evaluates with the text in `t` and the pattern in `p`.
fn run(source: &str, text: &str, pattern: &str, fuel: u64) -> Result<Evaluation, Failure> {
    let mut environment = Environment::at_epoch_millis(0, 1);
    environment.fuel = fuel;
    let scope = |name: &str| Some(Value::from(if name == "t" { text } else { pattern }));
    Expression::parse(source)
        .unwrap()
        .evaluate(&scope, &environment)
        .map_err(|error| error.cause)
}

fn json(source: &str, text: &str, pattern: &str) -> String {
    let result = run(source, text, pattern, 4_000_000);
    result
        .unwrap_or_else(|failure| panic!("{pattern}: {failure}"))
        .value
        .to_json()
}

#[test]
fn matches_are_those_of_java() {
    for (pattern, text, marked) in [
        (
            r"^[\w-\.]+@([\w-]+\.)+[\w-]{2,4}$",
            "a.b@c.de",
            "<a.b@c.de>",
        ),
        (r"[\d\s-()]+", "t(0) 1-2", "t<(0) 1-2>"),
        (r"^[\p{L} .'-]{2,50}$", "Zoë O'Neil", "<Zoë O'Neil>"),
        (r".{1,2000}", "ab", "<ab>"),
        (r".(?=.{4})", "123456", "<1><2>3456"),
        (r"(?<=id:\s{0,3})\d+", "1 id: 23", "1 id: <23>"),
        (r"(?<=\G..)", "abcde", "ab<>cd<>e"),
        (r"(\d)\1{2}", "112223", "11<222>3"),
        (r"\Q.*\E\h\p{Alnum}\R", "a.* b\r\n", "a<.* b\r\n>"),
        (r"\w+", "Größe", "<Gr>öß<e>"),
        (r"(?U)\w+", "Größe", "<Größe>"),
        (r"\b", "aé", "<>a<>é"),
        (r"\b", "e\u{301} ", "<>e\u{301}<> "),
        (r"(?i)[äk]", "ÄäK\u{212a}", "Ä<ä><K>\u{212a}"),
        (r"(?iu)ä", "Ää", "<Ä><ä>"),
        (r"\p{InCombiningDiacriticalMarks}", "e\u{301}", "e<\u{301}>"),
        (r"[a-z&&[^b]]\<", "a<b<", "<a<>b<"),
        (r"[[:alpha:]]", "ab:", "<a>b<:>"),
        (r"a$", "a\na\n", "a\n<a>\n"),
        (r"a*", "baac", "<>b<aa><>c<>"),
    ] {
        let found = json(r#"replace(t, p, "<$0>")"#, text, pattern);
        assert_eq!(found, Value::from(marked).to_json(), "{pattern}");
    }
}

#[test]
fn invalid_pattern_is_null_with_a_warning() {
    for pattern in ["[", "(", "*", "a{", r"\y", r"\p{Greek}", "(?P<n>a)"] {
        let result = run("matches(t, p)", "a", pattern, 1000).unwrap();
        assert!(
            result.value.is_null() && result.warnings[0].text.contains(pattern),
            "{pattern}"
        );
    }
}

#[test]
fn valid_pattern_that_cannot_run_fails_by_name() {
    let deep = format!("{}a{}", "(".repeat(999), ")".repeat(999));
    let large = r"\p{L}".repeat(10_000);
    for pattern in [r"\X", r"\b{g}", r"\N{DIGIT ONE}", "(?c)a", &deep, &large] {
        for source in ["if matches(t, p) then 1 else 2", "is defined(split(t, p))"] {
            let failure = run(source, "a", pattern, 10_000).unwrap_err();
            assert!(
                matches!(&failure, Failure::Pattern { pattern: shown, .. } if shown[..2] == pattern[..2]),
                "{failure}"
            );
        }
    }
    let failure = run(
        "matches(t, p)",
        &"a".repeat(1_100_000),
        "(?=a)a*",
        4_000_000,
    )
    .unwrap_err();
    assert!(matches!(
        failure,
        Failure::Pattern {
            limit: PatternLimit::Stack,
            ..
        }
    ));
}

#[test]
fn deepest_pattern_runs() {
    let pattern = format!(
        r"{}\ba${}",
        "(".repeat(PATTERN_DEPTH_MAX),
        ")+".repeat(PATTERN_DEPTH_MAX)
    );
    assert_eq!(json("matches(t, p)", "a", &pattern), "true");
}

#[test]
fn all_backtracking_counts_towards_the_step_limit() {
    let text = "a".repeat(2000) + &"A".repeat(3000);
    for pattern in [
        r"(a+)+\1b",
        r"(?=a*b)",
        r"(?:a(?=a{1000}))*b",
        r"(?i)^(a{2000})(?:(?=\1).){900}",
        r"((){999999}){999999}",
        r"(|){60}\9",
        r"(?<=ba*)",
    ] {
        let failure = run("matches(t, p)", &text, pattern, 10_000).unwrap_err();
        assert!(
            matches!(failure, Failure::OutOfFuel { .. }),
            "{pattern}: {failure}"
        );
    }
}

#[test]
fn patterns_without_look_around_handle_long_texts() {
    let text = "a".repeat(1_200_000);
    assert_eq!(json("matches(t, p)", &text, "^[a-z0-9+/]*$"), "true");
    let text = format!("{}!ab", &text[..50_000]);
    assert_eq!(json("matches(t, p)", &text, r"^(\w+\s?)*$"), "false");
    assert_eq!(
        json("matches(t, p)", &format!("{text}\r\n"), "(a+)+b$"),
        "true"
    );
    assert_eq!(json("extract(t, p)", &text, "(a+)+b"), r#"["ab"]"#);
    assert_eq!(
        json("count(split(t, p))", &"ab, ".repeat(99_999), r",\s*"),
        "100000"
    );
}

#[test]
fn steps_do_not_depend_on_earlier_evaluations() {
    let text = "x".repeat(40);
    for pattern in ["x(?=y)", "(x+)+y", "x["] {
        let steps = |fuel| {
            run("[matches(t, p), split(t, p)]", &text, pattern, fuel).map(|result| result.steps)
        };
        let first = steps(100_000).unwrap();
        steps(first.min(1000) - 1).unwrap_err();
        assert_eq!(steps(100_000), Ok(first));
    }
}

#[test]
fn one_evaluation_uses_5000_patterns() {
    let source = r#"count((for i in 1..5000 return matches(t, p + string(i) + "$"))[item = true])"#;
    for pattern in [r"^\w{3,30}@[\p{L}.]+-", ".*example.*-"] {
        assert_eq!(json(source, "someone@example.org-4711", pattern), "1");
    }
}
