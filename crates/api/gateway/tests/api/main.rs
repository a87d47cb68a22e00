//! What clients get of a gateway, in one program, so that it is linked once.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod activate_jobs;
mod authentication;
mod calls;
mod charts;
mod conditionals;
mod console;
mod decisions;
mod deployed;
mod directory;
mod dry_runs;
mod fuzz;
mod growth;
mod grpc;
mod inactive_site;
mod job_waits;
mod listeners;
mod live;
mod mcp;
mod model;
mod names;
mod outside_values;
mod provider;
mod references;
mod refused;
mod rest;
mod rest_commands;
mod rest_documents;
mod rest_jobs;
mod rest_operations;
mod rest_operators;
mod rest_requests;
mod search;
mod search_answers;
mod sign_in;
mod statuses;
mod stream_jobs;
mod support;
mod trace_context;
