//! Deployments and process definitions.

/// Resources deployed together; in an event, also what was found in them.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Deployment {
    /// The resources that were sent.
    #[prost(message, repeated, tag = "1")]
    pub resources: Vec<DeploymentResource>,
    /// The processes found in them.
    #[prost(message, repeated, tag = "2")]
    pub processes: Vec<ProcessMetadata>,
    /// The decisions found in them.
    #[prost(message, repeated, tag = "3")]
    pub decisions: Vec<super::DecisionMetadata>,
    /// The decision requirements graphs found in them.
    #[prost(message, repeated, tag = "4")]
    pub decision_requirements: Vec<super::DecisionRequirementsMetadata>,
    /// The forms found in them.
    #[prost(message, repeated, tag = "5")]
    pub forms: Vec<super::FormMetadata>,
    /// The other files.
    #[prost(message, repeated, tag = "6")]
    pub plain_resources: Vec<super::ResourceMetadata>,
    /// Always set by a gateway: a leader of release 0.3.0 refuses most models without it.
    #[prost(bool, tag = "7")]
    pub is_readable: bool,
    /// The settings that every partition records with it, if the cluster had none.
    #[prost(message, optional, boxed, tag = "8")]
    pub settings: Option<Box<super::Settings>>,
    /// What the client should know about the new definitions; only in the response.
    #[prost(string, repeated, tag = "9")]
    pub warnings: Vec<String>,
}

/// One resource.
#[derive(Clone, PartialEq, prost::Message)]
pub struct DeploymentResource {
    /// File name; its extension determines the type.
    #[prost(string, tag = "1")]
    pub resource_name: String,
    /// Content.
    #[prost(bytes = "vec", tag = "2")]
    pub resource: Vec<u8>,
}

/// A process in a deployment.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ProcessMetadata {
    /// Process id.
    #[prost(string, tag = "1")]
    pub bpmn_process_id: String,
    /// Version, from 1.
    #[prost(int32, tag = "2")]
    pub version: i32,
    /// Key of the process definition.
    #[prost(int64, tag = "3")]
    pub process_definition_key: i64,
    /// Name of its resource.
    #[prost(string, tag = "4")]
    pub resource_name: String,
    /// Hash of the resource's bytes.
    #[prost(bytes = "vec", tag = "5")]
    pub checksum: Vec<u8>,
    /// Whether it equals the latest version, so that no new version was created.
    #[prost(bool, tag = "6")]
    pub duplicate: bool,
    /// Version tag for bindings; empty if there is none.
    #[prost(string, tag = "7")]
    pub version_tag: String,
    /// The deployment that created this version; for a duplicate, an earlier deployment.
    #[prost(int64, tag = "8")]
    pub deployment_key: i64,
    /// See [`Process::has_zeebe_order`].
    #[prost(bool, tag = "9")]
    pub has_zeebe_order: bool,
}

/// A process definition.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Process {
    /// Process id.
    #[prost(string, tag = "1")]
    pub bpmn_process_id: String,
    /// Version, from 1.
    #[prost(int32, tag = "2")]
    pub version: i32,
    /// Key of the process definition.
    #[prost(int64, tag = "3")]
    pub process_definition_key: i64,
    /// Name of its resource.
    #[prost(string, tag = "4")]
    pub resource_name: String,
    /// Hash of the resource's bytes.
    #[prost(bytes = "vec", tag = "5")]
    pub checksum: Vec<u8>,
    /// The resource.
    #[prost(bytes = "vec", tag = "6")]
    pub resource: Vec<u8>,
    /// The deployment that created it.
    #[prost(int64, tag = "7")]
    pub deployment_key: i64,
    /// Whether it will be deleted when its last instance has ended.
    #[prost(bool, tag = "8")]
    pub is_deleting: bool,
    /// Version tag for bindings; empty if there is none.
    #[prost(string, tag = "9")]
    pub version_tag: String,
    /// Whether its end is reported to the deployment partition.
    #[prost(bool, tag = "10")]
    pub drains: bool,
    /// Whether all of its model is executed. The first release, which does not set this, has ignored
    /// a part.
    #[prost(bool, tag = "11")]
    pub is_whole: bool,
    /// Its tenant in stored form: empty for the default tenant.
    #[prost(string, tag = "12")]
    pub tenant: String,
    /// Whether its flows and boundary events are taken from last to first, as in Zeebe.
    #[prost(bool, tag = "13")]
    pub has_zeebe_order: bool,
}
