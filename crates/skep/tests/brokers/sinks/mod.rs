//! Exporters to real PostgreSQL and OpenSearch servers.

mod archived;
mod control;
mod opensearch;
mod opensearch_sites;
mod postgres_guide;
mod rows;
mod random;
mod servers;

use servers::{OpenSearch, Postgres, eventually};
