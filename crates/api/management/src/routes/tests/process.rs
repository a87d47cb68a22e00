//! Paths that every node has, and requests that a gateway forwards.

use super::*;

#[tokio::test]
async fn loggers_have_the_shapes_of_springs_actuator() {
    let fake = Arc::new(Fake::default());
    let (status, all) = call(&fake, "GET", "/actuator/loggers", "").await;
    assert_eq!(status, 200);
    assert_eq!(
        all,
        json!({
            "levels": ["OFF", "ERROR", "WARN", "INFO", "DEBUG", "TRACE"],
            "loggers": {"ROOT": {"effectiveLevel": "INFO"}},
            "groups": {},
        })
    );
    let root = "/actuator/loggers/ROOT";
    let (_, one) = call(&fake, "GET", root, "").await;
    assert_eq!(one, json!({"effectiveLevel": "INFO"}));
    for (path, body, expected) in [
        (root, r#"{"configuredLevel": "debug"}"#, 204),
        (root, r#"{"configuredLevel": null}"#, 204),
        (root, "{}", 204),
        (root, r#"{"configuredLevel": "LOUD"}"#, 400),
        (root, r#"{"configuredLevel": 1}"#, 400),
        (root, "", 400),
        ("/actuator/loggers/nobody", "{}", 404),
    ] {
        let (status, _) = call(&fake, "POST", path, body).await;
        assert_eq!(status, expected, "{path} {body}");
    }
    assert_eq!(
        call(&fake, "GET", "/actuator/loggers/nobody", "").await.0,
        404
    );
}

#[tokio::test]
async fn concurrent_requests_are_limited_and_probes_are_not() {
    let fake = Arc::new(Fake {
        silent: true,
        ..Fake::default()
    });
    let loggers = Arc::<FakeLoggers>::default();
    let api = Api::of_broker(
        fake.clone(),
        fake,
        loggers,
        &everything(),
        Duration::from_secs(60),
    );
    let ask = |method: &str, path: &str| {
        let request = Request::builder().method(method).uri(path);
        api.router
            .clone()
            .oneshot(request.body(Body::empty()).unwrap())
    };
    // These requests use a partition that does not answer.
    let mut waiting: Vec<_> = (0..REQUESTS_MAX)
        .map(|_| Box::pin(ask("POST", "/actuator/backups/7")))
        .collect();
    for one in &mut waiting {
        assert!(futures::poll!(one.as_mut()).is_pending());
    }
    let refused = ask("GET", "/actuator/cluster").await.unwrap();
    assert_eq!(refused.status(), 503);
    assert_eq!(ask("GET", "/actuator/health").await.unwrap().status(), 200);
    drop(waiting);
    assert_eq!(ask("GET", "/actuator/cluster").await.unwrap().status(), 200);
}

#[tokio::test]
async fn requests_that_come_too_fast_are_refused_and_probes_never() {
    let fake = Arc::new(Fake::default());
    let loggers = Arc::<FakeLoggers>::default();
    let api = Api::of_broker(
        fake.clone(),
        fake,
        loggers,
        &everything(),
        Duration::from_secs(60),
    );
    let ask = async |path: &str| {
        let request = Request::builder().uri(path).body(Body::empty()).unwrap();
        let answer = api.router.clone().oneshot(request).await.unwrap();
        answer.status().as_u16()
    };
    let end = Instant::now() + Duration::from_secs(60);
    loop {
        match ask("/actuator/cluster").await {
            200 => assert!(Instant::now() < end, "nothing is too fast"),
            status => break assert_eq!(status, 429),
        }
    }
    for path in ["/actuator/health", "/actuator/prometheus"] {
        assert_eq!(ask(path).await, 200, "{path}");
    }
}

/// A gateway that forwards requests to the broker's API in it, or finds no broker.
struct FakeGateway(Option<Api>);

impl Node for FakeGateway {
    fn health(&self) -> Health {
        Health {
            started: true,
            is_past_elections: false,
            ready: true,
            alive: true,
        }
    }
    fn is_active(&self) -> bool {
        self.0.is_some()
    }
    fn conditions(&self) -> Vec<skep_admin::conditions::Condition> {
        let alone = self.0.is_none().then(|| "no broker".to_owned());
        skep_admin::conditions::Kind::Membership.each(alone)
    }
    fn metrics(&self) -> String {
        String::new()
    }
}

impl Link for FakeGateway {
    fn send(
        &self,
        asked: Asked,
        _: Access,
        _: std::time::Duration,
    ) -> BoxFuture<'_, Result<Answered, RequestError>> {
        Box::pin(async move {
            match &self.0 {
                Some(broker) => Ok(broker.answer(asked).await),
                None => Err(RequestError::NoLeader("nobody is there".to_owned())),
            }
        })
    }
}

#[tokio::test]
async fn standalone_gateway_relays_only_broker_requests() {
    let fake = scaling::with(scaling::changing(2));
    let time_limit = Duration::from_secs(60);
    let loggers = || Arc::<FakeLoggers>::default();
    let broker = Api::of_broker(
        fake.clone(),
        fake.clone(),
        loggers(),
        &everything(),
        time_limit,
    );
    let gateway = |broker: Option<Api>| {
        let node = Arc::new(FakeGateway(broker));
        Api::of_gateway(node.clone(), node, loggers(), &everything(), time_limit)
    };
    for (method, path, body) in [
        ("POST", "/actuator/backups", r#"{"backupId": 7}"#),
        ("POST", "/actuator/backups/7", ""),
        ("GET", "/actuator/backups/7", ""),
        ("GET", "/actuator/backups", ""),
        ("GET", "/actuator/backupRuntime/8", ""),
        ("DELETE", "/actuator/backups/7", ""),
        ("GET", "/actuator/cluster", ""),
        ("PATCH", "/actuator/cluster", "{}"),
        ("POST", "/actuator/cluster/brokers", "[0]"),
        ("POST", "/actuator/cluster/brokers/2", ""),
        ("DELETE", "/actuator/cluster/brokers/0/partitions/1", ""),
        ("GET", "/actuator/cluster/changes/1000", ""),
        ("DELETE", "/actuator/cluster/changes/1000", ""),
        ("POST", "/actuator/rebalance", ""),
    ] {
        let ask = |api: Api| async move {
            let request = Request::builder().method(method).uri(path);
            let request = request.body(Body::from(body.to_owned())).unwrap();
            let response = api.router.oneshot(request).await.unwrap();
            let status = response.status().as_u16();
            (
                status,
                response.into_body().collect().await.unwrap().to_bytes(),
            )
        };
        let relayed = ask(gateway(Some(broker.clone()))).await;
        // Executing other methods twice gives different answers.
        if method == "GET" {
            assert_eq!(relayed, ask(broker.clone()).await, "{method} {path}");
        }
        let expected: &[u16] = match (method, path) {
            ("POST", "/actuator/backups") => &[202],
            ("POST", "/actuator/backups/7") => &[409],
            ("GET", "/actuator/backupRuntime/8") => &[404],
            ("PATCH", _) => &[202],
            _ if path.contains("/cluster/brokers") => &[202],
            _ if path.contains("/cluster/changes") => &[200],
            ("DELETE", _) | ("POST", "/actuator/rebalance") => &[204],
            _ => &[200],
        };
        assert!(
            expected.contains(&relayed.0),
            "{method} {path}: {relayed:?}"
        );
        let (status, _) = ask(gateway(None)).await;
        assert_eq!(status, 502, "{method} {path}");
        let (status, _) = ask(gateway(Some(remote::of(&fake)))).await;
        assert_eq!(status, 404, "the broker does not expose {path}");
    }
    let asked = Asked {
        method: "POST".to_owned(),
        target: "/actuator/loggers/ROOT".to_owned(),
        body: b"{}".to_vec(),
    };
    assert_eq!(broker.answer(asked).await.status, 503, "it is not typed");
}

#[tokio::test]
async fn health_details_can_be_hidden() {
    let (node, loggers) = (Arc::new(FakeGateway(None)), Arc::<FakeLoggers>::default());
    let api = Api::of_gateway(
        node.clone(),
        node,
        loggers,
        &everything(),
        Duration::from_secs(60),
    );
    for (api, is_shown) in [(api.clone(), true), (api.without_health_details(), false)] {
        for path in ["/actuator/health", "/actuator/health/liveness"] {
            let request = Request::get(path).body(Body::empty()).unwrap();
            let response = api.router.clone().oneshot(request).await.unwrap();
            let body = response.into_body().collect().await.unwrap().to_bytes();
            assert_eq!(
                String::from_utf8_lossy(&body).contains("no broker"),
                is_shown
            );
        }
    }
}
