//! Backups through a broker's management API.

use bytes::Bytes;
use http::{Method, StatusCode};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use skep_admin::{Overview, RecoveryStatus};
use skep_backup::BackupId;

use crate::addressing::Target;
use crate::backup::report::Report;
use crate::backup::schedule::Schedule;
use crate::backup::stranger::is_gateway;
use crate::failure::{Code, Failure};
use crate::management::Management;

const BACKUPS: &str = "/actuator/backups";
const ALL_BACKUPS: &str = "/actuator/backups?all=true";
const STATE: &str = "/actuator/backupRuntime/state";
const RECOVERY: &str = "/actuator/backupRecovery";
const TIMELINES: &str = "/actuator/backupTimelines";
const SCHEDULE: &str = "/actuator/backupSchedule";

/// The text before the latest id in the message that rejects a lower id.
const LATEST_IS: &str = "The latest backup has id ";

/// The text before the id to use instead of a reserved one.
const NEXT_IS: &str = "The next free id is ";

/// Number of attempts to use the next id while other clients take backups.
const TAKES_MAX: u32 = 10;

/// The backups endpoint of a broker.
pub struct Api {
    management: Management,
}

impl Api {
    pub async fn new(target: &Target) -> Result<Api, Failure> {
        let hint = "--management, or read the backup store directly with --store";
        let management = Management::with_hint(target, hint).await?;
        Ok(Api { management })
    }

    /// Its address, for messages.
    pub fn address(&self) -> String {
        self.management.address()
    }

    /// Sends a request. If no management API answers, the error says what else does, if that is
    /// known.
    async fn call(
        &self,
        method: Method,
        path: &str,
        body: Option<String>,
    ) -> Result<(StatusCode, Bytes), Failure> {
        let answer = self.management.call(method, path, body).await;
        if answer.is_err() && is_gateway(&self.address()).await {
            let text = format!(
                "a gateway answers at {}, not the management API, which has another port of the broker, usually 9600. Give its \
                 address with --management",
                self.address()
            );
            return Err(Failure::new(Code::Unreachable, text));
        }
        answer
    }

    pub async fn take(&self, id: BackupId) -> Result<(), Failure> {
        self.try_take(id).await?.map_err(|refusal| refusal.failure)
    }

    /// Takes a backup with the next free id, and returns the id.
    pub async fn take_next(&self) -> Result<BackupId, Failure> {
        let all = self.list().await?;
        let highest = all
            .iter()
            .filter_map(|report| report.backup_id.of_api())
            .max();
        let mut id = BackupId::new(highest.unwrap_or(0).saturating_add(1)).min(BackupId::MAX);
        for _ in 1..TAKES_MAX {
            match self.try_take(id).await? {
                Ok(()) => return Ok(id),
                // Only the id of a deleted backup is left, and another client may have taken a
                // backup meanwhile.
                Err(Refused {
                    next: Some(next), ..
                }) if next > id.number => id = BackupId::new(next),
                Err(refused) => return Err(refused.failure),
            }
        }
        self.take(id).await.map(|()| id)
    }

    async fn try_take(&self, id: BackupId) -> Result<Result<(), Refused>, Failure> {
        let body = serde_json::json!({"backupId": id}).to_string();
        let (status, body) = self.call(Method::POST, BACKUPS, Some(body)).await?;
        if status.is_success() {
            return Ok(Ok(()));
        }
        let stale = (status == StatusCode::CONFLICT).then(|| Refusal::read(&body));
        Ok(Err(Refused {
            next: stale.and_then(|refusal| refusal.next_id()),
            failure: refused(status, &body),
        }))
    }

    pub async fn list(&self) -> Result<Vec<Report>, Failure> {
        let (status, body) = self.call(Method::GET, ALL_BACKUPS, None).await?;
        parse(status, &body)
    }

    /// Whether the cluster says that it has no backup store.
    pub async fn lacks_store(&self) -> bool {
        let answer = self.call(Method::GET, BACKUPS, None).await;
        matches!(answer, Ok((StatusCode::BAD_REQUEST, _)))
    }

    /// What happens to the backups by itself; nothing if the broker does not say.
    pub async fn schedule(&self) -> Schedule {
        let answer = self.call(Method::GET, SCHEDULE, None).await;
        let read = answer.and_then(|(status, body)| parse(status, &body));
        read.unwrap_or_default()
    }

    /// What can be restored. Fails with `NotFound` if the broker has no backup store, or does not
    /// expose the endpoint.
    pub async fn recovery(&self) -> Result<RecoveryStatus, Failure> {
        match self.call(Method::GET, RECOVERY, None).await? {
            (status @ (StatusCode::BAD_REQUEST | StatusCode::NOT_FOUND), body) => Err(
                Failure::new(Code::NotFound, refused(status, &body).to_string()),
            ),
            (status, body) => parse(status, &body),
        }
    }

