//! The messages of OTLP's trace service, as far as Skep uses them, with the standard field numbers.

use prost::Message;
use skep_protocol::Name;

/// `Span.kind` of work inside the broker.
pub const KIND_INTERNAL: i32 = 1;
/// `Span.kind` of the answer to a caller.
pub const KIND_SERVER: i32 = 2;
/// `Span.kind` of work that is handed to another service.
pub const KIND_PRODUCER: i32 = 4;
/// `Span.kind` of the receipt of a message.
pub const KIND_CONSUMER: i32 = 5;

/// `Status.code` of a failed operation.
pub const STATUS_ERROR: i32 = 2;

/// Number of the field `ScopeSpans.spans`.
pub const SPANS_FIELD: u32 = 2;

/// `ExportTraceServiceRequest`.
#[derive(Clone, PartialEq, Message)]
pub struct ExportRequest {
    #[prost(message, repeated, tag = "1")]
    pub resource_spans: Vec<ResourceSpans>,
}

/// The spans of one broker.
#[derive(Clone, PartialEq, Message)]
pub struct ResourceSpans {
    #[prost(message, required, tag = "1")]
    pub resource: Resource,
    /// An encoded [`ScopeSpans`], to which encoded spans can be appended.
    #[prost(bytes = "vec", tag = "2")]
    pub scope_spans: Vec<u8>,
}

/// Describes a broker.
#[derive(Clone, PartialEq, Message)]
pub struct Resource {
    #[prost(message, repeated, tag = "1")]
    pub attributes: Vec<KeyValue>,
}

/// Spans with the software that has made them.
#[derive(Clone, PartialEq, Message)]
pub struct ScopeSpans {
    #[prost(message, required, tag = "1")]
    pub scope: Scope,
    #[prost(message, repeated, tag = "2")]
    pub spans: Vec<Span>,
}

/// `InstrumentationScope`.
#[derive(Clone, PartialEq, Message)]
pub struct Scope {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(string, tag = "2")]
    pub version: String,
}

/// An operation that has ended.
#[derive(Clone, PartialEq, Message)]
pub struct Span {
    #[prost(bytes = "vec", tag = "1")]
    pub trace_id: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    pub span_id: Vec<u8>,
    #[prost(string, tag = "3")]
    pub trace_state: String,
    #[prost(bytes = "vec", tag = "4")]
    pub parent_span_id: Vec<u8>,
    #[prost(string, tag = "5")]
    pub name: String,
    #[prost(int32, tag = "6")]
    pub kind: i32,
    #[prost(fixed64, tag = "7")]
    pub start_time_unix_nano: u64,
    #[prost(fixed64, tag = "8")]
    pub end_time_unix_nano: u64,
    #[prost(message, repeated, tag = "9")]
    pub attributes: Vec<KeyValue>,
    #[prost(message, repeated, tag = "13")]
    pub links: Vec<Link>,
    #[prost(message, optional, tag = "15")]
    pub status: Option<Status>,
}

/// Refers to a span that is not the parent.
#[derive(Clone, PartialEq, Message)]
pub struct Link {
    #[prost(bytes = "vec", tag = "1")]
    pub trace_id: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    pub span_id: Vec<u8>,
    #[prost(string, tag = "3")]
    pub trace_state: String,
}

/// The result of a span.
#[derive(Clone, PartialEq, Message)]
pub struct Status {
    #[prost(string, tag = "2")]
    pub message: String,
    #[prost(int32, tag = "3")]
    pub code: i32,
}

/// An attribute. Short texts need no allocation.
#[derive(Clone, PartialEq, Message)]
#[prost(prost_path = "skep_protocol::with_names")]
pub struct KeyValue {
    #[prost(bytes, tag = "1")]
    pub key: Name,
    #[prost(message, required, tag = "2")]
    pub value: AnyValue,
}

/// A text or a number.
#[derive(Clone, PartialEq, Message)]
#[prost(prost_path = "skep_protocol::with_names")]
pub struct AnyValue {
    #[prost(bytes, tag = "1")]
    pub text: Name,
    #[prost(int64, optional, tag = "3")]
    pub number: Option<i64>,
}

impl KeyValue {
    /// An attribute with a text.
    pub fn text(key: &str, text: &str) -> KeyValue {
        let value = AnyValue {
            text: text.into(),
            number: None,
        };
        let key = key.into();
        KeyValue { key, value }
    }

    /// An attribute with a number.
    pub fn number(key: &str, number: i64) -> KeyValue {
        let value = AnyValue {
            text: Name::default(),
            number: Some(number),
        };
        let key = key.into();
        KeyValue { key, value }
    }
}

/// `ExportTraceServiceResponse`.
#[derive(Clone, PartialEq, Message)]
pub struct ExportResponse {
    #[prost(message, required, tag = "1")]
    pub partial_success: PartialSuccess,
}

/// The part of a request that a collector has rejected.
#[derive(Clone, PartialEq, Message)]
pub struct PartialSuccess {
    #[prost(int64, tag = "1")]
    pub rejected_spans: i64,
    #[prost(string, tag = "2")]
    pub error_message: String,
}

/// `google.rpc.Status`: the body of an HTTP error.
#[derive(Clone, PartialEq, Message)]
pub struct RpcStatus {
    #[prost(string, tag = "2")]
    pub message: String,
}
