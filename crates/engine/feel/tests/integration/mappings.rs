//! Mappings as one nested context.

#![allow(clippy::unwrap_used)]

use skep_feel::MappingKind::{Input, Output};
use skep_feel::{
    Environment, Expression, Mapping, MappingError, MappingKind, MappingSource, Mappings, Value,
};

/// Evaluates mappings that are written as `source -> target; ...`.
fn evaluate(kind: MappingKind, mappings: &str, variables: &str) -> Result<Value, MappingError> {
    let mappings = mappings.split("; ").map(|mapping| {
        let (source, target) = mapping.split_once(" -> ").unwrap();
        Mapping {
            source: match source.strip_prefix('=') {
                Some(source) => MappingSource::Expression(Expression::parse(source).unwrap()),
                None => MappingSource::from_static(source),
            },
            target: target.split('.').map(Into::into).collect(),
        }
    });
    let variables = Value::from_json(variables).unwrap();
    let scope = |name: &str| variables.as_context()?.get(name).cloned();
    let environment = Environment::at_epoch_millis(0, 1);
    let entries = Mappings::new(mappings.collect()).evaluate(kind, &scope, &environment)?;
    Ok(Value::context(entries)?)
}

/// Each line has mappings, variables and the result.
fn check(kind: MappingKind, cases: &str) {
    for case in cases.lines() {
        let parts: Vec<&str> = case.trim().split(" | ").collect();
        let result = evaluate(kind, parts[0], parts[1]).unwrap();
        assert_eq!(result.to_json(), parts[2], "{case}");
    }
}

#[test]
fn sources_see_earlier_entries_of_enclosing_contexts() {
    check(
        Input,
        r#"=1 -> a.x; =x + 1 -> a.b.y; =x + y -> a.b.z | {"x":9} | {"a":{"x":1,"b":{"y":2,"z":3}}}
        =1 -> a.b.x; =b.x -> a.y; =x -> a.z; =y -> c | {} | {"a":{"b":{"x":1},"y":1,"z":null},"c":null}
        =1 -> x; =2 -> a.x; =x -> a.y; =x -> b | {} | {"x":1,"a":{"x":2,"y":2},"b":1}
        =1 -> a.x; =a -> b; =2 -> a.y | {} | {"a":{"x":1,"y":2},"b":{"x":1,"y":2}}"#,
    );
}

#[test]
fn unfinished_context_does_not_hide_its_variable() {
    check(
        Input,
        r#"=o.id -> o.id; =o.n -> o.n | {"o":{"id":7,"n":2,"z":0}} | {"o":{"id":7,"n":2}}
        =1 -> a.x; =a.x -> a.y | {"a":{"x":5}} | {"a":{"x":1,"y":5}}
        =1 -> a.x; =a -> a.y | {"a":{"k":5}} | {"a":{"x":1,"y":{"k":5}}}
        =1 -> a.x; =a = null -> a.y | {} | {"a":{"x":1,"y":true}}"#,
    );
}

#[test]
fn repeated_target_keeps_its_position_and_the_last_source() {
    check(
        Input,
        r#"=1 -> a; =a -> b; =2 -> a | {} | {"a":2,"b":2}
        ={k: 1} -> a; =2 -> a.x | {} | {"a":{"x":2}}
        =1 -> a.x; =2 -> a; =3 -> a.y | {} | {"a":{"y":3}}
        =assert(1, false) -> a; =2 -> a | {} | {"a":2}"#,
    );
}

#[test]
fn full_path_of_an_earlier_target_is_the_fallback() {
    check(
        Input,
        r#"=1 -> a.x; =a.x + a.k -> a.y | {"a":{"k":5}} | {"a":{"x":1,"y":6}}
        =1 -> a.x; =a.x + 1 -> b; =b + 1 -> a.y | {} | {"a":{"x":1,"y":3},"b":2}
        =1 -> a.x; =2 -> c; =c -> b; =b -> a.y | {"c":9} | {"a":{"x":1,"y":2},"c":2,"b":2}
        =1 -> n; =n + 1 -> n; =n + 1 -> n | {} | {"n":3}
        =1 -> a.b.x; =a.b -> a.c | {} | {"a":{"b":{"x":1},"c":{"x":1}}}
        =[{k: 1}] -> a.x; =a.x.k -> a.y | {} | {"a":{"x":[{"k":1}],"y":[1]}}
        =1 -> a.x; =[1, 2][item > a.x] -> a.y | {} | {"a":{"x":1,"y":[2]}}
        =1 -> a.x; ={f: function() a.x, r: f()}.r -> a.y | {} | {"a":{"x":1,"y":1}}
        =a.y -> a.x; =1 -> a.y | {} | {"a":{"x":null,"y":1}}"#,
    );
}

#[test]
fn outputs_merge_at_every_depth() {
    check(
        Output,
        r#"=1 -> a.b.x; =b.k -> a.y | {"a":{"b":{"k":2},"z":3}} | {"a":{"b":{"k":2,"x":1},"z":3,"y":2}}
        =a.y -> a.x; =a.x -> a.y | {"a":{"x":1,"y":2}} | {"a":{"x":2,"y":1}}
        =1 -> a.x | {"a":"text"} | {"a":{"x":1}}"#,
    );
}

#[test]
fn static_source_is_a_string_literal() {
    check(
        Input,
        r#"one\ntwo "2" \d -> a; 5 -> b | {} | {"a":"one\ntwo \"2\" \\d","b":"5"}
        C:\temp\ -> a; \"\n -> b | {} | {"a":"C:\\temp\\","b":"\\\"\\n"}"#,
    );
}

#[test]
fn each_source_has_its_own_random_numbers() {
    let mappings = "=uuid() -> a.x; =uuid() -> b; =b -> a.y; =[a.x = b, a.y = b] -> same";
    let result = evaluate(Input, mappings, "{}").unwrap().to_json();
    assert!(result.ends_with(r#""same":[false,true]}"#), "{result}");
}

#[test]
fn target_that_is_too_deep_is_an_error() {
    let mappings = format!("=1 -> a{}", ".a".repeat(50_000));
    let result = evaluate(Output, &mappings, "{}");
    assert!(matches!(result, Err(MappingError::Target(_))));
}
