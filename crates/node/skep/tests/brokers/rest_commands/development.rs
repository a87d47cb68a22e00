//! The commands for developing a process: deploy, start, work, feel and evaluate.

use serde_json::json;

use super::Site;
use crate::common::{Place, Running, SKEP};

impl Site {
    pub(super) fn has(&self, arguments: &[&str], expected: &[&str]) {
        let text = self.skep(arguments);
        assert!(
            expected.iter().all(|part| text.contains(part)),
            "{arguments:?}: {text}"
        );
    }

    /// Runs a shell script for one job of the type `k`.
    fn work_with(&self, options: &[&str], script: &str) -> String {
        self.skep(
            &[
                &["work", "k", "--max", "1"],
                options,
                &["--", "sh", "-c", script],
            ]
            .concat(),
        )
    }
}

#[test]
fn dry_run_checks_files_without_a_broker() {
    let place = Place::without_store(1);
    place.skep(&["init"]);
    let text = place.skep(&["deploy", "--dry-run", "models"]);
    assert!(
        text.matches("Would deploy").count() == 4 && !text.contains("warning"),
        "{text}"
    );
    let text = place.skep(&["deploy", "--dry-run", "models/expense.bpmn"]);
    assert_eq!(text.matches("could not be looked up").count(), 3, "{text}");
    let model = place.directory.path().join("models/expense.bpmn");
    let xml = std::fs::read_to_string(&model).unwrap();
    std::fs::write(&model, xml.replace("=approved", "=approved and")).unwrap();
    let (code, text) = place.fails(&["deploy", "--dry-run", "models"]);
    assert!(code == 6 && text.contains("was-approved"), "{text}");
}

#[test]
fn deployment_warns_of_what_is_neither_included_nor_deployed() {
    let site = Site::new();
    site.skep(&["init"]);
    site.skep(&["deploy", "--dry-run", "models"]);
    site.skep(&["deploy", "models/expense-claim.form"]);
    let text = site.skep(&["deploy", "models/expense.bpmn"]);
    for expected in [
        "Deployed process expense version 1",
        "element approve of expense.bpmn needs form expense-approval, which was not found",
        "needs decision expense-policy, which was not found",
    ] {
        assert!(
            text.contains(expected) && !text.contains("expense-claim"),
            "{text}"
        );
    }
}

#[test]
fn watch_deploys_each_change_and_survives_a_mistake() {
    let site = Site::new();
    site.skep(&["init"]);
    let model = site.place.directory.path().join("models/expense.bpmn");
    let xml = std::fs::read_to_string(&model).unwrap();
    let mut shell = site.place.command("sh");
    shell.args(["-c", "exec \"$0\" deploy --watch models 2>&1", SKEP]);
    let mut watch = Running::spawn_until(&mut shell, "process expense version 1");
    std::fs::write(&model, xml.replace("=approved", "=approved and")).unwrap();
    watch.await_line("was-approved");
    std::fs::write(&model, xml.replace("Pay out", "Refund")).unwrap();
    watch.await_line("process expense version 2");
}

