//! The routes of in-place restores. The REST API does not offer them.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Path, RawQuery, State};
use axum::http::StatusCode;
use axum::response::Response;
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::{Value, json};
use skep_admin::{
    Admin, BackupId, CancelRestore, CheckRestore, DiscardPrevious, GetRestore, ListPrevious, Point,
    PreviewRestore, Reply, RequestError, RestoreTarget, Selection, StartRestore,
};

use crate::admission::read_body;
use crate::responses::{failed, json_response, message, no_content, ok};

/// What an operator wants the cluster to go back to. Exactly one of the first three is given.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
struct Wanted {
    backup_id: Option<Value>,
    /// The vendor's spelling.
    backup_ids: Option<Vec<Value>>,
    /// A time, or `now`: the last moment until then.
    to: Option<String>,
    /// The timeline that `to` refers to.
    timeline: Option<u32>,
    /// The vendor's beginning of a range of backups. Only its end matters here.
    #[serde(rename = "from")]
    _from: Option<String>,
    /// A restore that is to be undone, or `latest`.
    undo: Option<String>,
    /// Whether users and rights go back too.
    restore_identity: bool,
    /// Whether erased data comes back.
    restore_erased: bool,
    dry_run: bool,
}

/// `POST /v2/restore`.
pub async fn start(
    State(admin): State<Arc<dyn Admin>>,
    RawQuery(query): RawQuery,
    body: Body,
) -> Response {
    let wanted = match read_body(body).await {
        Ok(body) => read(&body),
        Err(refusal) => return *refusal,
    };
    let wanted = wanted.and_then(|wanted| {
        let dry_run = crate::query::is_dry_run(query.as_deref())? || wanted.dry_run;
        Ok((
            target(&wanted)?,
            (wanted.restore_identity, wanted.restore_erased),
            dry_run,
        ))
    });
    let (target, (restore_identity, restore_erased), dry_run) = match wanted {
        Ok(wanted) => wanted,
        Err(error) => return failed(&error),
    };
    if dry_run {
        return ok(admin
            .call(CheckRestore {
                target,
                restore_identity,
                restore_erased,
            })
            .await);
    }
    match admin
        .call(StartRestore {
            target,
            restore_identity,
            restore_erased,
        })
        .await
    {
        Ok(id) => json_response(StatusCode::ACCEPTED, &json!({ "restoreId": id })),
        Err(error) => failed(&error),
    }
}

/// `POST /v2/restore/preview`. Unlike a dry run, it does not involve the other brokers.
pub async fn preview(State(admin): State<Arc<dyn Admin>>, body: Body) -> Response {
    let wanted = match read_body(body).await {
        Ok(body) => read(&body),
        Err(refusal) => return *refusal,
    };
    match wanted.and_then(|wanted| target(&wanted)) {
        Ok(RestoreTarget::Stored(selection)) => ok(admin.call(PreviewRestore { selection }).await),
        Ok(RestoreTarget::Undo(_)) => message(
            StatusCode::BAD_REQUEST,
            "an undo has no preview; use POST /v2/restore with dryRun",
        ),
        Err(error) => failed(&error),
    }
}

/// `GET /v2/restore`.
pub async fn progress(State(admin): State<Arc<dyn Admin>>) -> Response {
    ok(admin.call(GetRestore {}).await)
}

/// `DELETE /v2/restore`.
pub async fn cancel(State(admin): State<Arc<dyn Admin>>) -> Response {
    no_content(admin.call(CancelRestore {}).await)
}

/// `GET /v2/restore/kept`.
pub async fn previous(State(admin): State<Arc<dyn Admin>>) -> Response {
    ok(admin.call(ListPrevious {}).await)
}

/// `DELETE /v2/restore/kept/{id}`.
pub async fn discard(
    State(admin): State<Arc<dyn Admin>>,
    Path(restore_id): Path<String>,
) -> Response {
    no_content(admin.call(DiscardPrevious { restore_id }).await)
}

/// `PATCH /v2/mode`. Camunda's brokers need a recovery mode for a restore. Skep's serve until they
/// switch, so this changes nothing.
pub async fn mode(RawQuery(query): RawQuery) -> Response {
    let query = skep_text::Query::parse(query.unwrap_or_default()).ok();
    match query.as_ref().and_then(|query| query.get("mode")) {
        Some("RECOVERING" | "PROCESSING") => no_content(Ok(())),
        _ => message(StatusCode::BAD_REQUEST, "mode is RECOVERING or PROCESSING"),
    }
}

