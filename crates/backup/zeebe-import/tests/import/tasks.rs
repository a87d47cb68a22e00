//! Jobs, incidents, user tasks, execution listeners and variables.

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::{JobIntent, RecordValue, UserTaskIntent, values};
use skep_zeebe_import::testkit::Value;

use crate::harness::{Skep, process, start, task, with_task};

const VALUES: &str = r#"{"big":9223372036854775807,"float":-0.1,"größe":"日本語 😀 \"\\\n","nested":{"z":[1,[true,null],{}],"a":""},"small":-9223372036854775808,"whole":2.0}"#;

/// A task with the listeners `start1`, `start2`, `end1` and `end2`.
pub fn with_listeners() -> ProcessBuilder {
    with_task().extension(&listeners(&["start1", "start2", "end1", "end2"]))
}

pub fn listeners(job_types: &[&str]) -> String {
    let listeners = String::from_iter(job_types.iter().map(|it| {
        let event = &it[..it.len() - 1];
        format!(r#"<zeebe:executionListener eventType="{event}" type="{it}"/>"#)
    }));
    format!("<zeebe:executionListeners>{listeners}</zeebe:executionListeners>")
}

scenarios! {
    activated_job_is_completed_by_its_old_key in 1..=8, |z| {
        let root = start(z, &with_task().end());
        let (_, job) = task(z, root, "task");
        z.activate(job);
        move |skep: &mut Skep| {
            assert_eq!(skep.activate("task"), []);
            skep.complete(job, r#"{"x":1}"#);
            assert_eq!((skep.variable(root, "x"), skep.completed("p")), ("1", 1));
        }
    }

    activated_job_times_out_at_its_old_deadline in 1..=8, |z| {
        let root = start(z, &with_task().end());
        let (_, job) = task(z, root, "task");
        z.activate(job);
        move |skep: &mut Skep| {
            skep.advance(59_000);
            assert_eq!(skep.activate("task"), []);
            skep.advance(2_000);
            assert_eq!(skep.work("task", "{}").0, job);
        }
    }

    activatable_job_has_its_headers_and_variables in 1..=8, |z| {
        let root = start(z, &with_task().header("a", "ä").end());
        z.variables(root, VALUES);
        let (element, job) = task(z, root, "task");
        z.set_job(
            job,
            "customHeaders",
            Value::Map(vec![("a".into(), "ä".into())]),
        );
        move |skep: &mut Skep| {
            let (key, found) = skep.work("task", "{}");
            assert_eq!(
                (key, found.retries, &*found.custom_headers),
                (job, 3, r#"{"a":"ä"}"#)
            );
            assert_eq!(
                (found.element_instance_key, &*found.element_id),
                (element.key, "task")
            );
            assert_eq!(found.process_definition_key, root.process.key);
            let parse = |json| serde_json::from_str::<serde_json::Value>(json).unwrap();
            assert_eq!(parse(&found.variables), parse(VALUES));
        }
    }

    job_returns_after_its_back_off in 1..=8, |z| {
        let root = start(z, &with_task().end());
        let (_, job) = task(z, root, "task");
        z.back_off(job, 5_000);
        move |skep: &mut Skep| {
            skep.advance(4_000);
            assert_eq!(skep.activate("task"), []);
            skep.advance(2_000);
            assert_eq!(skep.work("task", "{}").1.retries, 2);
        }
    }

    failed_job_returns_after_its_incident in 1..=8, |z| {
        let root = start(z, &with_task().end());
        let (element, job) = task(z, root, "task");
        // The fields of an earlier back-off remain.
        z.back_off(job, 5_000);
        let incident = z.fail(element, job);
        move |skep: &mut Skep| {
            let retries = values::Job {
                retries: 1,
                ..Default::default()
            };
            skep.tell(job, JobIntent::UpdateRetries, retries);
            skep.advance(100_000);
            assert_eq!(skep.activate("task"), []);
            skep.resolve(incident);
            assert_eq!(skep.work("task", "{}").0, job);
        }
    }

    job_with_an_uncaught_error_returns_to_its_element in 1..=8, |z| {
        let root = start(z, &with_task().end());
        let (element, job) = task(z, root, "task");
        let incident = z.throw(element, job);
        move |skep: &mut Skep| {
            skep.resolve(incident);
            assert_eq!(&*skep.work("task", "{}").1.element_id, "task");
        }
    }

    activation_is_repeated_after_its_incident in 1..=8, |z| {
        let model = process().service_task("task", "=kind").end();
        let root = start(
            z,
            &model
                .timer_boundary("late", "task", "timeDuration", "PT1S")
                .end(),
        );
        let element = z.enter(root, "SERVICE_TASK", "task");
        let incident = z.incident(element, "ACTIVATING", "EXTRACT_VALUE_ERROR");
        move |skep: &mut Skep| {
            skep.set_variables(root, r#"{"kind":"work"}"#);
            skep.resolve(incident);
            assert_eq!(skep.activate("work").len(), 1);
            skep.advance(1_000);
            assert_eq!(skep.completed("late"), 1);
        }
    }

    completion_keeps_the_result_of_the_job in 1..=8, |z| {
        let model = with_task().output("=x + y", "sum").end();
        let root = start(
            z,
            &model
                .timer_boundary("late", "task", "timeDuration", "PT1H")
                .end(),
        );
        let element = z.enter(root, "SERVICE_TASK", "task");
        z.timer(element, "late", 1_000, 1);
        z.set(7, element.key, "jobKey", -1);
        z.variables(element, r#"{"x":1}"#);
        // From 8.5 on, the trigger is deleted before the mappings are applied.
        if z.minor < 5 {
            z.trigger(element, "task", r#"{"x":1}"#);
        }
        let incident = z.incident(element, "COMPLETING", "IO_MAPPING_ERROR");
        move |skep: &mut Skep| {
            skep.set_variables(root, r#"{"y":2}"#);
            skep.resolve(incident);
            assert_eq!(
                (skep.variable(root, "sum"), skep.variable(root, "x")),
                ("3", "unchanged")
            );
        }
    }

    gateway_decides_again_after_its_incident in 1..=8, |z| {
        let model = process()
            .exclusive_gateway("choice")
            .condition("=go")
            .end_at("yes");
        let root = start(z, &model.move_to("choice").condition("=false").end());
        let gateway = z.enter(root, "EXCLUSIVE_GATEWAY", "choice");
        let incident = z.incident(gateway, "ACTIVATING", "EXTRACT_VALUE_ERROR");
        move |skep: &mut Skep| {
            skep.set_variables(root, r#"{"go":true}"#);
            skep.resolve(incident);
            assert_eq!(skep.completed("yes"), 1);
        }
    }

    start_event_completes_after_its_incident in 1..=8, |z| {
        let root = start(z, &process().output("=x", "y").end());
        let event = z.enter(root, "START_EVENT", "start");
        let incident = z.incident(event, "COMPLETING", "IO_MAPPING_ERROR");
        move |skep: &mut Skep| {
            skep.set_variables(root, r#"{"x":1}"#);
            skep.resolve(incident);
            assert_eq!(skep.variable(root, "y"), "1");
        }
    }

    user_task_with_a_job_is_completed_by_the_job in 1..=8, |z| {
        let root = start(z, &process().element("userTask", "review", "").end());
        let element = z.enter(root, "USER_TASK", "review");
        let job = z.job_of_type(element, "io.camunda.zeebe:userTask");
        move |skep: &mut Skep| assert_eq!(skep.work("io.camunda.zeebe:userTask", "{}").0, job)
    }

    native_user_task_keeps_its_assignment_and_form in 4..=8, |z| {
        let form = z.deploy_form("form", r#"{"id":"form"}"#);
        let native = r#"<zeebe:userTask/><zeebe:formDefinition formId="form"/>"#;
        let root = start(
            z,
            &process()
                .element("userTask", "review", "")
                .extension(native)
                .end(),
        );
        let element = z.enter(root, "USER_TASK", "review");
        let (key, priority) = (
            z.user_task(element, form),
            if z.minor < 6 { 50 } else { 70 },
        );
        move |skep: &mut Skep| {
            let found = skep
                .inventory()
                .into_iter()
                .rev()
                .find_map(|it| match it.value {
                    RecordValue::UserTask(task) => Some(task),
                    _ => None,
                });
            let found = found.unwrap();
            assert_eq!(
                (&*found.assignee, found.form_key, found.priority),
                ("ann", form, priority)
            );
            assert_eq!(found.candidate_groups, ["staff"]);
            let result = values::UserTask {
                variables: r#"{"ok":true}"#.into(),
                ..Default::default()
            };
            skep.tell(key, UserTaskIntent::Complete, result);
            assert_eq!(skep.variable(root, "ok"), "true");
        }
    }

    first_start_listener_is_followed_by_the_second in 5..=8, |z| {
        let root = start(z, &with_listeners().end());
        let element = z.enter(root, "SERVICE_TASK", "task");
        let job = z.listener(element, "START", 0, "start1");
        move |skep: &mut Skep| {
            skep.complete(job, "{}");
            for job_type in ["start2", "task", "end1", "end2"] {
                skep.work(job_type, "{}");
            }
        }
    }

    last_end_listener_is_not_repeated in 5..=8, |z| {
        let root = start(z, &with_listeners().end());
        let element = z.enter(root, "SERVICE_TASK", "task");
        let job = z.listener(element, "END", 1, "end2");
        move |skep: &mut Skep| skep.complete(job, "{}")
    }

    listeners_of_a_process_continue in 6..=8, |z| {
        let model = ProcessBuilder::new("p").extension(&listeners(&["start1", "end1"]));
        let root = start(z, &model.start().end());
        let ending = z.start(1, root.process);
        let jobs = [
            z.listener(root, "START", 0, "start1"),
            z.listener(ending, "END", 0, "end1"),
        ];
        move |skep: &mut Skep| {
            jobs.into_iter().for_each(|job| skep.complete(job, "{}"));
            skep.work("end1", "{}");
            assert_eq!(skep.completed("p"), 2);
        }
    }
}
