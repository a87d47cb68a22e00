//! The query of destructive requests. A misspelt dry run must never execute the request.

use skep_admin::{Reply, RequestError};

/// Whether a query asks for a dry run. Camunda's documentation has both spellings.
pub fn is_wanted(query: Option<&str>) -> Reply<bool> {
    let mut is_wanted = false;
    for pair in query.unwrap_or_default().split('&') {
        match pair {
            "dryRun=true" | "dry-run=true" => is_wanted = true,
            "dryRun=false" | "dry-run=false" | "physicalTenantId=default" | "" => {}
            _ => {
                return Err(RequestError::Invalid(format!(
                    "The parameter '{pair}' is not valid; expected dryRun=true or dryRun=false. Nothing was executed"
                )));
            }
        }
    }
    Ok(is_wanted)
}