fn target(wanted: &Wanted) -> Reply<RestoreTarget> {
    let timeline = wanted.timeline;
    if timeline.is_some() && wanted.to.is_none() {
        let text = "timeline applies only to a point-in-time restore; give to as well";
        return Err(RequestError::Invalid(text.to_owned()));
    }
    match (stored(wanted)?, wanted.undo.as_deref()) {
        (Some(point), None) => Ok(RestoreTarget::Stored(Selection { point, timeline })),
        (None, Some("latest")) => Ok(RestoreTarget::Undo(None)),
        (None, Some(id)) => Ok(RestoreTarget::Undo(Some(id.to_owned()))),
        _ => {
            let text = "give either backupId, such as {\"backupId\": 7}, or undo, such as {\"undo\": \"latest\"}";
            Err(RequestError::Invalid(text.to_owned()))
        }
    }
}

/// What the backup store should give, if that is wanted.
fn stored(wanted: &Wanted) -> Result<Option<Point>, RequestError> {
    let ids = (&wanted.backup_id, wanted.backup_ids.as_deref());
    let id = match (ids, wanted.to.as_deref()) {
        ((None, None), None) => return Ok(None),
        ((None, None), Some("now")) => return Ok(Some(Point::Newest)),
        ((None, None), Some(time)) => {
            let parsed: Result<Timestamp, _> = time.parse();
            let wrong = |error| RequestError::Invalid(format!("to is '{time}': {error}"));
            return Ok(Some(Point::At(parsed.map_err(wrong)?.as_millisecond())));
        }
        ((Some(id), None) | (None, Some([id])), None) => id,
        _ => {
            let text = "give one backup or one time: each has everything that a restore needs";
            return Err(RequestError::Invalid(text.to_owned()));
        }
    };
    if id == "latest" {
        return Ok(Some(Point::LatestBackup));
    }
    // Newer clients write numbers of 64 bits as texts.
    let parsed = BackupId::deserialize(id).ok();
    match parsed.filter(|id| *id > BackupId::new(0) && id.number <= BackupId::MAX.number) {
        Some(id) => Ok(Some(Point::Backup(id))),
        None => Err(RequestError::Invalid(format!(
            "a backup id is a whole number above 0, or names a base backup, but it is {id}"
        ))),
    }
}

fn read(body: &[u8]) -> Reply<Wanted> {
    serde_json::from_slice(body)
        .map_err(|error| RequestError::Invalid(format!("the request cannot be read: {error}")))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use super::*;

    #[test]
    fn backup_to_restore_is_read_as_every_client_writes_it() {
        let stored = |text: &str| stored(&read(text.as_bytes())?);
        for text in [
            r#"{"backupId":7}"#,
            r#"{"backupIds":[7]}"#,
            r#"{"backupIds":["7"],"dryRun":true}"#,
        ] {
            assert_eq!(
                stored(text),
                Ok(Some(Point::Backup(BackupId::new(7)))),
                "{text}"
            );
        }
        assert_eq!(stored(r#"{"undo":"latest"}"#), Ok(None));
        assert_eq!(stored(r#"{"to":"now"}"#), Ok(Some(Point::Newest)));
        let range = r#"{"from":"1970-01-01T00:00:00Z","to":"1970-01-01T01:00:01+01:00"}"#;
        assert_eq!(stored(range), Ok(Some(Point::At(1_000))));
        for wrong in [
            r#"{"backupId":0}"#,
            r#"{"backupId":"x"}"#,
            r#"{"backupIds":[7,8]}"#,
            r#"{"backupId":7,"backupIds":[7]}"#,
            r#"{"backup":7}"#,
            r#"{"backupId":7,"to":"now"}"#,
            r#"{"to":"yesterday"}"#,
            "7",
        ] {
            let error = stored(wrong).unwrap_err();
            assert!(matches!(error, RequestError::Invalid(_)), "{wrong}");
        }
    }

    #[test]
    fn a_timeline_is_accepted_only_with_a_time() {
        let parse = |text: &str| target(&read(text.as_bytes())?);
        let (point, timeline) = (Point::Newest, Some(2));
        let expected = RestoreTarget::Stored(Selection { point, timeline });
        assert_eq!(parse(r#"{"to":"now","timeline":2}"#), Ok(expected));
        for wrong in [
            r#"{"backupId":7,"timeline":2}"#,
            r#"{"undo":"latest","timeline":2}"#,
            r#"{"to":"now","timeline":-1}"#,
        ] {
            assert!(
                matches!(parse(wrong), Err(RequestError::Invalid(_))),
                "{wrong}"
            );
        }
    }
}
