//! Limits of requests about log levels.

use super::*;

#[tokio::test]
async fn logger_requests_are_rate_limited_and_probes_are_not() {
    let node: Arc<Fake> = Arc::default();
    let loggers = Arc::<FakeLoggers>::default();
    let api = Api::of_broker(
        node.clone(),
        node,
        loggers,
        &everything(),
        Duration::from_secs(30),
    );
    let mut refused = false;
    for _ in 0..100_000 {
        let asked = request("GET", "/actuator/loggers/ROOT");
        let response = api.router.clone().oneshot(asked).await.unwrap();
        refused = response.status() == StatusCode::TOO_MANY_REQUESTS;
        if refused {
            break;
        }
        assert_eq!(response.status(), StatusCode::OK);
    }
    assert!(refused, "as many as anybody liked were answered");
    for path in ["/actuator/health/liveness", "/actuator/partitions"] {
        let response = api
            .router
            .clone()
            .oneshot(request("GET", path))
            .await
            .unwrap();
        assert_eq!(response.status(), StatusCode::OK, "{path}");
    }
}

#[tokio::test]
async fn too_many_logger_levels_are_refused_with_advice() {
    let fake = Arc::default();
    let body = r#"{"configuredLevel":"DEBUG"}"#;
    let (status, told) = call(&fake, "POST", "/actuator/loggers/one.more", body).await;
    assert_eq!(status, 400);
    let message = told["message"].as_str().unwrap();
    assert!(message.contains("100 loggers"), "{message}");
    assert!(message.contains("configuredLevel null"), "{message}");
}
