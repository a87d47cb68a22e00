//! Extensions of newer releases, and attributes without a value.

use crate::support::{MESSAGES, check, document};
use skep_bpmn::model::{ElementKind, TaskEvent};
use skep_bpmn::{parse, parse_new};

/// The first release silently ignored these elements, or accepted them although they never take
/// effect.
#[test]
fn unsupported_features_are_refused_only_for_new_deployments() {
    let listener =
        "<z:taskListeners><z:taskListener eventType='creating' type='l'/></z:taskListeners>";
    let execution = "<z:executionListeners><z:executionListener eventType='end' type='l'/></z:executionListeners>";
    let task = |tag: &str, extensions: &str, inside: &str| {
        format!(
            "<b:startEvent id='s'/><b:{tag} id='t'><b:extensionElements>{extensions}</b:extensionElements>{inside}</b:{tag}>"
        )
    };
    let listening = |attributes: &str| {
        let listener = format!("<z:taskListeners><z:taskListener {attributes}/></z:taskListeners>");
        task("userTask", &format!("<z:userTask/>{listener}"), "")
    };
    let boundary = |attributes: &str, definition: &str| {
        let event = format!(
            "<b:boundaryEvent id='x' attachedToRef='t' {attributes}>{definition}</b:boundaryEvent>"
        );
        format!("{}{event}", task("task", "", ""))
    };
    let error = "<b:errorEventDefinition errorRef='e'/>";
    let compensation = "<b:compensateEventDefinition/>";
    let public = "<b:startEvent id='s'><b:extensionElements><z:properties><z:property name='publicAccess' value='true'/>\
        </z:properties></b:extensionElements></b:startEvent>";
    let escalation = "<b:escalationEventDefinition escalationRef='esc'/>";
    let beside = format!(
        "<b:startEvent id='s'/><b:subProcess id='u' triggeredByEvent='true'><b:startEvent id='x' isInterrupting='false'>{error}</b:startEvent></b:subProcess>"
    );
    let tagged = "<z:calledElement processId='p' versionTag='1'/>";
    let cases = [
        (
            task("userTask", listener, ""),
            "t: Task listeners are only allowed at user tasks with",
        ),
        (
            task("task", listener, ""),
            "t: Task listeners are only allowed at user tasks with",
        ),
        (
            listening("eventType='done' type='l'"),
            "t > extensionElements > taskListeners > taskListener: Attribute 'eventType' must be one of: creating",
        ),
        (
            listening("eventType='creating'"),
            "t > extensionElements > taskListeners > taskListener: Attribute 'type'",
        ),
        (
            listening("eventType='creating' type='=1 +'"),
            "t > extensionElements > taskListeners > taskListener: type: ",
        ),
        (
            listening("eventType='creating' type='l' retries='=)'"),
            "t > extensionElements > taskListeners > taskListener: retries: ",
        ),
        (
            task("task", &headed("io.camunda.zeebe:x"), ""),
            "t > extensionElements > executionListeners > executionListener > taskHeaders > header: Header key",
        ),
        (
            task(
                "task",
                "<z:linkedResources><z:linkedResource resourceType='RPA'/></z:linkedResources>",
                "",
            ),
            "t > extensionElements > linkedResources > linkedResource: Attribute 'resourceId'",
        ),
        (
            task("task", "<z:jobPriorityDefinition priority='high'/>", ""),
            "t > extensionElements > jobPriorityDefinition: Expected 'priority' to be a literal integer",
        ),
        (
            task(
                "scriptTask",
                "<z:script expression='=1' resultVariable='r'/><z:jobPriorityDefinition priority='1'/>",
                "",
            ),
            "t: 'zeebe:jobPriorityDefinition' is only allowed with",
        ),
        (
            task("task", "<z:agentDefinition agentType='external'/>", ""),
            "t: 'zeebe:agentDefinition' is only allowed in",
        ),
        (
            task(
                "serviceTask",
                "<z:taskDefinition type='t'/><z:agentDefinition agentType='aiAgentSubProcess'/>",
                "",
            ),
            "t > extensionElements > agentDefinition: Attribute 'agentType' must be one of",
        ),
        (
            task("task", "", "<b:standardLoopCharacteristics/>"),
            "t: Loops are not supported",
        ),
        (
            boundary("cancelActivity='false'", error),
            "x: Non-interrupting error events",
        ),
        (beside, "x: Non-interrupting error events"),
        (
            format!(
                "{}<b:task id='h' isForCompensation='true'/><b:association id='a' sourceRef='x' targetRef='h'/>",
                boundary("cancelActivity='false'", compensation)
            ),
            "x: Non-interrupting compensation events",
        ),
        (
            task(
                "task",
                "<z:ioMapping><z:input source='=1' target='a'/></z:ioMapping><z:ioMapping/>",
                "",
            ),
            "t: Must have exactly one 'zeebe:ioMapping' extension element",
        ),
        (
            public.to_owned(),
            "s: Start event forms with public access are not supported",
        ),
        (
            boundary("", escalation),
            "x: Escalation boundary events must be attached",
        ),
        (
            task("task", "", "<b:outgoing>gone</b:outgoing>"),
            "t: 'outgoing' refers to 'gone', which does not exist",
        ),
        (
            task("task", "", "<b:timerEventDefinition/>"),
            "t: 'timerEventDefinition' is only allowed in events",
        ),
        (
            task("callActivity", tagged, ""),
            "t > extensionElements > calledElement: Attribute 'versionTag'",
        ),
    ];
    for (process, expected) in cases {
        check(MESSAGES, &process, &[expected]);
        let deployed = parse("test.bpmn", document(MESSAGES, &process).as_bytes());
        assert!(deployed.is_ok(), "{expected}: {deployed:?}");
    }
    let listening = format!(
        "<b:message id='m'><b:extensionElements>{execution}</b:extensionElements></b:message>"
    );
    check(
        &listening,
        "<b:startEvent id='s'/>",
        &["m: Execution listeners are only supported at"],
    );
}

