//! Exporters to real PostgreSQL and OpenSearch servers.

mod archived;
mod control;
mod epochs;
mod files;
mod gaps;
mod lineage;
mod opensearch;
mod opensearch_sites;
mod postgres_guide;
mod random;
mod rows;
mod servers;

use servers::{OpenSearch, Postgres, eventually};
