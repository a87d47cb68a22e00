//! Admin requests between nodes of the same and of different releases.

use skep_admin::{
    BackupId, DeleteBackup, GetBackup, GetBackupState, GetBroker, GetStoreKey, ListBackups,
    ResetBackupState, TakeBackup,
};

use super::clients::{ask, of};
use super::*;

/// A broker that does not know the paths with these prefixes.
struct Release(Api, &'static [&'static str]);

impl Link for Release {
    fn send(
        &self,
        mut asked: Asked,
        _: Access,
        _: std::time::Duration,
    ) -> BoxFuture<'_, Reply<Answered>> {
        if self.1.iter().any(|prefix| asked.target.starts_with(prefix)) {
            asked.target = "/unknown".to_owned();
        }
        Box::pin(async { Ok(self.0.answer(asked).await) })
    }

    fn is_upgraded(&self) -> bool {
        false
    }
}

#[tokio::test]
async fn remote_brokers_answer_like_the_local_one() {
    for unknown in [&["/v2", "/actuator"][..], &["/admin"]] {
        let fake = Arc::new(Fake::default());
        let admin = remote_admin(Arc::new(Release(of(&fake), unknown)));
        admin.call(TakeBackup { id: 7 }).await.unwrap();
        *fake.stored.lock().unwrap() = vec![completed(7), completed(80)];
        let prefix = "8".to_owned();
        let requests: [skep_admin::Request; _] = [
            TakeBackup { id: 7 }.into(),
            GetBackup {
                id: BackupId::new(7),
            }
            .into(),
            ListBackups { prefix }.into(),
            GetBackupState {}.into(),
            GetBroker {}.into(),
            GetStoreKey {}.into(),
        ];
        for request in requests {
            let expected = fake.execute(request.clone()).await;
            assert_eq!(admin.execute(request).await, expected);
        }
        admin
            .call(DeleteBackup {
                id: BackupId::new(7),
            })
            .await
            .unwrap();
        assert_eq!(*fake.stored.lock().unwrap(), [completed(80)]);
    }
}

#[tokio::test]
async fn a_missing_backup_differs_from_a_missing_operation() {
    let without = |unknown| remote_admin(Arc::new(Release(of(&Arc::default()), unknown)));
    let missing = without(&["/admin"])
        .call(GetBackup {
            id: BackupId::new(8),
        })
        .await;
    assert!(matches!(missing, Err(RequestError::NotFound(_))));
    let unknown = without(&["/admin", "/v2"])
        .call(GetBackup {
            id: BackupId::new(8),
        })
        .await;
    assert_eq!(unknown, Err(RequestError::Unsupported));
    let unknown = without(&["/admin"]).call(ResetBackupState {}).await;
    assert_eq!(unknown, Err(RequestError::Unsupported));
}

#[tokio::test]
async fn typed_requests_have_the_documented_format() {
    let api = of(&Arc::default());
    for (request, expected) in [
        (
            json!({"takeBackup": {"id": 7}}),
            json!({"Ok": {"takeBackup": null}}),
        ),
        (
            json!({"takeBackup": {"id": 8, "later": true}}),
            json!({"Err": "unsupported"}),
        ),
        (json!({"later": {}}), json!({"Err": "unsupported"})),
    ] {
        let body = json!({ "request": request }).to_string();
        assert_eq!(ask(&api, "POST", "/admin/1", &body).await, (200, expected));
    }
}

#[tokio::test]
async fn an_earlier_coordinator_cannot_begin_an_undo() {
    let order = r#"{"order":"promise","id":"2","incarnation":"00","decidedBy":2,"undone":"1"}"#;
    let (status, body) = ask(&of(&Arc::default()), "POST", "/v2/restore/orders", order).await;
    assert_eq!(status, 409, "{body}");
}
