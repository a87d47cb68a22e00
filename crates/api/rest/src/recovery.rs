//! Recovery operations that this API refuses, with the alternative: restores, which only the
//! management API starts, and history backups, which runtime backups include.

use axum::http::Method;
use skep_gateway::access::Rule;

use crate::asked::Asked;
use crate::dry_runs::DRY_RUN;
use crate::problem::Problem;
use crate::route::Route;

async fn refuse(_: Asked, (): ()) -> Result<(), Problem> {
    Err(Problem::forbidden(
        "Only the management API restores a running cluster, at /v2/restore on its own port (9600 by default), or with 'skep restore cluster'",
    ))
}

async fn no_history(_: Asked, (): ()) -> Result<(), Problem> {
    Err(Problem::forbidden(
        "There are no separate history backups: runtime backups include the search index. Use /v2/backups/runtime",
    ))
}

/// The routes, which say where to ask instead.
pub fn routes() -> Vec<Route> {
    let refused = |method, path, summary| {
        Route::new(method, path, Rule::Authenticated, summary, refuse).queried(&[DRY_RUN])
    };
    let history = |method, path| {
        Route::new(
            method,
            path,
            Rule::Authenticated,
            "Refused: history backups",
            no_history,
        )
    };
    vec![
        history(Method::GET, "/backups/history"),
        history(Method::POST, "/backups/history"),
        history(Method::GET, "/backups/history/{backupId}"),
        history(Method::DELETE, "/backups/history/{backupId}"),
        history(Method::GET, "/cluster/v2/backups/history"),
        history(Method::POST, "/cluster/v2/backups/history"),
        history(Method::GET, "/cluster/v2/backups/history/{backupId}"),
        history(Method::DELETE, "/cluster/v2/backups/history/{backupId}"),
        refused(
            Method::PATCH,
            "/cluster/v2/mode",
            "Refused: change the mode",
        ),
        refused(
            Method::POST,
            "/cluster/v2/restore",
            "Refused: restore the cluster",
        ),
        refused(Method::PATCH, "/mode", "Refused: change the mode"),
        refused(Method::POST, "/restore", "Refused: restore the cluster"),
        refused(Method::GET, "/restore", "Refused: how far a restore is"),
    ]
}
