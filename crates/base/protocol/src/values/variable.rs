//! Variables.

use crate::Name;

/// A variable of a scope.
#[derive(Clone, PartialEq, prost::Message)]
#[prost(prost_path = "crate::with_names")]
pub struct Variable {
    /// Name of the variable.
    #[prost(string, tag = "1")]
    pub name: String,
    /// Value as JSON text.
    #[prost(string, tag = "2")]
    pub value: String,
    /// Scope that owns it.
    #[prost(int64, tag = "3")]
    pub scope_key: i64,
    /// Process instance.
    #[prost(int64, tag = "4")]
    pub process_instance_key: i64,
    /// Process definition.
    #[prost(int64, tag = "5")]
    pub process_definition_key: i64,
    /// Process id.
    #[prost(bytes, tag = "6")]
    pub bpmn_process_id: Name,
}

/// Variables set by a client.
#[derive(Clone, PartialEq, prost::Message)]
pub struct VariableDocument {
    /// Scope in which to set them.
    #[prost(int64, tag = "1")]
    pub scope_key: i64,
    /// Whether to set them in exactly this scope, instead of the scopes that define them.
    #[prost(bool, tag = "2")]
    pub local: bool,
    /// Variables, as a JSON object.
    #[prost(string, tag = "3")]
    pub variables: String,
}