/// Execution listeners with a header of their own.
fn headed(key: &str) -> String {
    let headers = format!("<z:taskHeaders><z:header key='{key}' value='v'/></z:taskHeaders>");
    format!(
        "<z:executionListeners><z:executionListener eventType='end' type='l'>{headers}</z:executionListener></z:executionListeners>"
    )
}

#[test]
fn task_listeners_are_read_in_order_with_old_names_too() {
    let names = [
        "creating",
        "assignment",
        "update",
        "completing",
        "cancel",
        "creating",
    ];
    let listeners: String = names
        .iter()
        .map(|name| format!("<z:taskListener eventType='{name}' type='l' retries='2'/>"))
        .collect();
    let task = format!(
        "<b:startEvent id='s'/><b:userTask id='t'><b:extensionElements><z:userTask/><z:taskListeners>{listeners}</z:taskListeners></b:extensionElements></b:userTask>"
    );
    let processes = parse_new("test.bpmn", document("", &task).as_bytes()).unwrap();
    let element = processes[0].element_by_id("t").unwrap();
    let ElementKind::UserTask(task) = &element.kind else {
        panic!("{element:?}");
    };
    let events: Vec<TaskEvent> = task.listeners.iter().map(|one| one.event).collect();
    use TaskEvent::{Assigning, Canceling, Completing, Creating, Updating};
    let expected = [
        Creating, Assigning, Updating, Completing, Canceling, Creating,
    ];
    assert_eq!(events, expected);
    let again = parse("test.bpmn", document("", &listening_badly()).as_bytes()).unwrap();
    let ElementKind::UserTask(task) = &again[0].element_by_id("t").unwrap().kind else {
        panic!("{again:?}");
    };
    assert!(task.listeners.is_empty(), "{task:?}");
}

/// A task that only the first release has accepted.
fn listening_badly() -> String {
    let listener = "<z:taskListener eventType='creating' type='=)'/>";
    format!(
        "<b:startEvent id='s'/><b:userTask id='t'><b:extensionElements><z:userTask/><z:taskListeners>{listener}</z:taskListeners></b:extensionElements></b:userTask>"
    )
}

