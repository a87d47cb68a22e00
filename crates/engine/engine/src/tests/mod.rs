//! Tests of several partitions together, and of single ones in their communication with others.

mod added_partition;
mod awaited_correlations;
mod batch_operations;
mod channel;
mod checkpoint;
mod checkpoint_model;
mod clock;
mod cluster_variables;
mod conditions;
pub(crate) mod content;
mod correlation;
mod definitions;
mod deletion;
mod deployment;
mod evaluate;
mod extended_models;
mod growth;
mod job_pauses;
mod message_queues;
mod messages;
mod process_side;
mod purge;
mod returns;
mod signals;
mod tenants;
mod unique_business_ids;
mod world;
