//! What gateways of earlier releases ask of a broker for their REST clients.

use super::*;

pub async fn ask(api: &Api, method: &str, target: &str, body: &str) -> (u16, Value) {
    let asked = Asked {
        method: method.to_owned(),
        target: target.to_owned(),
        body: body.as_bytes().to_vec(),
    };
    let Answered { status, body } = api.answer(asked).await;
    (status, serde_json::from_slice(&body).unwrap_or(Value::Null))
}

pub fn of(fake: &Arc<Fake>) -> Api {
    let nothing = Exposure::of(|_| false);
    let loggers = Arc::<FakeLoggers>::default();
    Api::of_broker(
        fake.clone(),
        fake.clone(),
        loggers,
        &nothing,
        Duration::from_secs(30),
    )
}

#[tokio::test]
async fn clients_take_find_and_delete_backups_whatever_is_exposed() {
    let fake = Arc::new(Fake::default());
    let api = of(&fake);
    let path = "/v2/backups/runtime";
    let seven = r#"{"backupId": 7}"#;
    assert_eq!(ask(&api, "POST", path, seven).await.0, 202);
    let (status, body) = ask(&api, "POST", path, seven).await;
    assert_eq!(status, 409, "{body}");
    let mut seventy = completed(70);
    seventy.details[0].stored_bytes = Some(3);
    seventy.details[0].new_bytes = Some(2);
    seventy.details[1].stored_bytes = Some(4);
    *fake.stored.lock().unwrap() = vec![completed(7), seventy];
    let (_, all) = ask(&api, "GET", "/v2/backups/runtime?prefix=70", "").await;
    assert_eq!(all[0]["backupId"], 70);
    let sizes = [&all[0]["storedBytes"], &all[0]["newBytes"]];
    assert_eq!(sizes, [&json!(7), &Value::Null], "as far as all parts tell");
    assert_eq!(all[0]["details"][1]["checkpointPosition"], 9);
    let one = "/v2/backups/runtime/7";
    assert_eq!(ask(&api, "GET", one, "").await.1["state"], "COMPLETED");
    assert_eq!(ask(&api, "DELETE", one, "").await.0, 204);
    assert_eq!(ask(&api, "GET", one, "").await.0, 404);
    assert_eq!(call(&fake, "GET", path, "").await.0, 404, "on other ports");
}

#[tokio::test]
async fn the_latest_checkpoint_and_backup_of_partitions_are_told() {
    let fake = Arc::new(Fake::default());
    fake.latest.lock().unwrap().extend([(1, 8), (2, 7)]);
    *fake.stored.lock().unwrap() = vec![completed(6), completed(7)];
    let (_, state) = ask(&of(&fake), "GET", "/v2/backups/runtime/state", "").await;
    let time = "2022-09-26T14:57:17.914Z";
    let of_7 = |partition: u32| json!({"partitionId": partition, "checkpointId": 7, "checkpointPosition": 9, "createdAt": time});
    let of_8 =
        json!({"partitionId": 1, "checkpointId": 8, "checkpointPosition": null, "createdAt": null});
    assert_eq!(state["checkpointStates"], json!([of_8, of_7(2)]));
    assert_eq!(state["backupStates"], json!([of_7(1), of_7(2)]));
}

#[tokio::test]
async fn failures_have_the_status_of_the_rest_api() {
    let fake = Arc::new(Fake::default());
    let api = of(&fake);
    let text = || "x".to_owned();
    for (error, expected) in [
        (RequestError::NoStore, 403),
        (RequestError::NoLeader(text()), 503),
        (RequestError::Exhausted(text()), 503),
        (RequestError::Lost(text()), 504),
        (RequestError::Timeout(text()), 504),
        (RequestError::Failed(text()), 500),
    ] {
        let message = error.message();
        *fake.failure.lock().unwrap() = Some(error);
        for (method, path, body) in [
            ("POST", "", r#"{"backupId": 7}"#),
            ("GET", "", ""),
            ("GET", "/state", ""),
            ("GET", "/7", ""),
            ("DELETE", "/7", ""),
        ] {
            let path = format!("/v2/backups/runtime{path}");
            let (status, body) = ask(&api, method, &path, body).await;
            assert_eq!((status, &body["message"]), (expected, &json!(message)));
        }
    }
}

#[tokio::test]
async fn a_broker_tells_other_nodes_how_it_is() {
    let (status, report) = ask(&of(&Arc::default()), "GET", "/v2/brokers/own", "").await;
    assert_eq!((status, &report["release"]), (200, &json!("1.2.3")));
    assert_eq!(report["logBytes"], 7);
}
