//! What happens to the backups by itself.

use super::*;

#[tokio::test]
async fn the_next_backup_and_failures_are_told() {
    let fake = Arc::default();
    let (status, told) = call(&fake, "GET", "/actuator/backupSchedule", "").await;
    let expected = json!({"nextBackupAt": "2026-01-31T00:00:00Z", "millisecondsBehind": 4200, "failuresInARow": 2, "deletesBackups": false});
    assert_eq!((status, told), (200, expected));
    *fake.failure.lock().unwrap() = Some(RequestError::NoStore);
    let (status, told) = call(&fake, "GET", "/actuator/backupSchedule", "").await;
    assert_eq!(status, 400, "{told}");
}