#[test]
fn start_waits_for_the_result_or_says_that_the_instance_runs() {
    let site = Site::new();
    let start = [
        "start",
        "work",
        "--wait",
        "--variables",
        r#"{"kind": "k", "n": 12345678901234567}"#,
    ];
    let place = &site.place;
    std::thread::scope(|scope| {
        scope.spawn(|| place.skep(&["work", "k", "--max", "1", "--variables", r#"{"done": 1}"#]));
        site.has(
            &start,
            &["Completed instance", r#""done":1"#, "12345678901234567"],
        );
    });
    let (code, text) = site
        .place
        .fails(&[&start[..], &["--timeout", "2s"]].concat());
    assert!(code == 9 && text.contains("not cancelled"), "{text}");
    assert_eq!(site.json(&["instances", "work", "active"]).len(), 1);
}

#[test]
fn command_gets_variables_on_its_input_and_returns_new_ones() {
    let site = Site::new();
    // Larger than a pipe's buffer, and with what a shell would run.
    let text = format!("$(touch owned) {}", "x".repeat(100_000));
    let key = site.start("work", json!({"kind": "k", "text": text}));
    let script = r#"cat >input; echo "{\"instance\": \"$SKEP_PROCESS_INSTANCE_KEY\", \"headers\": $SKEP_JOB_HEADERS}""#;
    assert_eq!(site.work_with(&[], script), "Completed 1 job of type k\n");
    let root = site.place.directory.path();
    let input: serde_json::Value =
        serde_json::from_slice(&std::fs::read(root.join("input")).unwrap()).unwrap();
    assert!(input["text"] == text && !root.join("owned").exists());
    site.has(
        &["variables", &key, "instance", "headers"],
        &[&format!("\"{key}\""), "yellow"],
    );
}

#[test]
fn failing_command_uses_a_retry_but_a_missing_one_does_not() {
    let site = Site::new();
    site.start("work", json!({"kind": "k"}));
    let job = || site.json(&["jobs", "k"]).remove(0);
    let retries = job()["retries"].as_i64().unwrap();
    let (code, text) = site.place.fails(&["work", "k", "--", "./missing"]);
    assert!(code == 2 && job()["retries"] == retries, "{text}");
    assert!(
        site.work_with(&[], "echo no money >&2; exit 1")
            .contains("; 1 failure")
    );
    assert!(job()["retries"] == retries - 1 && job()["errorMessage"] == "no money");
    // Its effects have happened, so it is not retried.
    site.work_with(&[], "echo paid");
    site.has(&["incidents"], &["is not one JSON"]);
    site.has(
        &[
            "incidents",
            "retry",
            "--process",
            "work",
            "--yes",
            "--wait",
            "0s",
        ],
        &["1 waits for a worker"],
    );
    site.has(&["jobs", "k"], &["WAITING"]);
    site.work_with(&["--timeout", "100ms"], "tail -f /dev/null | cat");
    site.has(&["incidents"], &["did not end within"]);
}

#[test]
fn jobs_are_failed_or_throw_errors() {
    let site = Site::new();
    for _ in 0..3 {
        site.start("work", json!({"kind": "k"}));
    }
    assert!(
        site.work_with(&["--throw", "3=DECLINED"], "exit 3")
            .contains("; 1 BPMN error")
    );
    site.skep(&["work", "k", "--max", "1", "--throw", "EXPIRED"]);
    site.has(
        &["incidents", "--cause", "error event"],
        &["DECLINED", "EXPIRED"],
    );
    site.skep(&[
        "work",
        "k",
        "--max",
        "1",
        "--fail",
        "closed",
        "--backoff",
        "1h",
    ]);
    site.has(&["jobs", "k", "--failed"], &["closed"]);
}

#[test]
fn commands_run_in_parallel_and_finish_after_an_interrupt() {
    let site = Site::new();
    for _ in 0..3 {
        site.start("work", json!({"kind": "k"}));
    }
    let mut shell = site.place.command("sh");
    let script = "echo begun >&2; until [ -e go ]; do sleep 0.05; done";
    shell.args([
        "-c",
        "exec \"$0\" work k --parallel 2 -- sh -c \"$1\" 2>&1",
        SKEP,
        script,
    ]);
    let mut worker = Running::spawn_until(&mut shell, "begun");
    worker.await_line("begun");
    worker.begin_to_stop("TERM");
    worker.line("Waiting for running commands");
    std::fs::write(site.place.directory.path().join("go"), "").unwrap();
    worker.await_line("Completed 2 jobs");
    assert_eq!(worker.ended(), Some(0));
    site.has(&["jobs", "k"], &["WAITING"]);
}

#[test]
fn expressions_and_decisions_are_evaluated() {
    let site = Site::new();
    assert_eq!(
        site.skep(&["feel", "-1 + 12345678901234567890"]),
        "12345678901234567889\n"
    );
    site.has(&["feel", "=nothing"], &["warning", "null"]);
    assert_eq!(site.place.fails(&["feel", "1 +"]).0, 6);
    let key = site.start("work", json!({"kind": "k", "amount": 20, "iban": "DE02"}));
    site.skep(&["instances", "cancel", &key]);
    let sum = [
        "feel",
        "amount + fee",
        "--instance",
        &key,
        "--variables",
        r#"{"fee": 1}"#,
    ];
    assert_eq!(site.skep(&sum), "21\n");
    let (_, text) = site.place.fails(&["feel", "iban", "--instance", &key]);
    assert!(
        text.contains("is hidden") && !text.contains("DE02"),
        "{text}"
    );

    site.skep(&["init"]);
    site.skep(&["deploy", "models"]);
    let decided = site.place.insist(&[
        "decisions",
        "evaluate",
        "expense-policy",
        "--variables",
        r#"{"amount": 5}"#,
    ]);
    assert_eq!(decided, "false\n");
    assert_eq!(site.place.fails(&["decisions", "evaluate", "unknown"]).0, 5);
}