    /// The history of the store, with the log archive since a time.
    pub async fn history(&self, since_ms: Option<u64>) -> Result<Overview, Failure> {
        let query = since_ms.map_or_else(String::new, |ms| format!("?sinceMs={ms}"));
        let path = format!("{TIMELINES}{query}");
        let (status, body) = self.call(Method::GET, &path, None).await?;
        if status == StatusCode::NOT_FOUND {
            let text = "this broker does not expose the backups endpoint. Add --store to read the backup store directly";
            return Err(Failure::new(Code::Refused, text));
        }
        parse(status, &body)
    }

    pub async fn show(&self, id: BackupId) -> Result<Report, Failure> {
        let path = format!("{BACKUPS}/{id}");
        let (status, body) = self.call(Method::GET, &path, None).await?;
        parse(status, &body)
    }

    /// Makes the cluster the owner of its store, and rejects all other branches.
    pub async fn take_over(&self) -> Result<(), Failure> {
        match self
            .call(Method::POST, "/actuator/backupStore/takeOver", None)
            .await?
        {
            (status, _) if status.is_success() => Ok(()),
            (status, body) => Err(refused(status, &body)),
        }
    }

    pub async fn reset_state(&self) -> Result<(), Failure> {
        let (status, body) = self.call(Method::DELETE, STATE, None).await?;
        if status.is_success() {
            return Ok(());
        }
        Err(refused(status, &body))
    }

    pub async fn delete(&self, id: BackupId) -> Result<(), Failure> {
        let path = format!("{BACKUPS}/{id}");
        let (status, body) = self.call(Method::DELETE, &path, None).await?;
        if status.is_success() {
            Ok(())
        } else {
            Err(refused(status, &body))
        }
    }
}

fn parse<T: DeserializeOwned>(status: StatusCode, body: &Bytes) -> Result<T, Failure> {
    if !status.is_success() {
        return Err(refused(status, body));
    }
    serde_json::from_slice(body).map_err(|error| {
        Failure::new(
            Code::Refused,
            format!("the answer does not come from a backups endpoint ({error}). Is --management the address of a broker?"),
        )
    })
}

/// A rejected request for a backup.
struct Refused {
    failure: Failure,
    /// The id to try instead, if the refusal implies one.
    next: Option<u64>,
}

/// The body of an endpoint's error response.
#[derive(Deserialize, Default)]
#[serde(default)]
struct Refusal {
    message: Option<String>,
    failure: Option<String>,
}

impl Refusal {
    fn read(body: &Bytes) -> Refusal {
        serde_json::from_slice(body).unwrap_or_default()
    }

    /// The next id, taken from the message about an id that is too low or reserved.
    fn next_id(&self) -> Option<u64> {
        let number_after = |text: &str| {
            let (_, rest) = self.message.as_deref()?.split_once(text)?;
            let digits = rest.split(|other: char| !other.is_ascii_digit()).next()?;
            digits.parse::<u64>().ok()
        };
        let next = number_after(NEXT_IS).or_else(|| number_after(LATEST_IS)?.checked_add(1));
        next.filter(|next| *next <= BackupId::MAX.number)
    }
}

fn refused(status: StatusCode, body: &Bytes) -> Failure {
    let refusal = Refusal::read(body);
    let message = refusal.message.or(refusal.failure);
    let message = message.unwrap_or_else(|| match status {
        StatusCode::NOT_FOUND => {
            "there is no backups endpoint at this address. Is it the management API's, usually port 9600? If so, the endpoint is \
             switched off (management.endpoint.backups.enabled, management.endpoints.web.exposure.include)"
                .to_owned()
        }
        status => format!("the broker answered {status} without a reason"),
    });
    let code = match status {
        StatusCode::BAD_GATEWAY | StatusCode::SERVICE_UNAVAILABLE | StatusCode::GATEWAY_TIMEOUT => {
            Code::Unreachable
        }
        _ => Code::Refused,
    };
    Failure::new(code, message.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_status_is_read_with_fields_that_are_not_ours() {
        let body = Bytes::from_static(
            br#"{"backupId":3,"state":"COMPLETED","status":"COMPLETED","details":[{"partitionId":1,"state":"COMPLETED",
                "createdAt":"2026-01-01T00:00:00Z","checkpointPosition":17,"new":1}],"partitions":[]}"#,
        );
        let report: Report = parse(StatusCode::OK, &body).unwrap();
        assert_eq!(
            (report.backup_id.number, report.state.as_str()),
            (3, "COMPLETED")
        );
        assert_eq!(report.details[0].checkpoint_position, Some(17));
    }

    #[test]
    fn the_latest_id_is_read_from_the_refusal_of_a_lower_one() {
        let next = |message: &str| {
            let body = serde_json::json!({"message": message}).to_string();
            Refusal::read(&body.into()).next_id()
        };
        let stale = "Requested backup has id 3. The latest backup has id 17. Id of new backups must be higher";
        assert_eq!(next(stale), Some(18));
        assert_eq!(next("The latest backup has id 9223372036854775807."), None);
        assert_eq!(
            next("Requested backup has id 3, which the backup store has already"),
            None
        );
    }

    #[test]
    fn a_page_of_something_else_is_refused() {
        let page = Bytes::from_static(b"<html>");
        assert!(parse::<Report>(StatusCode::OK, &page).is_err());
        assert!(parse::<Report>(StatusCode::NOT_FOUND, &page).is_err());
    }
}
