//! Forms that user tasks refer to.

/// A form in a deployment.
#[derive(Clone, PartialEq, prost::Message)]
pub struct FormMetadata {
    /// Form id.
    #[prost(string, tag = "1")]
    pub form_id: String,
    /// Version, from 1.
    #[prost(int32, tag = "2")]
    pub version: i32,
    /// Key of the form.
    #[prost(int64, tag = "3")]
    pub form_key: i64,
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
}

/// A deployed form.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Form {
    /// Form id.
    #[prost(string, tag = "1")]
    pub form_id: String,
    /// Version, from 1.
    #[prost(int32, tag = "2")]
    pub version: i32,
    /// Key of the form.
    #[prost(int64, tag = "3")]
    pub form_key: i64,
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
    /// Version tag for bindings; empty if there is none.
    #[prost(string, tag = "8")]
    pub version_tag: String,
    /// Its tenant in stored form: empty for the default tenant.
    #[prost(string, tag = "9")]
    pub tenant: String,
}
