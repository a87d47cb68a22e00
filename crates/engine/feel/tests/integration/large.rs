//! Large inputs take a proportionate number of steps, and a limit never yields null.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use skep_feel::{Environment, Evaluation, Expression, Failure, NoVariables};

fn evaluate(source: &str) -> Result<Evaluation, Failure> {
    let mut environment = Environment::at_epoch_millis(0, 1);
    environment.fuel = 1_000_000_000;
    let evaluated = Expression::parse(source)
        .unwrap()
        .evaluate(&NoVariables, &environment);
    evaluated.map_err(|error| error.cause)
}

/// Checks the length of a result for 4,000 items, and its steps against a tenth of them.
fn assert_scales(item: &str, list: &str) {
    let run = |count: u32| {
        let source = format!("{{xs: for i in 1..{count} return {item}, r: count({list})}}.r");
        let evaluation = evaluate(&source).unwrap();
        assert_eq!(evaluation.value.to_json(), count.to_string(), "{source}");
        evaluation.steps
    };
    assert!(run(4_000) < 16 * run(400), "{list} of {item}");
}

#[test]
fn set_functions_scale_for_every_type() {
    for item in [
        "i / 4",
        "string(i)",
        "[1, [i]]",
        "{a: 1, b: {c: i}}",
        r#"@"P1D" * i"#,
        r#"@"P1M" * i"#,
        r#"@"2024-01-01" + @"P1D" * i"#,
        r#"@"00:00:00" + @"PT1S" * i"#,
        r#"now() + @"PT1S" * i"#,
    ] {
        assert_scales(item, "union(xs, xs)");
        assert_scales(item, "duplicate values(concatenate(xs, xs))");
    }
    for item in ["i", "function() 1", "[[1..2]]"] {
        assert_scales(item, "distinct values(xs)");
    }
}

#[test]
fn loops_and_sorting_scale() {
    for list in [
        "xs[xs != null and id > 0]",
        "for i in 1..count(xs) return xs[i].id",
        "for x in xs return if partial = [] then 1 else partial[-1] + x.id",
        "sort(xs, function(a, b) a.id > b.id)",
        "get entries(context(for x in xs return {key: string(x.id), value: x}))",
    ] {
        assert_scales("{id: i}", list);
    }
}

#[test]
fn memory_limit_counts_only_live_values() {
    let text = r#"string join(for i in 1..100000 return "0123456789")"#;
    let run = |body| evaluate(&format!("{{s: {text}, r: for i in 1..200 return {body}}}"));
    run(r#"s + s = "a""#).unwrap();
    let limit = skep_feel::limits::MEMORY_BYTES_MAX;
    assert_eq!(run("s + s").unwrap_err(), Failure::OutOfMemory { limit });
}

#[test]
fn limits_never_yield_null() {
    for source in [
        "1e6000 * 1e6000",
        "1e6000 / 1e-6000",
        "10 ** 7000",
        "product(1e6000, 1e6000)",
        "modulo(1e40, 7)",
        "decimal(1.5, 7000)",
        r#"number("1e7000")"#,
        r#"from json("1e7000")"#,
        r#"from json(string join(for i in 1..300 return "["))"#,
        r#"@"P1D" * 1e30"#,
        r#"@"2024-01-01" + @"P999999999Y""#,
        "{f: function() external {}, r: f()}.r",
    ] {
        for around in [
            "#",
            "if # then 1 else 2",
            "[1][#]",
            "1 in (#)",
            "sort([1, 2], function(a, b) #)",
        ] {
            let source = around.replace('#', source);
            assert!(evaluate(&source).expect_err(&source).is_limit(), "{source}");
        }
    }
}

#[test]
fn unusual_keys_and_names_are_parsed() {
    for source in [
        "{200: 1}",
        "{a: 1, #b: 2}",
        "every + 1",
        "of",
        "£",
        "{a-b c: 1}",
        "a.every",
        "for return value in [1] return 1",
    ] {
        Expression::parse(source).expect(source);
    }
}

#[test]
fn items_without_a_result_cost_steps() {
    for (function, item) in [
        ("string join", "null"),
        ("concatenate", "[]"),
        ("context merge", "{}"),
    ] {
        let source =
            format!("{{xs: for i in 1..100 return {item}, r: for x in xs return {function}(xs)}}");
        assert!(evaluate(&source).unwrap().steps > 100 * 100, "{function}");
    }
}
