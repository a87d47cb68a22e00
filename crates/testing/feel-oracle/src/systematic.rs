//! Every operator, function and form of test, with every type of value.

use crate::case::{Case, Form};

/// One value for each kind of behaviour.
const VALUES: &[&str] = &[
    "null",
    "missing",
    "0",
    "1",
    "2",
    "-1",
    "-3",
    "2.5",
    "10.00",
    "1000000000000",
    r#""""#,
    r#""a""#,
    r#""abcabc""#,
    r#""1.5""#,
    r#""äö€""#,
    r#""2024-02-29""#,
    "true",
    "false",
    "[]",
    "[1]",
    "[1,2,3]",
    "[null]",
    r#"["a","b"]"#,
    "[true,false]",
    "[[1,2],[3]]",
    "[{a:1},{a:2}]",
    "{}",
    "{a:1}",
    r#"{a:{b:"x"}}"#,
    r#"{key:"k",value:1}"#,
    r#"date("2024-02-29")"#,
    r#"time("14:30:00")"#,
    r#"time("14:30:00+02:00")"#,
    r#"date and time("2024-02-29T14:30:00")"#,
    r#"date and time("2024-02-29T14:30:00Z")"#,
    r#"@"2024-07-01T14:30:00@Europe/Berlin""#,
    r#"duration("P1DT2H")"#,
    r#"duration("-PT90S")"#,
    r#"duration("P1Y2M")"#,
    "function(x) x",
    "d",
    "people",
];

/// A smaller selection, for combinations of three.
const FEW: &[&str] = &[
    "null",
    "0",
    "1",
    "2",
    "-1",
    "7",
    "2.5",
    r#""""#,
    r#""a""#,
    r#""abcabc""#,
    r#"",""#,
    "true",
    "[1,2,3]",
    r#"["a","b"]"#,
    "{a:1}",
    r#"date("2024-02-29")"#,
    r#"duration("PT1H")"#,
    "function(x,y) x < y",
];

/// An even smaller selection, for functions: each one is called with combinations of three.
const ARGUMENTS: &[&str] = &[
    "null",
    "1",
    "-1",
    r#""a""#,
    r#""abcabc""#,
    "[1,2,3]",
    "{a:1}",
];

/// Every function is called with combinations of two of these, and with each value alone.
const PAIRED: &[&str] = &[
    "null",
    "0",
    "1",
    "-2",
    "2.5",
    "9",
    r#""""#,
    r#""b""#,
    r#""abcabc""#,
    "true",
    "[]",
    "[3,1,2]",
    "[null,1]",
    r#"["a","b"]"#,
    "[[1,2],[3]]",
    "{a:1}",
    "[{a:1},{a:2}]",
    r#"date("2024-02-29")"#,
    r#"time("14:30:00")"#,
    r#"date and time("2024-02-29T14:30:00Z")"#,
    r#"duration("P1DT2H")"#,
    "function(x,y) x < y",
    "[1..5]",
    "(2..4)",
];

const RANGES: &[&str] = &["[1..5]", "(1..5)", "[5..10]", "]2..5]", "[2..4]"];

const OPERATORS: &[&str] = &[
    "+", "-", "*", "/", "**", "=", "!=", "<", "<=", ">", ">=", "and", "or", "in",
];

const FUNCTIONS: &[&str] = &[
    "not",
    "is defined",
    "get or else",
    "assert",
    "get value",
    "get entries",
    "context put",
    "put",
    "context merge",
    "put all",
    "context",
    "string",
    "number",
    "list contains",
    "count",
    "append",
    "concatenate",
    "insert before",
    "remove",
    "reverse",
    "sublist",
    "index of",
    "union",
    "distinct values",
    "duplicate values",
    "flatten",
    "min",
    "max",
    "sum",
    "product",
    "mean",
    "median",
    "stddev",
    "mode",
    "all",
    "any",
    "and",
    "or",
    "decimal",
    "floor",
    "ceiling",
    "round up",
    "round down",
    "round half up",
    "round half down",
    "abs",
    "modulo",
    "sqrt",
    "log",
    "exp",
    "odd",
    "even",
    "matches",
    "replace",
    "split",
    "extract",
    "sort",
    "string join",
    "is empty",
    "substring",
    "string length",
    "upper case",
    "lower case",
    "substring before",
    "substring after",
    "contains",
    "starts with",
    "ends with",
    "trim",
    "to base64",
    "from base64",
    "to json",
    "from json",
    "is blank",
    "partition",
    "date",
    "time",
    "date and time",
    "duration",
    "years and months duration",
    "day of year",
    "day of week",
    "month of year",
    "week of year",
    "last day of month",
    "before",
    "after",
    "meets",
    "met by",
    "overlaps",
    "overlaps before",
    "overlaps after",
    "finishes",
    "finished by",
    "includes",
    "during",
    "starts",
    "started by",
    "coincides",
];

const PROPERTIES: &[&str] = &[
    "a",
    "b",
    "z",
    "name",
    "year",
    "month",
    "day",
    "weekday",
    "hour",
    "minute",
    "second",
    "time offset",
    "timezone",
    "days",
    "hours",
    "minutes",
    "seconds",
    "years",
    "months",
];

