//! Short notation for models in tests.

#![allow(
    dead_code,
    clippy::unwrap_used,
    reason = "these are helpers of several tests"
)]

use skep_dmn::{Dialect, Model, Rejection};
use skep_feel::{Environment, Value};

/// A document with these elements.
pub fn definitions(content: &str) -> String {
    format!(
        r#"<definitions xmlns="https://www.omg.org/spec/DMN/20191111/MODEL/" id="d" name="d" namespace="n">{content}</definitions>"#
    )
}

/// A decision with this logic.
pub fn decision(id: &str, requires: &[&str], logic: &str) -> String {
    let requirements: String = requires
        .iter()
        .map(|href| match href.strip_prefix("bkm ") {
            Some(id) => format!(
                r##"<knowledgeRequirement><requiredKnowledge href="#{id}"/></knowledgeRequirement>"##
            ),
            None => format!(
                r##"<informationRequirement><requiredDecision href="#{href}"/></informationRequirement>"##
            ),
        })
        .collect();
    format!(r#"<decision id="{id}" name="{id}">{requirements}{logic}</decision>"#)
}

/// A literal expression.
pub fn text(source: &str) -> String {
    let source = source.replace('&', "&amp;").replace('<', "&lt;");
    format!("<literalExpression><text>{source}</text></literalExpression>")
}

/// A table with the input `n` and rules `test => output`.
pub fn table(attributes: &str, rules: &[(&str, &str)]) -> String {
    let rules: String = rules
        .iter()
        .map(|(test, output)| {
            let test = test.replace('<', "&lt;");
            format!("<rule><inputEntry><text>{test}</text></inputEntry><outputEntry><text>{output}</text></outputEntry></rule>")
        })
        .collect();
    format!(
        r#"<decisionTable {attributes}><input><inputExpression><text>n</text></inputExpression></input><output name="o"/>{rules}</decisionTable>"#
    )
}

pub fn parse(content: &str) -> Result<Model, Rejection> {
    Model::parse("d.dmn", definitions(content).as_bytes(), Dialect::Zeebe)
}

pub fn environment() -> Environment {
    Environment::at_epoch_millis(1_700_000_000_000, 7)
}

/// The result of a decision for `n` as JSON, or the reason why there is none.
pub fn evaluate(model: &Model, id: &str, n: i64) -> Result<String, String> {
    let scope = |name: &str| (name == "n").then(|| Value::from_json(&n.to_string()).unwrap());
    let decision = model.decision(id).unwrap();
    let outcome = model.evaluate(decision, &scope, &environment());
    match outcome.result {
        Ok(value) => Ok(value.to_json()),
        Err(failed) => Err(format!("{}: {}", failed.id, failed.error)),
    }
}

/// Like [`evaluate`], for a model with only this content.
pub fn run(content: &str, id: &str, n: i64) -> Result<String, String> {
    evaluate(&parse(content).unwrap(), id, n)
}

/// Runs on the smallest stack that callers may have.
pub fn on_a_small_stack(run: impl FnOnce() + Send + 'static) {
    // Stack frames of the debug build are about three times as large as those of the release build.
    let bytes = if cfg!(debug_assertions) {
        1536 * 1024
    } else {
        512 * 1024
    };
    std::thread::Builder::new()
        .stack_size(bytes)
        .spawn(run)
        .unwrap()
        .join()
        .unwrap();
}
