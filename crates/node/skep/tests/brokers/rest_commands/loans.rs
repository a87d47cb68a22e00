//! Daily work from the command line, on a process with user tasks, a join and a called process.

use serde_json::json;

use super::{Site, key_of};

fn site() -> Site {
    let site = Site::new();
    std::fs::write(
        site.place.directory.path().join("loan.bpmn"),
        include_str!("loan.bpmn"),
    )
    .unwrap();
    site.skep(&["deploy", "loan.bpmn"]);
    site
}

impl Site {
    /// Starts a loan whose called instance has an incident.
    pub(super) fn blocked_loan(&self) -> String {
        let key = self.start("loan", json!({"kind": "failing", "amount": 900}));
        let wanted = json!({"type": "failing", "timeout": 60_000, "maxJobsToActivate": 1});
        let jobs = self.post("/jobs/activation", &wanted);
        let job = jobs["jobs"][0]["jobKey"].as_str().unwrap();
        let failure = json!({"retries": 0, "errorMessage": "Connection refused"});
        self.post(&format!("/jobs/{job}/failure"), &failure);
        key
    }

    /// The key of the only task that the options select.
    #[track_caller]
    fn task(&self, options: &[&str]) -> String {
        let found = self.json(&[&["tasks"], options].concat());
        assert_eq!(found.len(), 1, "{found:?}");
        found[0]["userTaskKey"].as_str().unwrap().to_owned()
    }

    #[track_caller]
    pub(super) fn prints(&self, arguments: &[&str], expected: &str) {
        let text = self.skep(arguments);
        assert!(text.contains(expected), "{text}");
    }

    #[track_caller]
    pub(super) fn refuses(&self, arguments: &[&str], code: i32, expected: &str) {
        let (actual, text) = self.place.fails(arguments);
        assert!(
            actual == code && text.contains(expected),
            "{actual}: {text}"
        );
    }
}

#[test]
fn instances_are_found_by_the_consoles_words() {
    let site = site();
    let blocked = site.blocked_loan();
    let variables = r#"{"kind": "k", "amount": 7000.50, "customer": {"name": "Eva M\u00fcller"}}"#;
    let started = site.skep(&[
        "start",
        "loan",
        "--business-id",
        "LN-4010",
        "--variables",
        variables,
    ]);
    let eva = started.split(' ').nth(2).unwrap();
    for (words, expected) in [
        (&["stuck"][..], &*blocked),
        (
            &["amount<1000", "amount>=900", "element:sign", "after:1h"],
            &blocked,
        ),
        (&["amount!=7000.5", "active", "completed"], &blocked),
        (&["ln-4010"], eva),
        (&["kind!=FAIL*", "at:sign contract", "text:eva*"], eva),
        (&["amount=7000.5"], eva),
        (&["customer.name=eva müller"], eva),
        (&["customer=*Müller*"], eva),
        (&["Eva Müller", "sign contract"], eva),
    ] {
        let found = site.json(&[&["instances", "loan APPLICATION"], words].concat());
        assert_eq!(
            found.iter().map(key_of).collect::<Vec<_>>(),
            [expected],
            "{words:?}"
        );
    }
    assert_eq!(
        site.json(&["instances", "work", "connection refused"])
            .len(),
        1
    );
    assert!(
        site.json(&["instances", "completed", "--state", "active"])
            .is_empty()
    );
    assert_eq!(
        site.json(&["instances", "process:loan application"]).len(),
        2
    );
    site.prints(&["variables", eva], "Eva Müller");
    site.refuses(&["instances", "amount>much"], 2, "expected a number");
    // What a search finds by similarity is not cancelled.
    for word in ["Eva Müller", "application", "kind=K", "completed"] {
        site.prints(
            &["instances", "cancel", word, "--yes"],
            "No running instance",
        );
    }
    site.prints(
        &[
            "instances",
            "cancel",
            "business:LN-4010",
            "amount>5000",
            "customer.name=Eva Müller",
        ],
        &format!("Cancelled instance {eva}"),
    );
}

