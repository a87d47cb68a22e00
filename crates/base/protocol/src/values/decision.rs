//! Decisions, decision requirements graphs, and evaluations.

/// A decision of a deployment.
#[derive(Clone, PartialEq, prost::Message)]
pub struct DecisionMetadata {
    /// Decision id.
    #[prost(string, tag = "1")]
    pub decision_id: String,
    /// Name from the model.
    #[prost(string, tag = "2")]
    pub decision_name: String,
    /// Version, from 1.
    #[prost(int32, tag = "3")]
    pub version: i32,
    /// Key of the decision.
    #[prost(int64, tag = "4")]
    pub decision_key: i64,
    /// Id of its decision requirements graph.
    #[prost(string, tag = "5")]
    pub decision_requirements_id: String,
    /// Key of its decision requirements graph.
    #[prost(int64, tag = "6")]
    pub decision_requirements_key: i64,
    /// Whether it equals the latest version, so that no new version was created.
    #[prost(bool, tag = "7")]
    pub duplicate: bool,
    /// Version tag for bindings; empty if there is none.
    #[prost(string, tag = "8")]
    pub version_tag: String,
    /// The deployment that created this version; for a duplicate, an earlier deployment.
    #[prost(int64, tag = "9")]
    pub deployment_key: i64,
}

/// A decision requirements graph of a deployment.
#[derive(Clone, PartialEq, prost::Message)]
pub struct DecisionRequirementsMetadata {
    /// Id of the graph.
    #[prost(string, tag = "1")]
    pub decision_requirements_id: String,
    /// Name from the model.
    #[prost(string, tag = "2")]
    pub decision_requirements_name: String,
    /// Version, from 1.
    #[prost(int32, tag = "3")]
    pub version: i32,
    /// Key of the graph.
    #[prost(int64, tag = "4")]
    pub decision_requirements_key: i64,
    /// Namespace of the model.
    #[prost(string, tag = "5")]
    pub namespace: String,
    /// Name of its resource.
    #[prost(string, tag = "6")]
    pub resource_name: String,
    /// Hash of the resource's bytes.
    #[prost(bytes = "vec", tag = "7")]
    pub checksum: Vec<u8>,
    /// Whether it equals the latest version, so that no new version was created.
    #[prost(bool, tag = "8")]
    pub duplicate: bool,
}

/// A deployed decision.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Decision {
    /// Decision id.
    #[prost(string, tag = "1")]
    pub decision_id: String,
    /// Name from the model.
    #[prost(string, tag = "2")]
    pub decision_name: String,
    /// Version, from 1.
    #[prost(int32, tag = "3")]
    pub version: i32,
    /// Key of the decision.
    #[prost(int64, tag = "4")]
    pub decision_key: i64,
    /// Id of its decision requirements graph.
    #[prost(string, tag = "5")]
    pub decision_requirements_id: String,
    /// Key of its decision requirements graph.
    #[prost(int64, tag = "6")]
    pub decision_requirements_key: i64,
    /// The deployment that created it.
    #[prost(int64, tag = "7")]
    pub deployment_key: i64,
    /// Version tag for bindings; empty if there is none.
    #[prost(string, tag = "8")]
    pub version_tag: String,
    /// Its tenant in stored form: empty for the default tenant.
    #[prost(string, tag = "9")]
    pub tenant: String,
}

/// A deployed decision requirements graph.
#[derive(Clone, PartialEq, prost::Message)]
pub struct DecisionRequirements {
    /// Id of the graph.
    #[prost(string, tag = "1")]
    pub decision_requirements_id: String,
    /// Name from the model.
    #[prost(string, tag = "2")]
    pub decision_requirements_name: String,
    /// Version, from 1.
    #[prost(int32, tag = "3")]
    pub version: i32,
    /// Key of the graph.
    #[prost(int64, tag = "4")]
    pub decision_requirements_key: i64,
    /// Namespace of the model.
    #[prost(string, tag = "5")]
    pub namespace: String,
    /// Name of its resource.
    #[prost(string, tag = "6")]
    pub resource_name: String,
    /// Hash of the resource's bytes.
    #[prost(bytes = "vec", tag = "7")]
    pub checksum: Vec<u8>,
    /// The resource.
    #[prost(bytes = "vec", tag = "8")]
    pub resource: Vec<u8>,
    /// The deployment that created it.
    #[prost(int64, tag = "9")]
    pub deployment_key: i64,
    /// Its tenant in stored form: empty for the default tenant.
    #[prost(string, tag = "10")]
    pub tenant: String,
}