/// A resource may have as many processes as fit into it.
#[test]
fn shared_definitions_are_checked_once_for_all_processes() {
    let process = |number: usize| {
        format!(
            r#"<process id="p{number}" isExecutable="true"><startEvent id="s{number}"/></process>"#
        )
    };
    let processes: String = (0..20_000).map(process).collect();
    let listener = r#"<zeebe:taskListener eventType="creating" type="x"/>"#;
    let text = format!(
        r#"<definitions xmlns="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:zeebe="http://camunda.org/schema/zeebe/1.0"><message id="m" name="m"><extensionElements>{listener}</extensionElements></message>{processes}</definitions>"#
    );
    let rejection = parse_new("many.bpmn", text.as_bytes()).unwrap_err();
    let told = rejection.to_string();
    assert_eq!(told.matches("Task listeners are").count(), 1, "{told}");
}

#[test]
fn empty_attributes_of_extensions_are_as_if_missing() {
    let extensions = [
        (
            "serviceTask",
            "<z:taskDefinition type='t' retries=''/><z:jobPriorityDefinition priority=''/>",
        ),
        (
            "userTask",
            "<z:formDefinition formKey='' formId='f' externalReference='' bindingType=''/>",
        ),
        (
            "userTask",
            "<z:userTask/><z:formDefinition formKey='' externalReference='f'/><z:assignmentDefinition assignee='' candidateGroups=''/><z:taskSchedule dueDate=''/>",
        ),
        (
            "callActivity",
            "<z:calledElement processId='c' bindingType='' versionTag='' propagateAllChildVariables=''/>",
        ),
        (
            "businessRuleTask",
            "<z:calledDecision decisionId='d' resultVariable='r' bindingType=''/>",
        ),
        (
            "task",
            "<z:ioMapping><z:input source='' target='a'/><z:input target='b'/></z:ioMapping>",
        ),
        (
            "task",
            "<z:executionListeners><z:executionListener eventType='start' type='l' retries=''/></z:executionListeners>",
        ),
        (
            "task",
            "<z:taskHeaders><z:header key='' value=''/></z:taskHeaders>",
        ),
    ];
    for (tag, extensions) in extensions {
        let task = format!(
            "<b:startEvent id='s'/><b:{tag} id='t'><b:extensionElements>{extensions}</b:extensionElements></b:{tag}>"
        );
        check("", &task, &[]);
    }
}

#[test]
fn references_to_secrets_stand_where_they_can_be_replaced() {
    let task = |extensions: &str| {
        format!(
            "<b:startEvent id='s'/><b:serviceTask id='t'><b:extensionElements>\
             <z:taskDefinition type='t'/>{extensions}</b:extensionElements></b:serviceTask>"
        )
    };
    let input = |source: &str| {
        task(&format!(
            "<z:ioMapping><z:input source='{source}' target='x'/></z:ioMapping>"
        ))
    };
    for source in [
        "=camunda.secrets.A",
        "=&quot;Bearer &quot; + camunda.secrets.A",
        "={a: camunda.secrets.A, b: {c: camunda.secrets.`b-c`}}",
        "=if x then camunda.secrets.A else null",
        "=secrets",
    ] {
        check("", &input(source), &[]);
    }
    let property = "<z:properties><z:property name='a' value='camunda.secrets.A'/></z:properties>";
    for (process, expected) in [
        (input("camunda.secrets.A"), "as a text"),
        (input("=&quot;camunda.secrets.A&quot;"), "as a text"),
        (input("=[camunda.secrets.A]"), "in a list"),
        (
            input("=if x then {a: camunda.secrets.A} else null"),
            "in a context that an 'if' gives",
        ),
        (task(property), "as a text"),
    ] {
        let found = crate::support::problems("", &process);
        assert!(
            found.len() == 1 && found[0].starts_with("t") && found[0].contains(expected),
            "{found:?}"
        );
        // A process that is deployed already goes on.
        assert!(parse("test.bpmn", document("", &process).as_bytes()).is_ok());
    }
}
