//! The index of a decision table changes its cost, and nothing else.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use proptest::prelude::*;
use proptest::sample::select;
use skep_feel::{
    Boxed, Dialect, Environment, Expression, HitPolicy, NoVariables, Table, TableInput,
    TableOutput, TableRule, Types, Violation,
};

/// The outcome with its warnings and matched rules, and the steps.
fn evaluate(
    (dialect, hit_policy): (Dialect, HitPolicy),
    inputs: &[String],
    rules: &[Vec<String>],
) -> (String, u64) {
    let numbers: Vec<String> = (0..rules.len()).map(|it| it.to_string()).collect();
    let rules = rules.iter().zip(&numbers).map(|(cells, number)| TableRule {
        tests: cells.iter().map(String::as_str).collect(),
        outputs: vec![number],
    });
    let inputs = inputs.iter().map(|text| TableInput {
        value: Boxed::Text(text),
        allowed: None,
    });
    let table = Boxed::Table(Box::new(Table {
        inputs: inputs.collect(),
        outputs: vec![TableOutput {
            name: "rule".into(),
            allowed: None,
            default: None,
            kind: None,
        }],
        rules: rules.collect(),
        hit_policy,
        on_violation: Violation::Fails,
    }));
    let compiled = Expression::compile("table", &table, &[], &Types::default(), dialect).unwrap();
    let environment = Environment::at_epoch_millis(0, 1);
    let (result, trace) = compiled.evaluate_traced(&NoVariables, &environment);
    let steps = result.as_ref().map_or(0, |it| it.steps);
    let result = result.map(|it| (it.value, it.warnings));
    (format!("{result:?} {:?}", trace.unwrap().matched), steps)
}

/// Mostly of the column's type.
fn value(column: usize) -> impl Strategy<Value = String> + Clone {
    let of_type = |kind: usize, it: i32| match kind {
        0 => format!("{}.{}0", it / 2 - 2, it % 2 * 5),
        1 => format!("\"{}\"", "a".repeat(it as usize)),
        2 => format!("@\"2027-01-1{it}\""),
        3 => (it % 2 == 0).to_string(),
        4 => "null".to_owned(),
        _ => format!("[{it}]"),
    };
    let kind = prop_oneof![60 => Just(column), 1 => 0..6usize];
    (kind, 0..10).prop_map(move |(kind, it)| of_type(kind, it))
}

fn cell(column: usize) -> impl Strategy<Value = String> {
    let comparison = select(&["<", "<=", ">", ">=", "", ""][..]);
    let brackets = (select(&["[", "("][..]), select(&["]", ")"][..]));
    let test = prop_oneof![
        20 => (comparison, value(column)).prop_map(|(sign, it)| format!("{sign} {it}")),
        10 => (brackets, value(column), value(column))
            .prop_map(|((open, close), low, high)| format!("{open}{low}..{high}{close}")),
        1 => select(&["missing", "? != 1", "-", "assert(1, false)"][..]).prop_map(str::to_owned),
    ];
    let list = prop::collection::vec(test, 1..3).prop_map(|it| it.join(", "));
    (list, 0..10).prop_map(|(list, form)| match form {
        0 => "-".to_owned(),
        1 => format!("not({list})"),
        _ => list,
    })
}

fn table() -> impl Strategy<Value = (Vec<String>, Vec<Vec<String>>)> {
    prop::collection::vec(0..4usize, 1..4).prop_flat_map(|columns| {
        let input =
            |&column| prop_oneof![5 => value(column), 1 => (0..6usize).prop_flat_map(value)];
        let inputs: Vec<_> = columns.iter().map(input).collect();
        let rule: Vec<_> = columns.iter().map(|it| cell(*it).boxed()).collect();
        (inputs, prop::collection::vec(rule, 16..40))
    })
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_table_has_the_same_outcome_with_and_without_its_index(
        (mut inputs, mut rules) in table(),
        dialect in select(&[Dialect::Zeebe, Dialect::Standard][..]),
        policy in select(&[HitPolicy::First, HitPolicy::Unique, HitPolicy::RuleOrder][..]),
    ) {
        let (indexed, _) = evaluate((dialect, policy), &inputs, &rules);
        // No rule is indexed behind a cell that is no constant.
        inputs.insert(0, "1".to_owned());
        rules.iter_mut().for_each(|it| it.insert(0, "? = ?".to_owned()));
        prop_assert_eq!(indexed, evaluate((dialect, policy), &inputs, &rules).0);
    }
}

#[test]
fn an_excluded_rule_costs_one_step() {
    let rule = |it: u32| vec!["true".to_owned(), format!("[{it}..{})", it + 1)];
    let rules: Vec<_> = (0..5_000).map(rule).collect();
    let inputs = ["true", "4321.5"].map(str::to_owned);
    let (outcome, steps) = evaluate((Dialect::Zeebe, HitPolicy::Unique), &inputs, &rules);
    assert!(outcome.contains("rule: 4321,"), "{outcome}");
    assert!(steps < 5_050, "{steps}");
}
