//! Filters, index names and refused arguments.

use skep_protocol::values::CommandDistribution;

use crate::stand_in::StandIn;
use crate::*;

fn exported(args: &str, records: &[Record]) -> StandIn {
    let server = StandIn::start();
    export(&mut open(&server.url, args), 1, records).unwrap();
    server
}

#[test]
fn invalid_arguments_are_refused_by_name() {
    let read = |url, args: &str| ExporterConfig::from_source(&source(OPENSEARCH, url, args));
    for (name, value) in [
        ("index.prefix", "a_b"),
        ("index.prefix", "'a*'"),
        ("index.indexSuffixDatePattern", "yyyy-MMM"),
        ("index.variableValueTypeExclusion", "[Text]"),
        ("index.job", "often"),
        ("index.jobs", "true"),
        ("bulk.size", "0"),
        ("retention.minimumAge", "P30D"),
        ("retention.policyName", "a/b"),
        ("security.certificatePath", "ca.pem"),
        ("password", "hunter2"),
        ("interceptorplugins", "[{id: a}]"),
    ] {
        assert_fails(
            read("http://search.invalid", &format!("{name}: {value}")),
            name,
        );
    }
    for url in [
        "http://user:hunter2@search.invalid",
        "ftp://search.invalid",
        "http://search.invalid:99999",
    ] {
        assert_fails(read(url, ""), "args.url");
    }
}

#[test]
fn defaults_select_what_optimize_reads_and_say_so() {
    let has = |args, name: &str| {
        exported(args, &all_samples())
            .column("/valueType")
            .contains(&name.into())
    };
    assert!(has("", "VARIABLE") && !has("index.variable: false", "VARIABLE"));
    assert!(!has("includeEnabledRecords: true, index.job: true", "JOB"));
    let required = "index: {optimize-mode-enabled: false, job: true}";
    assert!(has(required, "JOB") && !has(required, "TIMER") && has(ALL, "TIMER"));
    let warnings = |args| {
        source(OPENSEARCH, "http://search.invalid", args)
            .warnings()
            .concat()
    };
    assert!(warnings("index.job: true").contains("despite index.job"));
    assert_eq!(warnings(ALL), "");
}

#[test]
fn identity_is_never_exported() {
    let mut records = all_samples();
    records
        .retain(|record| skep_config::SearchFilter::IDENTITY.contains(&record.intent.value_type()));
    assert!(records.len() >= 7);
    for inner in records.clone() {
        let distribution =
            CommandDistribution::new(PartitionId(2), inner.intent).with_value(&inner.value);
        records.push(record(CommandDistributionIntent::Started, distribution));
    }
    let server = exported(
        &format!("{ALL}, index.user: true, index.identity: true"),
        &records,
    );
    assert!(server.state().documents.is_empty());
}

#[test]
fn variables_are_filtered_by_name_type_scope_and_process() {
    let local = Variable {
        name: "local".into(),
        value: "true".into(),
        scope_key: 5,
        bpmn_process_id: "order".into(),
        ..Variable::default()
    };
    let records = [
        variable("ab", "1"),
        variable("ac", "[]"),
        variable("bc", "\"1\""),
        record(VariableIntent::Created, local),
    ];
    for (args, names) in [
        (
            "variableNameInclusionStartWith: a, variableNameExclusionEndWith: [c]",
            &["ab"][..],
        ),
        (
            "variable-name-exclusion-exact: [a, ab, bc]",
            &["ac", "local"],
        ),
        (
            "variableValueTypeInclusion: [Object, STRING]",
            &["ac", "bc"],
        ),
        ("rootVariableNameInclusionExact: ab", &["ab", "local"]),
        (
            "localVariableValueTypeExclusion: [Boolean, Number]",
            &["ab", "ac", "bc"],
        ),
        (
            "exportLocalVariablesEnabled: false, variableNameExclusionExact: []",
            &["ab", "ac", "bc"],
        ),
        ("bpmnProcessIdInclusion: other", &["ab", "ac", "bc"]),
        (
            "bpmnProcessIdExclusion: other",
            &["ab", "ac", "bc", "local"],
        ),
    ] {
        assert_eq!(
            exported(&format!("index: {{{args}}}"), &records).column("/value/name"),
            names,
            "{args}"
        );
    }
}

#[test]
fn index_is_named_by_the_date_pattern() {
    for (pattern, date) in [
        ("yyyy-MM-dd_HH", "2023-11-14_22"),
        ("YYYY-'w'ww", "2023-w46"),
    ] {
        let server = exported(
            &format!("index.indexSuffixDatePattern: {pattern}"),
            &variables(1),
        );
        assert_eq!(
            server.state().documents["1-1"].0,
            format!("zeebe-record_variable_8.10.0_{date}")
        );
    }
}