#[test]
fn called_and_suspended_instances_are_accounted_for() {
    let site = site();
    let (first, second) = (site.blocked_loan(), site.blocked_loan());
    site.post(
        &format!("/process-instances/{second}/suspension"),
        &json!({}),
    );
    let table = site.skep(&["processes"]);
    let rows = table
        .lines()
        .skip(1)
        .map(|row| row.split_whitespace().collect::<Vec<_>>());
    let counts: Vec<_> = rows.map(|row| row[row.len() - 4..].join(" ")).collect();
    assert_eq!(counts, ["0 0 1 1", "0 0 0 0", "0 2 0 0"], "{table}");
    assert_eq!(site.json(&["processes", "APPLI"]).len(), 1);
    site.prints(
        &["instances", &first],
        "ACTIVE, incident in called instance",
    );
    site.prints(&["instances", "show", &second], "\n  waits to be resumed\n");
    site.prints(&["incidents", "--process", "loan"], "block 2 instances");
    site.refuses(
        &["instances", "cancel", "work", "--yes"],
        6,
        "skipped 2 called instances",
    );

    let retry = |key| {
        [
            "incidents",
            "retry",
            "--instance",
            key,
            "--yes",
            "--wait",
            "0s",
        ]
    };
    site.prints(&retry(&first), "\n1 waits for a worker");
    let left = site.json(&["instances", "work", "incident"]);
    assert_eq!(left[0]["parentProcessInstanceKey"], second);
    let called = key_of(&left[0]);
    site.post(
        &format!("/process-instances/{called}/suspension"),
        &json!({}),
    );
    site.refuses(&retry(called), 6, "suspended");
    site.prints(
        &["instances", "cancel", "*", "--yes"],
        "Cancelled 2 instances",
    );
}

#[test]
fn both_kinds_of_user_tasks_are_listed_and_completed() {
    let site = site();
    let loan = site.start("loan", json!({"kind": "k"}));
    site.prints(&["tasks"], "  Sign contract  loan ");
    site.prints(&["tasks", "--limit", "1"], "\n1 of 2;");
    let (review, sign) = (
        site.task(&["--unassigned"]),
        site.task(&["--assignee", "ann"]),
    );
    assert_eq!(site.task(&["--group", "credit"]), review);
    assert_eq!(site.task(&["--group", "legal"]), sign);
    site.skep(&["tasks", "complete", &review]);
    for line in [
        "\n  join (parallel gateway)\n    waits for a token from sign 'Sign contract'; 1 token arrived from review",
        "\n    time limit at 2",
        "Z (late 'Too late')\n",
        &format!("waits for a user to complete user task {sign}"),
    ] {
        site.prints(&["instances", "show", &loan], line);
    }
    site.skep(&[
        "tasks",
        "complete",
        &sign,
        "--variables",
        r#"{"n": 12345678901234567890123}"#,
    ]);
    site.prints(&["variables", &loan], "12345678901234567890123");
    let service_job = site.json(&["jobs", "k"]);
    for key in [&review, &sign, service_job[0]["jobKey"].as_str().unwrap()] {
        site.refuses(&["tasks", "complete", key], 5, "no open user task");
    }
    assert!(site.json(&["tasks"]).is_empty());
    assert_eq!(site.json(&["tasks", "--all"]).len(), 2);
}

#[test]
fn the_mask_of_a_hidden_variable_is_never_written() {
    let site = site();
    let loan = site.start("loan", json!({"kind": "k", "iban": "DE02", "stars": "***"}));
    site.prints(&["variables", &loan, "iban"], "iban  (hidden)");
    site.refuses(&["variables", "set", &loan, "iban=***"], 2, "is hidden");
    let task = site.task(&["--unassigned"]);
    for command in [
        &["tasks", "complete", &task][..],
        &["start", "loan"],
        &["work", "k", "--max=1"],
        &["publish", "paid"],
    ] {
        site.refuses(
            &[command, &["--variables", r#"{"iban": "***"}"#]].concat(),
            2,
            "is hidden",
        );
    }
    site.skep(&["variables", "set", &loan, "stars=***", "iban=DE03"]);
}

#[test]
fn a_published_message_reaches_its_instance_once() {
    let site = Site::new();
    let publish = [
        "publish",
        "paid",
        "--correlation-key=17",
        "--message-id=m",
        "--ttl=1h",
        r#"--variables={"sum": 12}"#,
    ];
    site.prints(&publish, "Published message paid");
    site.refuses(&publish, 6, "error: Expected");
    let request = json!({"processDefinitionId": "payment", "variables": {"order": 17}, "awaitCompletion": true});
    assert_eq!(
        site.post("/process-instances", &request)["variables"]["sum"],
        12
    );
}

#[test]
fn mistyped_processes_and_job_types_get_suggestions() {
    let site = site();
    site.refuses(
        &["start", "laon"],
        5,
        "error: there is no process 'laon'. Did you mean 'loan'?",
    );
    for kind in ["ship", "pack", "ship"] {
        site.start("work", json!({"kind": kind}));
    }
    site.prints(
        &["work", "typo", "--idle", "1s"],
        "Types of open jobs: ship (2), pack (1)\n",
    );
}
