//! The routes of a standby cluster.

use super::*;

#[tokio::test]
async fn role_change_starts_unless_it_is_a_dry_run() {
    let fake = Arc::new(Fake::default());
    for change in ["promote", "switchover"] {
        for (query, body, status, outcome) in [
            ("", "", 202, "STARTED"),
            ("?dryRun=true", "", 200, "DRY_RUN"),
            ("?dryRun=false", r#"{"dryRun":true}"#, 200, "DRY_RUN"),
        ] {
            let path = format!("/actuator/standby/{change}{query}");
            let (found, report) = call(&fake, "POST", &path, body).await;
            assert_eq!((found, &report["outcome"]), (status, &json!(outcome)));
        }
    }
}

#[tokio::test]
async fn unknown_standby_options_execute_nothing() {
    let fake = Arc::new(Fake::default());
    for (method, target, body) in [
        ("POST", "/promote", r#"{"dryrun":true}"#),
        ("POST", "/promote", r#"{"dryRun":true,"dryRun":false}"#),
        ("POST", "/promote", r#"{"to":"yesterday"}"#),
        ("POST", "/promote", "[]"),
        ("POST", "/promote?to=newest", ""),
        ("POST", "/switchover?dryRun", ""),
        ("POST", "/switchover", r#"{"force":true}"#),
        ("POST", "/switchover", r#"{"timeoutMs":-1}"#),
        ("POST", "/rejoin?dryRun=true", r#"{"force":true}"#),
        ("POST", "/rejoin", r#"{"dryRun":true}"#),
        ("GET", "?broker=1", ""),
        ("GET", "/diverged?timeline=1&process=order", ""),
    ] {
        let (status, error) =
            call(&fake, method, &format!("/actuator/standby{target}"), body).await;
        assert_eq!(status, 400, "{target} {body}: {error}");
    }
}

#[tokio::test]
async fn healthy_node_need_not_be_active() {
    for (is_active, status) in [(false, 503), (true, 200)] {
        let fake = Arc::new(Fake {
            is_active,
            ..Fake::default()
        });
        assert_eq!(call(&fake, "GET", "/actuator/health", "").await.0, 200);
        assert_eq!(
            call(&fake, "GET", "/actuator/health/active", "").await.0,
            status
        );
    }
}