/// The evaluation of a decision, requested by a client or a business rule task.
#[derive(Clone, PartialEq, prost::Message)]
pub struct DecisionEvaluation {
    /// Key of the decision; -1 in a command that gives its id.
    #[prost(sint64, tag = "1")]
    pub decision_key: i64,
    /// Id of the decision; empty in a command that gives its key.
    #[prost(string, tag = "2")]
    pub decision_id: String,
    /// Name from the model.
    #[prost(string, tag = "3")]
    pub decision_name: String,
    /// Version of the decision.
    #[prost(int32, tag = "4")]
    pub decision_version: i32,
    /// Id of its decision requirements graph.
    #[prost(string, tag = "5")]
    pub decision_requirements_id: String,
    /// Key of its decision requirements graph.
    #[prost(sint64, tag = "6")]
    pub decision_requirements_key: i64,
    /// The result, as JSON.
    #[prost(string, tag = "7")]
    pub decision_output: String,
    /// Variables given by a client, as JSON.
    #[prost(string, tag = "8")]
    pub variables: String,
    /// Process id of the business rule task; empty if there is none.
    #[prost(string, tag = "9")]
    pub bpmn_process_id: String,
    /// Process definition of the business rule task; -1 if there is none.
    #[prost(sint64, tag = "10")]
    pub process_definition_key: i64,
    /// Process instance of the business rule task; -1 if there is none.
    #[prost(sint64, tag = "11")]
    pub process_instance_key: i64,
    /// Element id of the business rule task; empty if there is none.
    #[prost(string, tag = "12")]
    pub element_id: String,
    /// Element instance of the business rule task; -1 if there is none.
    #[prost(sint64, tag = "13")]
    pub element_instance_key: i64,
    /// The evaluated decisions in order: required decisions come first.
    #[prost(message, repeated, tag = "14")]
    pub evaluated_decisions: Vec<EvaluatedDecision>,
    /// Why the evaluation failed; empty if it did not.
    #[prost(string, tag = "15")]
    pub evaluation_failure_message: String,
    /// The decision that failed; empty if none did.
    #[prost(string, tag = "16")]
    pub failed_decision_id: String,
    /// Business id of the process instance; empty if it has none.
    #[prost(string, tag = "17")]
    pub business_id: String,
}

/// An evaluated decision.
#[derive(Clone, PartialEq, prost::Message)]
pub struct EvaluatedDecision {
    /// Decision id.
    #[prost(string, tag = "1")]
    pub decision_id: String,
    /// Name from the model.
    #[prost(string, tag = "2")]
    pub decision_name: String,
    /// Key of the decision.
    #[prost(sint64, tag = "3")]
    pub decision_key: i64,
    /// Version of the decision.
    #[prost(int32, tag = "4")]
    pub decision_version: i32,
    /// Type of its logic, such as `DECISION_TABLE`.
    #[prost(string, tag = "5")]
    pub decision_type: String,
    /// The result, as JSON.
    #[prost(string, tag = "6")]
    pub decision_output: String,
    /// Inputs of its decision table.
    #[prost(message, repeated, tag = "7")]
    pub evaluated_inputs: Vec<EvaluatedInput>,
    /// Matched rules of its decision table.
    #[prost(message, repeated, tag = "8")]
    pub matched_rules: Vec<MatchedRule>,
}

/// An input of a decision table.
#[derive(Clone, PartialEq, prost::Message)]
pub struct EvaluatedInput {
    /// Id of the input.
    #[prost(string, tag = "1")]
    pub input_id: String,
    /// Label of the input, or its expression.
    #[prost(string, tag = "2")]
    pub input_name: String,
    /// The value, as JSON.
    #[prost(string, tag = "3")]
    pub input_value: String,
}

/// A matched rule of a decision table.
#[derive(Clone, PartialEq, prost::Message)]
pub struct MatchedRule {
    /// Id of the rule.
    #[prost(string, tag = "1")]
    pub rule_id: String,
    /// Index of the rule in its table, from 1.
    #[prost(int32, tag = "2")]
    pub rule_index: i32,
    /// The outputs of the rule.
    #[prost(message, repeated, tag = "3")]
    pub evaluated_outputs: Vec<EvaluatedOutput>,
}

/// An output of a matched rule.
#[derive(Clone, PartialEq, prost::Message)]
pub struct EvaluatedOutput {
    /// Id of the output.
    #[prost(string, tag = "1")]
    pub output_id: String,
    /// Label of the output, or its name.
    #[prost(string, tag = "2")]
    pub output_name: String,
    /// The value, as JSON.
    #[prost(string, tag = "3")]
    pub output_value: String,
}
