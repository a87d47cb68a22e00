//! What somebody wants of a running ad-hoc sub-process.

use super::ActivateElement;

/// An instruction to a running ad-hoc sub-process.
#[derive(Clone, PartialEq, prost::Message)]
pub struct AdHocSubProcessInstruction {
    /// The element instance of the sub-process.
    #[prost(sfixed64, tag = "1")]
    pub ad_hoc_sub_process_instance_key: i64,
    /// Elements to activate, each in an inner instance of its own.
    #[prost(message, repeated, tag = "2")]
    pub activate_elements: Vec<ActivateElement>,
    /// Whether everything that runs in the sub-process is terminated first.
    #[prost(bool, tag = "3")]
    pub cancel_remaining_instances: bool,
    /// Whether the sub-process has reached its aim.
    #[prost(bool, tag = "4")]
    pub completion_condition_fulfilled: bool,
}
