//! The query strings of management requests. A misspelt parameter must never change what a request
//! does: a dry run would be executed.

use skep_admin::{Reply, RequestError};
use skep_text::{Query, QueryError};

/// The parameter that asks for a dry run.
pub const DRY_RUN: &str = "dryRun";
/// Camunda's parameter on all routes. The guard refuses any value but the default.
pub const PHYSICAL_TENANT: &str = "physicalTenantId";

/// Reads a query that may have only the `known` parameters.
pub fn read<T>(
    text: Option<&str>,
    known: &[&str],
    values: impl FnOnce(&Query) -> Result<T, QueryError>,
) -> Reply<T> {
    let read = Query::parse(text.unwrap_or_default()).and_then(|mut query| {
        query.remove(PHYSICAL_TENANT);
        // Camunda's documentation has both spellings.
        query.rename("dry-run", DRY_RUN);
        query.require_known(known)?;
        values(&query)
    });
    read.map_err(|error| RequestError::Invalid(format!("{error}. Nothing was executed")))
}

/// Reads a query whose only parameter asks for a dry run.
pub fn is_dry_run(text: Option<&str>) -> Reply<bool> {
    read(text, &[DRY_RUN], |query| query.flag(DRY_RUN))
}
