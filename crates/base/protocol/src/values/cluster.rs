//! Values from outside of process instances: cluster variables, references to secrets, and
//! expressions that clients evaluate.

/// A variable that all processes can read.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ClusterVariable {
    /// Name of the variable.
    #[prost(string, tag = "1")]
    pub name: String,
    /// Value as JSON text.
    #[prost(string, tag = "2")]
    pub value: String,
    /// The tenant that has it; empty if it is for the whole cluster.
    #[prost(string, tag = "3")]
    pub tenant_id: String,
    /// What clients note about it, as a JSON object.
    #[prost(string, tag = "4")]
    pub metadata: String,
    /// How its value is read, see [`ClusterVariableKind`].
    #[prost(enumeration = "ClusterVariableKind", tag = "5")]
    pub kind: i32,
    /// Secrets that are named in its value, if it is of the kind for that.
    #[prost(message, repeated, tag = "6")]
    pub secret_references: Vec<SecretPlace>,
    /// Key of its first event, by which it is known as long as it exists.
    #[prost(int64, tag = "7")]
    pub variable_key: i64,
}

/// How the value of a cluster variable is read, with the names of the record stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, prost::Enumeration)]
#[repr(i32)]
pub enum ClusterVariableKind {
    Json = 0,
    SecretReference = 1,
}

impl ClusterVariableKind {
    /// Name in the record stream and for clients.
    pub const fn name(self) -> &'static str {
        match self {
            ClusterVariableKind::Json => "JSON",
            ClusterVariableKind::SecretReference => "SECRET_REFERENCE",
        }
    }
}

/// A secret, and the text in a document that stands for its value.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct SecretPlace {
    /// Name of the secret.
    #[prost(string, tag = "1")]
    pub name: String,
    /// JSON pointer to the text.
    #[prost(string, tag = "2")]
    pub path: String,
}

/// Why a job did not get a secret. The key of the command is the job's.
#[derive(Clone, PartialEq, prost::Message)]
pub struct SecretReference {
    /// Name of the secret.
    #[prost(string, tag = "1")]
    pub name: String,
    /// JSON pointer to a text that could not be replaced; empty if there is no such secret.
    #[prost(string, tag = "2")]
    pub path: String,
}

/// The evaluation of an expression for a client.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Expression {
    /// FEEL after a `=`; any other text is its own result.
    #[prost(string, tag = "1")]
    pub expression: String,
    /// Variables that the client has given, as a JSON object.
    #[prost(string, tag = "2")]
    pub variables: String,
    /// Element instance whose variables are used too; 0 if there is none.
    #[prost(int64, tag = "3")]
    pub scope_key: i64,
    /// The result as JSON text.
    #[prost(string, tag = "4")]
    pub result: String,
    /// Why parts of the result are null.
    #[prost(string, repeated, tag = "5")]
    pub warnings: Vec<String>,
    /// Names of the secrets that the expression refers to.
    #[prost(string, repeated, tag = "6")]
    pub referenced_secrets: Vec<String>,
}