/// The contents of filters and conditions.
const CONDITIONS: &[&str] = &[
    "1",
    "0",
    "-1",
    "9",
    "2.5",
    "null",
    "missing",
    "true",
    "false",
    r#""a""#,
    "item > 1",
    "item = null",
    "item != null",
    "a = 1",
    "a > 1",
    "item.a = 1",
    "not(item = 1)",
    "count([1])",
    "n",
    "odd(item)",
    "item",
    "yes",
    "item > 1 and item < 3",
    "[1]",
];

/// Unary tests in all their forms.
const TESTS: &[&str] = &[
    "-",
    "true",
    "false",
    "null",
    "1",
    "-1",
    r#""a""#,
    r#""a","b""#,
    "1,2,3",
    "< 2",
    "<= 2",
    "> 1",
    ">= 2.5",
    "> n",
    r#"< "b""#,
    "[1..5]",
    "(1..5)",
    "]1..5[",
    "[0..n]",
    "[1,2,3]",
    "[]",
    "[null]",
    "[1..2],[5..6]",
    "< 1, > 5",
    "not(1)",
    "not(1,2)",
    "not(null)",
    "not(true)",
    "not(false)",
    "not(< 2)",
    "not([1..5])",
    r#"not("a")"#,
    "not(? > 1)",
    "? > 1",
    "? = 1",
    "? = null",
    "? != null",
    "? + 1",
    "?",
    "? in [1,2]",
    "? > 1 and ? < 5",
    "? > 1 or yes",
    r#"starts with(?, "a")"#,
    r#"contains(?, "b")"#,
    r#"matches(?, "[a-c]+")"#,
    "is defined(?)",
    "not(is defined(?))",
    "list contains([1,2], ?)",
    "list contains(?, 1)",
    "count(?) > 1",
    "odd(?)",
    "yes",
    "not(yes)",
    "z",
    "missing",
    "n",
    "n + 1",
    "l",
    "c",
    "c.a",
    "{a:1}",
    "n > 2",
    "n > 5",
    r#"s = "abc""#,
    r#"date("2024-02-29")"#,
    r#"> date("2024-01-01")"#,
    r#"[date("2024-01-01")..date("2024-12-31")]"#,
    r#"[date and time("2024-01-01T00:00:00Z")..date and time("2024-12-31T00:00:00Z")]"#,
    r#"< duration("P2D")"#,
    r#"["a".."c"]"#,
    "some x in ? satisfies x = 1",
    "every x in [1,2] satisfies x < ?",
    "if ? = 1 then true else false",
    "?.a = 1",
    "?.a > 1",
    "?[1] = 1",
    "? between 1 and 3",
    "? instance of number",
    "true,false",
    "null,1",
    "-,1",
    "(1)",
    "(true)",
    "(< 2)",
    "= 1",
    "!= 1",
    "",
];

/// Expressions that do not fit into the tables above.
const SINGLE: &str = include_str!("../cases/expressions.txt");

fn of_operators(add: &mut impl FnMut(String)) {
    for a in VALUES {
        for operator in OPERATORS {
            for b in VALUES {
                add(format!("({a}) {operator} ({b})"));
            }
        }
        add(format!("-({a})"));
        add(format!("if {a} then 1 else 2"));
        for kind in ["list", "some", "every", "for"] {
            let source = match kind {
                "list" => format!("[{a}, 1]"),
                "for" => format!("for x in {a} return [x]"),
                _ => format!("{kind} x in {a} satisfies x = 1"),
            };
            add(source);
        }
        add(format!("some x in [1,2] satisfies {a}"));
        add(format!("every x in [1,2] satisfies {a}"));
        add(format!("[({a})]"));
        for property in PROPERTIES {
            add(format!("({a}).{property}"));
        }
        for condition in CONDITIONS {
            add(format!("({a})[{condition}]"));
        }
        for kind in [
            "number",
            "string",
            "boolean",
            "list",
            "context",
            "date",
            "time",
            "date and time",
            "days and time duration",
            "years and months duration",
            "Any",
            "function",
        ] {
            add(format!("({a}) instance of {kind}"));
        }
    }
    for a in FEW {
        for b in FEW {
            for c in FEW {
                add(format!("({a}) between {b} and {c}"));
            }
            add(format!("for x in {a}..{b} return x"));
            add(format!("2 in [{a}..{b}]"));
            add(format!("({a}) in [1..{b}]"));
            add(format!("({a}) in ({b}, 2)"));
            add(format!("({a}) in (< {b}, 7)"));
        }
    }
}

fn of_functions(add: &mut impl FnMut(String)) {
    for function in FUNCTIONS {
        add(format!("{function}()"));
        for a in VALUES.iter().chain(RANGES) {
            add(format!("{function}({a})"));
        }
        for a in PAIRED {
            for b in PAIRED {
                add(format!("{function}({a}, {b})"));
            }
        }
        for a in ARGUMENTS {
            for b in ARGUMENTS {
                for c in ARGUMENTS {
                    add(format!("{function}({a}, {b}, {c})"));
                }
            }
        }
    }
}

pub(crate) fn cases() -> Vec<Case> {
    let mut cases = Vec::new();
    let mut add = |class, source| cases.push(Case::new(class, source, Form::Expression));
    of_operators(&mut |source| add("operators", source));
    of_functions(&mut |source| add("functions", source));
    for line in SINGLE
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with("## "))
    {
        add("expressions", line.to_owned());
    }
    for tests in TESTS {
        for input in VALUES {
            let input = (*input).to_owned();
            cases.push(Case::new(
                "unary tests",
                (*tests).to_owned(),
                Form::Tests { input },
            ));
        }
    }
    cases
}
