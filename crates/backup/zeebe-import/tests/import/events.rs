//! Timers, messages and signals, with the elements that wait for them.

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::RejectionType;

use crate::harness::{ON_1, ON_2, Skep, process, start, task, with_task};

pub const TIMER: &str = "<bpmn:timerEventDefinition><bpmn:timeDuration>PT1H</bpmn:timeDuration></bpmn:timerEventDefinition>";
const MESSAGE: &str = r#"<bpmn:messageEventDefinition messageRef="m"/>"#;
const NOTE: &str = r#"<bpmn:message id="m" name="note"><bpmn:extensionElements>
    <zeebe:subscription correlationKey="=key"/></bpmn:extensionElements></bpmn:message>"#;
pub const SIGNAL: &str = r#"<bpmn:signalEventDefinition signalRef="s"/>"#;
pub const ALARM: &str = r#"<bpmn:signal id="s" name="alarm"/>"#;

/// Adds the event sub-process `handler` with the start event `note` and the task `handle`.
fn with_handler(model: ProcessBuilder, interrupts: bool) -> ProcessBuilder {
    let handler = model.definitions(NOTE);
    let handler = handler.event_sub_process("handler", "note", MESSAGE, interrupts);
    handler.service_task("handle", "handle").end().leave()
}

scenarios! {
    timer_fires_at_its_old_due_date in 1..=8, |z| {
        let root = start(z, &process().timer_catch("wait", "PT1H").end());
        let event = z.enter(root, "INTERMEDIATE_CATCH_EVENT", "wait");
        z.timer(event, "wait", 5_000, 1);
        move |skep: &mut Skep| {
            skep.advance(4_999);
            assert_eq!(skep.completed("wait"), 0);
            skep.advance(1);
        }
    }

    boundary_timer_interrupts_its_task in 1..=8, |z| {
        let model = with_task()
            .end()
            .timer_boundary("late", "task", "timeDuration", "PT1H");
        let root = start(z, &model.end());
        let (element, _) = task(z, root, "task");
        z.timer(element, "late", -5_000, 1);
        move |skep: &mut Skep| {
            skep.advance(0);
            assert_eq!((skep.completed("late"), skep.completed("task")), (1, 0));
        }
    }

    cycles_continue_with_their_remaining_repetitions in 1..=8, |z| {
        let mut model = with_task().end();
        for (id, cycle) in [
            ("some", "R5/PT1M"),
            ("endless", "R/PT1M"),
            ("over", "R1/PT1M"),
        ] {
            model = model
                .timer_boundary(id, "task", "timeCycle", cycle)
                .non_interrupting()
                .end();
        }
        let root = start(z, &model);
        let (element, job) = task(z, root, "task");
        z.timer(element, "some", 60_000, 2);
        z.timer(element, "endless", 60_000, -1);
        move |skep: &mut Skep| {
            (0..6).for_each(|_| skep.advance(60_000));
            assert_eq!(
                ["some", "endless", "over"].map(|it| skep.completed(it)),
                [2, 6, 0]
            );
            skep.complete(job, "{}");
        }
    }

    start_timer_continues_its_cycle in 1..=8, |z| {
        let model = ProcessBuilder::new("p")
            .timer_start("tick", "timeCycle", "R5/PT1M")
            .end();
        let process = z.deploy("p", &model.xml());
        z.start_timer(process, "tick", 60_000, 2);
        move |skep: &mut Skep| {
            (0..6).for_each(|_| skep.advance(60_000));
            assert_eq!(skep.completed("p"), 2);
        }
    }

    messages_reach_subscriptions_on_any_partition in 1..=8, |z| {
        let model = process().message_catch("paid", "paid", "=key");
        let first = start(z, &model.receive_task("sent", "sent", "=key").end());
        let second = z.start(2, first.process);
        z.variables(first, &format!(r#"{{"key":"{ON_2}"}}"#));
        let event = z.enter(first, "INTERMEDIATE_CATCH_EVENT", "paid");
        z.subscribe(event, "paid", ON_1, true);
        let receiver = z.enter(second, "RECEIVE_TASK", "sent");
        z.subscribe(receiver, "sent", "schlüssel", true);
        move |skep: &mut Skep| {
            skep.publish("paid", ON_1, r#"{"x":1}"#);
            skep.publish("sent", ON_2, "{}");
            skep.publish("sent", "schlüssel", r#"{"x":2}"#);
            assert_eq!([first, second].map(|it| skep.variable(it, "x")), ["1", "2"]);
        }
    }

    received_message_survives_a_failed_output_mapping in 1..=8, |z| {
        let model = process()
            .message_catch("paid", "paid", "=key")
            .output("=x + y", "sum")
            .end();
        let model = model.move_to("start").receive_task("sent", "sent", "=key");
        let root = start(z, &model.output("=x - y", "difference").end());
        let kinds = [
            ("INTERMEDIATE_CATCH_EVENT", "paid"),
            ("RECEIVE_TASK", "sent"),
        ];
        let incidents = kinds.map(|(element_type, id)| {
            let element = z.enter(root, element_type, id);
            z.variables(element, r#"{"x":3}"#);
            if z.minor < 5 {
                z.trigger(element, id, r#"{"x":3}"#);
            }
            z.incident(element, "COMPLETING", "IO_MAPPING_ERROR")
        });
        move |skep: &mut Skep| {
            skep.set_variables(root, r#"{"y":2}"#);
            incidents.into_iter().for_each(|it| skep.resolve(it));
            assert_eq!(
                ["sum", "difference"].map(|it| skep.variable(root, it)),
                ["5", "1"]
            );
        }
    }

    boundary_messages_interrupt_or_repeat in 1..=8, |z| {
        let model = with_task()
            .end()
            .message_boundary("stop", "task", "stop", "=key")
            .end();
        let model = model
            .message_boundary("note", "task", "note", "=key")
            .non_interrupting();
        let root = start(z, &model.end());
        let (element, _) = task(z, root, "task");
        z.subscribe(element, "stop", ON_1, true);
        z.subscribe(element, "note", ON_1, false);
        // The subscription has received this one, which must not come again.
        let received = z.publish("note", ON_1, "", "{}");
        z.correlated(received, root.process);
        move |skep: &mut Skep| {
            ["note", "note", "stop"]
                .into_iter()
                .for_each(|it| skep.publish(it, ON_1, "{}"));
            assert_eq!(
                ["note", "stop", "task"].map(|it| skep.completed(it)),
                [2, 1, 0]
            );
        }
    }

    boundary_event_completes_after_its_incident in 1..=8, |z| {
        let model = with_task()
            .end()
            .message_boundary("stop", "task", "stop", "=key");
        let root = start(z, &model.output("=x + y", "sum").end());
        let event = z.enter(root, "BOUNDARY_EVENT", "stop");
        z.variables(event, r#"{"x":3}"#);
        let incident = z.incident(event, "COMPLETING", "IO_MAPPING_ERROR");
        move |skep: &mut Skep| {
            skep.set_variables(root, r#"{"y":2}"#);
            skep.resolve(incident);
            assert_eq!(skep.variable(root, "sum"), "5");
        }
    }

    event_based_gateway_takes_the_first_event in 1..=8, |z| {
        let model = process().element("eventBasedGateway", "race", "");
        let model = model.message_catch("paid", "paid", "=key").end();
        let first = start(z, &model.move_to("race").timer_catch("late", "PT1H").end());
        for (root, key) in [(first, ON_1), (z.start(1, first.process), ON_2)] {
            let gateway = z.enter(root, "EVENT_BASED_GATEWAY", "race");
            z.subscribe(gateway, "paid", key, true);
            z.timer(gateway, "late", 1_000, 1);
        }
        move |skep: &mut Skep| {
            skep.publish("paid", ON_1, r#"{"x":1}"#);
            skep.advance(1_000);
            assert_eq!(["paid", "late"].map(|it| skep.completed(it)), [1, 1]);
            assert_eq!(skep.variable(first, "x"), "1");
        }
    }

    event_sub_process_runs_beside_an_earlier_one in 1..=8, |z| {
        let root = start(z, &with_handler(with_task().end(), false));
        z.subscribe(root, "note", ON_1, false);
        let handler = z.enter(root, "EVENT_SUB_PROCESS", "handler");
        let jobs = [task(z, root, "task").1, task(z, handler, "handle").1];
        move |skep: &mut Skep| {
            skep.complete(jobs[0], "{}");
            skep.publish("note", ON_1, "{}");
            skep.complete(jobs[1], "{}");
            skep.work("handle", "{}");
            assert_eq!(["handler", "p"].map(|it| skep.completed(it)), [2, 1]);
        }
    }

    event_sub_process_interrupts_its_scope in 1..=8, |z| {
        let root = start(z, &with_handler(with_task().end(), true));
        z.subscribe(root, "note", ON_1, true);
        task(z, root, "task");
        move |skep: &mut Skep| {
            skep.publish("note", ON_1, "{}");
            skep.work("handle", "{}");
            assert_eq!(["task", "p"].map(|it| skep.completed(it)), [0, 1]);
        }
    }

    interrupted_scope_keeps_only_its_boundary_events in 1..=8, |z| {
        let model = process()
            .sub_process("scope")
            .start()
            .parallel_gateway("fork");
        let model = model
            .service_task("task", "task")
            .parallel_gateway("join")
            .end();
        let model = with_handler(model.move_to("fork").connect_to("join"), true)
            .leave()
            .end_at("after");
        let model = model
            .timer_boundary("late", "scope", "timeDuration", "PT1H")
            .end();
        let first = start(z, &model);
        let jobs = [first, z.start(1, first.process)].map(|root| {
            let scope = z.enter(root, "SUB_PROCESS", "scope");
            z.timer(scope, "late", 1_000, 1);
            z.token(scope, "join", &crate::harness::flow(&model, "fork", "join"));
            let handler = z.interrupt(scope, "handler");
            task(z, handler, "handle").1
        });
        move |skep: &mut Skep| {
            skep.complete(jobs[0], "{}");
            skep.advance(1_000);
            assert_eq!(["after", "late"].map(|it| skep.completed(it)), [1, 1]);
        }
    }

    message_start_waits_for_the_instance_with_its_key in 1..=8, |z| {
        let model = ProcessBuilder::new("p").message_start("order", "order");
        let process = z.deploy("p", &model.service_task("task", "task").end().xml());
        z.message_start(process, "order");
        let first = z.publish("order", ON_2, "", r#"{"n":1}"#);
        z.correlated(first, process);
        let root = z.start_by_message(process, ON_2);
        let (_, job) = task(z, root, "task");
        z.activate(job);
        z.publish("order", ON_2, "", r#"{"n":2}"#);
        move |skep: &mut Skep| {
            skep.publish("order", ON_2, r#"{"n":3}"#);
            assert_eq!(skep.activate("task"), []);
            skep.publish("order", ON_1, r#"{"n":4}"#);
            assert_eq!(skep.work("task", "{}").1.variables, r#"{"n":4}"#);
            skep.complete(job, "{}");
            assert_eq!(skep.work("task", "{}").1.variables, r#"{"n":2}"#);
            assert_eq!(skep.work("task", "{}").1.variables, r#"{"n":3}"#);
        }
    }

    buffered_message_keeps_its_id_and_deadline in 1..=8, |z| {
        let root = start(z, &with_task().message_catch("paid", "paid", "=key").end());
        z.variables(root, &format!(r#"{{"key":"{ON_1}"}}"#));
        let (_, job) = task(z, root, "task");
        z.publish("paid", ON_1, "id", r#"{"x":[1.5,"é"]}"#);
        move |skep: &mut Skep| {
            skep.advance(3_599_000);
            let repeated = skep.try_publish("paid", ON_1, "id", "{}").unwrap_err();
            assert_eq!(repeated.rejection_type, RejectionType::AlreadyExists);
            skep.complete(job, "{}");
            assert_eq!(skep.variable(root, "x"), r#"[1.5,"é"]"#);
            skep.advance(2_000);
            skep.try_publish("paid", ON_1, "id", "{}").unwrap();
        }
    }

    scaled_cluster_keeps_the_partitions_of_messages in 8..=8, |z| {
        z.route(2, 1);
        let root = start(z, &process().message_catch("paid", "paid", "=key").end());
        let event = z.enter(root, "INTERMEDIATE_CATCH_EVENT", "paid");
        z.subscribe(event, "paid", ON_2, true);
        move |skep: &mut Skep| skep.publish("paid", ON_2, "{}")
    }

    signal_starts_an_instance_on_any_partition in 2..=8, |z| {
        let model =
            ProcessBuilder::new("p")
                .definitions(ALARM)
                .element("startEvent", "alarm", SIGNAL);
        let process = z.deploy("p", &model.end().xml());
        z.signal_start(process, "alarm");
        move |skep: &mut Skep| {
            [1, 2]
                .into_iter()
                .for_each(|partition| skep.broadcast(partition, "alarm"));
            assert_eq!(skep.completed("p"), 2);
        }
    }

    signal_reaches_a_waiting_event in 3..=8, |z| {
        let model = process()
            .definitions(ALARM)
            .element("intermediateCatchEvent", "alarm", SIGNAL);
        let root = start(z, &model.end());
        let event = z.enter(root, "INTERMEDIATE_CATCH_EVENT", "alarm");
        z.await_signal(event, "alarm");
        move |skep: &mut Skep| skep.broadcast(1, "alarm")
    }
}
