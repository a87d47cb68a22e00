//! Resets of the backup state that are refused or interrupted.

use super::*;

const STATE: &str = "/actuator/backupRuntime/state";

fn begin_upload(fake: &Fake, id: u64) {
    let running = KnownBackup {
        id: BackupId::new(id),
        created_at_ms: 1,
        position: 1,
        failure: None,
    };
    fake.known.lock().unwrap().insert(2, vec![running]);
}

#[tokio::test]
async fn a_running_backup_prevents_a_reset() {
    let fake = Arc::new(Fake::default());
    begin_upload(&fake, 900);
    fake.latest.lock().unwrap().extend([(1, 900), (2, 900)]);
    let (status, body) = call(&fake, "DELETE", STATE, "").await;
    assert_eq!(status, 409);
    assert!(body.to_string().contains("backup 900"), "{body}");
    assert_eq!(fake.latest.lock().unwrap().len(), 2);
}

#[tokio::test]
async fn the_next_backup_completes_an_interrupted_reset() {
    let fake = Arc::new(Fake::default());
    fake.latest.lock().unwrap().extend([(1, 900), (2, 900)]);
    fake.begin_generation(1, 1).await.unwrap();
    assert_eq!(call(&fake, "POST", "/actuator/backups/2", "").await.0, 200);
    assert_eq!(*fake.latest.lock().unwrap(), [(1, 2), (2, 2)].into());
}

#[tokio::test]
async fn a_backup_that_raced_with_a_reset_keeps_its_id() {
    let fake = Arc::new(Fake::default());
    assert_eq!(call(&fake, "DELETE", STATE, "").await.0, 204);
    begin_upload(&fake, 7);
    assert_eq!(call(&fake, "POST", "/actuator/backups/7", "").await.0, 409);
    assert_eq!(call(&fake, "POST", "/actuator/backups/8", "").await.0, 200);
}
