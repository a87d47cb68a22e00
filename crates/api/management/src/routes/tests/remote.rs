//! Admin requests between nodes.

use skep_admin::{
    BackupId, DeleteBackup, GetBackup, GetBackupState, GetBroker, GetStoreKey, ListBackups,
    TakeBackup,
};

use super::*;

/// A broker that exposes no endpoint.
pub fn of(fake: &Arc<Fake>) -> Api {
    let (nothing, loggers) = (Exposure::of(|_| false), Arc::<FakeLoggers>::default());
    let timeout = Duration::from_secs(30);
    Api::of_broker(fake.clone(), fake.clone(), loggers, &nothing, timeout)
}

async fn ask(api: &Api, method: &str, target: &str, body: &str) -> (u16, Value) {
    let asked = Asked {
        method: method.to_owned(),
        target: target.to_owned(),
        body: body.as_bytes().to_vec(),
    };
    let Answered { status, body } = api.answer(asked).await;
    (status, serde_json::from_slice(&body).unwrap())
}

struct Direct(Api);

impl Link for Direct {
    fn send(&self, asked: Asked, _: Access, _: Duration) -> BoxFuture<'_, Reply<Answered>> {
        Box::pin(async { Ok(self.0.answer(asked).await) })
    }
}

#[tokio::test]
async fn remote_brokers_answer_like_the_local_one() {
    let fake = Arc::new(Fake::default());
    let admin = remote_admin(Arc::new(Direct(of(&fake))));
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
