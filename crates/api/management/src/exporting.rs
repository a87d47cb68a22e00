//! Pausing and resuming exporting.

use std::sync::Arc;

use axum::extract::{Path, RawQuery, State};
use axum::http::StatusCode;
use axum::response::Response;
use skep_admin::{Admin, ChangeExporting, ExportingChange};

use crate::responses::{failed, message, no_content};

/// `POST /actuator/exporting/{operation}`, as in Zeebe: answers 204, or 500 with a message.
pub async fn change(
    State(admin): State<Arc<dyn Admin>>,
    Path(operation): Path<String>,
    RawQuery(query): RawQuery,
) -> Response {
    let soft = match crate::query::read(query.as_deref(), &["soft"], |query| query.flag("soft")) {
        Ok(soft) => soft,
        Err(error) => return failed(&error),
    };
    let change = match (operation.as_str(), soft) {
        ("pause", false) => ExportingChange::Pause,
        ("pause", true) => ExportingChange::SoftPause,
        ("resume", _) => ExportingChange::Resume,
        _ => {
            let text = format!(
                "exporting has no operation '{operation}'; use pause, pause?soft=true or resume"
            );
            return message(StatusCode::INTERNAL_SERVER_ERROR, &text);
        }
    };
    no_content(admin.call(ChangeExporting { change }).await)
}
