//! Builds the XML of processes for tests.
//!
//! A cursor points to the element added last, and the next element is connected to it. Anything
//! without a method of its own goes through [`ProcessBuilder::element`] and
//! [`ProcessBuilder::definitions`].
//!
//! ```
//! use skep_bpmn::builder::ProcessBuilder;
//!
//! let xml = ProcessBuilder::new("order")
//!     .start()
//!     .exclusive_gateway("large")
//!     .condition("=total > 100")
//!     .service_task("check", "check-order")
//!     .end()
//!     .move_to("large")
//!     .default_flow()
//!     .end()
//!     .xml();
//! assert_eq!(skep_bpmn::parse("order.bpmn", xml.as_bytes()).unwrap().len(), 1);
//! ```

use std::fmt::Write as _;

/// A process that is being built.
#[derive(Debug, Clone)]
pub struct ProcessBuilder {
    elements: Vec<Built>,
    flows: Vec<BuiltFlow>,
    definitions: String,
    /// The open scopes, from the process inwards.
    scopes: Vec<usize>,
    cursor: Option<usize>,
    condition: Option<String>,
    default_flow: bool,
}

#[derive(Debug, Clone, Default)]
struct Built {
    scope: usize,
    tag: String,
    id: String,
    attributes: String,
    extensions: String,
    mappings: String,
    headers: String,
    content: String,
}

#[derive(Debug, Clone)]
struct BuiltFlow {
    id: String,
    source: usize,
    target: usize,
    condition: Option<String>,
}

impl ProcessBuilder {
    /// An executable process with this id.
    #[must_use]
    pub fn new(process_id: &str) -> Self {
        let process = Built {
            tag: "process".to_owned(),
            id: process_id.to_owned(),
            attributes: " isExecutable=\"true\"".to_owned(),
            ..Built::default()
        };
        ProcessBuilder {
            elements: vec![process],
            flows: Vec::new(),
            definitions: String::new(),
            scopes: vec![0],
            cursor: None,
            condition: None,
            default_flow: false,
        }
    }

    /// Adds an element and connects it to the previous one. `tag` is its BPMN name; `content` is
    /// XML inside the element.
    #[must_use]
    pub fn element(mut self, tag: &str, id: &str, content: &str) -> Self {
        let index = self.add(tag, id, content);
        if let Some(source) = self.cursor {
            self.connect(source, index);
        }
        self.cursor = Some(index);
        self
    }

    fn add(&mut self, tag: &str, id: &str, content: &str) -> usize {
        self.elements.push(Built {
            scope: *self.scopes.last().expect("the process stays open"),
            tag: tag.to_owned(),
            id: id.to_owned(),
            content: content.to_owned(),
            ..Built::default()
        });
        self.elements.len() - 1
    }

    fn connect(&mut self, source: usize, target: usize) {
        let count = self.flows.len();
        let id = format!(
            "flow_{}_{}_{count}",
            self.elements[source].id, self.elements[target].id
        );
        if std::mem::take(&mut self.default_flow) {
            let _ = write!(
                self.elements[source].attributes,
                " default=\"{}\"",
                escape(&id)
            );
        }
        self.flows.push(BuiltFlow {
            id,
            source,
            target,
            condition: self.condition.take(),
        });
    }

    fn last(&mut self) -> &mut Built {
        let index = self.cursor.unwrap_or(0);
        &mut self.elements[index]
    }

    fn index_of(&self, id: &str) -> usize {
        let found = self.elements.iter().position(|element| element.id == id);
        found.unwrap_or_else(|| panic!("the builder has no element '{id}'"))
    }

    /// Continues from an existing element, in its scope.
    #[must_use]
    pub fn move_to(mut self, id: &str) -> Self {
        self.cursor = Some(self.index_of(id));
        self
    }

    /// Starts a new path: the next element has no incoming flow.
    #[must_use]
    pub fn without_source(mut self) -> Self {
        self.cursor = None;
        self
    }

    /// Connects to an existing element and continues from it.
    #[must_use]
    pub fn connect_to(mut self, id: &str) -> Self {
        let target = self.index_of(id);
        let source = self.cursor.expect("there is an element to connect from");
        self.connect(source, target);
        self.cursor = Some(target);
        self
    }

    /// Sets the condition of the next flow.
    #[must_use]
    pub fn condition(mut self, expression: &str) -> Self {
        self.condition = Some(expression.to_owned());
        self
    }

    /// Makes the next flow the default flow.
    #[must_use]
    pub fn default_flow(mut self) -> Self {
        self.default_flow = true;
        self
    }

    /// Begins the scope with a none start event.
    #[must_use]
    pub fn start(self) -> Self {
        let id = format!("start{}", self.elements.len());
        self.start_at(&id)
    }

    /// Begins the scope with a none start event with this id.
    #[must_use]
    pub fn start_at(mut self, id: &str) -> Self {
        self.cursor = None;
        self.element("startEvent", id, "")
    }

    /// Begins the process with a message start event.
    #[must_use]
    pub fn message_start(mut self, id: &str, message: &str) -> Self {
        self.cursor = None;
        let definition = self.message(message, None);
        self.element("startEvent", id, &definition)
    }

    /// Ends the path with an end event.
    #[must_use]
    pub fn end(self) -> Self {
        let id = format!("end{}", self.elements.len());
        self.end_at(&id)
    }

    /// Ends the path with an end event with this id.
    #[must_use]
    pub fn end_at(self, id: &str) -> Self {
        self.element("endEvent", id, "")
    }

    /// Adds a service task; the job type may be an expression.
    #[must_use]
    pub fn service_task(self, id: &str, job_type: &str) -> Self {
        self.service_task_with_retries(id, job_type, "3")
    }

    /// Adds a service task with retries; both the type and the retries may be expressions.
    #[must_use]
    pub fn service_task_with_retries(self, id: &str, job_type: &str, retries: &str) -> Self {
        let definition = format!(
            "<zeebe:taskDefinition type=\"{}\" retries=\"{}\"/>",
            escape(job_type),
            escape(retries)
        );
        self.element("serviceTask", id, "").extension(&definition)
    }

    /// Adds an exclusive gateway.
    #[must_use]
    pub fn exclusive_gateway(self, id: &str) -> Self {
        self.element("exclusiveGateway", id, "")
    }

    /// Adds a parallel gateway.
    #[must_use]
    pub fn parallel_gateway(self, id: &str) -> Self {
        self.element("parallelGateway", id, "")
    }

    /// Adds a message catch event.
    #[must_use]
    pub fn message_catch(mut self, id: &str, message: &str, correlation_key: &str) -> Self {
        let definition = self.message(message, Some(correlation_key));
        self.element("intermediateCatchEvent", id, &definition)
    }

    /// Adds a conditional event that triggers at once. A loop needs one if nothing else in it waits.
    #[must_use]
    pub fn immediate_catch(self, id: &str) -> Self {
        self.element("intermediateCatchEvent", id, &conditional("=true", ""))
    }

    /// Adds a timer catch event with an ISO-8601 duration or an expression.
    #[must_use]
    pub fn timer_catch(self, id: &str, duration: &str) -> Self {
        self.element(
            "intermediateCatchEvent",
            id,
            &timer("timeDuration", duration),
        )
    }

    /// Adds a timer catch event with an ISO-8601 date-time or an expression.
    #[must_use]
    pub fn date_catch(self, id: &str, date: &str) -> Self {
        self.element("intermediateCatchEvent", id, &timer("timeDate", date))
    }

    /// Begins the process with a timer start event; `kind` is `timeDuration`, `timeDate` or
    /// `timeCycle`.
    #[must_use]
    pub fn timer_start(mut self, id: &str, kind: &str, time: &str) -> Self {
        self.cursor = None;
        self.element("startEvent", id, &timer(kind, time))
    }

    /// Adds any element that creates a job; `tag` is its BPMN name.
    #[must_use]
    pub fn job_element(self, tag: &str, id: &str, job_type: &str) -> Self {
        let definition = format!("<zeebe:taskDefinition type=\"{}\"/>", escape(job_type));
        self.element(tag, id, "").extension(&definition)
    }

    /// Adds a receive task.
    #[must_use]
    pub fn receive_task(mut self, id: &str, message: &str, correlation_key: &str) -> Self {
        let definition = self.message(message, Some(correlation_key));
        let reference = definition
            .split('"')
            .nth(1)
            .expect("the definition refers to its message")
            .to_owned();
        self.element("receiveTask", id, "")
            .attribute("messageRef", &reference)
    }

    /// Adds an error boundary event and continues from it. It catches errors with this code, or all
    /// errors if the code is empty.
    #[must_use]
    pub fn error_boundary(mut self, id: &str, activity: &str, code: &str) -> Self {
        let definition = if code.is_empty() {
            "<bpmn:errorEventDefinition/>".to_owned()
        } else {
            let error = format!("error{}", self.elements.len());
            let code = escape(code);
            let _ = write!(
                self.definitions,
                "<bpmn:error id=\"{error}\" errorCode=\"{code}\"/>"
            );
            format!("<bpmn:errorEventDefinition errorRef=\"{error}\"/>")
        };
        self.boundary(id, activity, &definition)
    }

    /// Adds a boundary event with any event definition, given as XML, and continues from it.
    #[must_use]
    pub fn boundary(mut self, id: &str, activity: &str, definition: &str) -> Self {
        self.cursor = None;
        self.element("boundaryEvent", id, definition)
            .attribute("attachedToRef", activity)
    }

    /// Adds a message boundary event and continues from it.
    #[must_use]
    pub fn message_boundary(
        mut self,
        id: &str,
        activity: &str,
        message: &str,
        correlation_key: &str,
    ) -> Self {
        let definition = self.message(message, Some(correlation_key));
        self.boundary(id, activity, &definition)
    }

    /// Adds a timer boundary event and continues from it; `kind` is `timeDuration`, `timeDate` or
    /// `timeCycle`.
    #[must_use]
    pub fn timer_boundary(self, id: &str, activity: &str, kind: &str, time: &str) -> Self {
        self.boundary(id, activity, &timer(kind, time))
    }

    /// Makes the boundary event added last non-interrupting.
    #[must_use]
    pub fn non_interrupting(self) -> Self {
        self.attribute("cancelActivity", "false")
    }

    /// Adds a compensation handler for an activity of the open scope: the boundary event, the task
    /// and the association between them. Continues from the task.
    #[must_use]
    pub fn compensated_by(mut self, activity: &str, handler: &str, job_type: &str) -> Self {
        let event = format!("undo-{activity}");
        self = self.boundary(&event, activity, "<bpmn:compensateEventDefinition/>");
        let scope = *self.scopes.last().expect("the process stays open");
        let (source, target) = (escape(&event), escape(handler));
        let _ = write!(
            self.elements[scope].content,
            "<bpmn:association id=\"{source}_{target}\" associationDirection=\"One\" \
             sourceRef=\"{source}\" targetRef=\"{target}\"/>"
        );
        self.without_source()
            .service_task(handler, job_type)
            .attribute("isForCompensation", "true")
    }

    /// Adds a sub-process and enters it; [`ProcessBuilder::leave`] ends it.
    #[must_use]
    pub fn sub_process(mut self, id: &str) -> Self {
        self = self.element("subProcess", id, "");
        self.scopes.push(self.elements.len() - 1);
        self.cursor = None;
        self
    }

    /// Adds an ad-hoc sub-process and enters it; `attributes` are those of `zeebe:adHoc`.
    #[must_use]
    pub fn ad_hoc_sub_process(mut self, id: &str, attributes: &str) -> Self {
        let settings = format!("<zeebe:adHoc {attributes}/>");
        self = self.element("adHocSubProcess", id, "").extension(&settings);
        self.scopes.push(self.elements.len() - 1);
        self.cursor = None;
        self
    }

    /// Adds a completion condition to the ad-hoc sub-process added last.
    #[must_use]
    pub fn completes_if(self, condition: &str) -> Self {
        self.content(&format!(
            "<bpmn:completionCondition>{}</bpmn:completionCondition>",
            escape(condition)
        ))
    }

    /// Adds an event sub-process to the open scope and continues from its start event, whose
    /// definition is given as XML; [`ProcessBuilder::leave`] ends it.
    #[must_use]
    pub fn event_sub_process(
        mut self,
        id: &str,
        start: &str,
        definition: &str,
        interrupting: bool,
    ) -> Self {
        self.cursor = None;
        self = self
            .sub_process(id)
            .move_to(id)
            .attribute("triggeredByEvent", "true");
        self.cursor = None;
        self.element("startEvent", start, definition)
            .attribute("isInterrupting", &interrupting.to_string())
    }

    /// Enters an existing sub-process.
    #[must_use]
    pub fn reenter(mut self, id: &str) -> Self {
        self.scopes.push(self.index_of(id));
        self.cursor = None;
        self
    }

    /// Leaves a sub-process and continues from it.
    #[must_use]
    pub fn leave(mut self) -> Self {
        assert!(self.scopes.len() > 1, "there is no sub-process to leave");
        self.cursor = self.scopes.pop();
        self
    }

    /// Adds an attribute to the element added last, or to the process.
    #[must_use]
    pub fn attribute(mut self, name: &str, value: &str) -> Self {
        let _ = write!(self.last().attributes, " {name}=\"{}\"", escape(value));
        self
    }

    /// Adds an extension element, given as XML, to the element added last, or to the process.
    #[must_use]
    pub fn extension(mut self, xml: &str) -> Self {
        self.last().extensions.push_str(xml);
        self
    }

    /// Adds XML inside the element added last, after its extension elements: event definitions,
    /// loop characteristics.
    #[must_use]
    pub fn content(mut self, xml: &str) -> Self {
        self.last().content.push_str(xml);
        self
    }

    /// Makes the activity added last multi-instance, parallel or sequential. `attributes` are those
    /// of `zeebe:loopCharacteristics`.
    #[must_use]
    pub fn multi_instance(self, sequential: bool, attributes: &str) -> Self {
        self.multi_instance_until(sequential, attributes, "")
    }

    /// Like [`ProcessBuilder::multi_instance`], with a completion condition.
    #[must_use]
    pub fn multi_instance_until(self, sequential: bool, attributes: &str, condition: &str) -> Self {
        let condition = match condition {
            "" => String::new(),
            _ => format!(
                "<bpmn:completionCondition>{}</bpmn:completionCondition>",
                escape(condition)
            ),
        };
        self.content(&format!(
            "<bpmn:multiInstanceLoopCharacteristics isSequential=\"{sequential}\"><bpmn:extensionElements>\
             <zeebe:loopCharacteristics {attributes}/></bpmn:extensionElements>{condition}\
             </bpmn:multiInstanceLoopCharacteristics>"
        ))
    }

    /// Adds an input mapping to the element added last.
    #[must_use]
    pub fn input(self, source: &str, target: &str) -> Self {
        self.mapping("input", source, target)
    }

    /// Adds an output mapping to the element added last.
    #[must_use]
    pub fn output(self, source: &str, target: &str) -> Self {
        self.mapping("output", source, target)
    }

    fn mapping(mut self, kind: &str, source: &str, target: &str) -> Self {
        let (source, target) = (escape(source), escape(target));
        let mappings = &mut self.last().mappings;
        let _ = write!(
            mappings,
            "<zeebe:{kind} source=\"{source}\" target=\"{target}\"/>"
        );
        self
    }

    /// Adds a task header to the element added last.
    #[must_use]
    pub fn header(mut self, key: &str, value: &str) -> Self {
        let (key, value) = (escape(key), escape(value));
        let headers = &mut self.last().headers;
        let _ = write!(headers, "<zeebe:header key=\"{key}\" value=\"{value}\"/>");
        self
    }

    /// Adds XML beside the process: messages, errors, signals.
    #[must_use]
    pub fn definitions(mut self, xml: &str) -> Self {
        self.definitions.push_str(xml);
        self
    }

    fn message(&mut self, name: &str, correlation_key: Option<&str>) -> String {
        let id = format!("message{}", self.elements.len());
        let subscription = correlation_key.map_or(String::new(), |key| {
            let key = escape(key);
            format!(
                "<bpmn:extensionElements><zeebe:subscription correlationKey=\"{key}\"/></bpmn:extensionElements>"
            )
        });
        let name = escape(name);
        let _ = write!(
            self.definitions,
            "<bpmn:message id=\"{id}\" name=\"{name}\">{subscription}</bpmn:message>"
        );
        format!("<bpmn:messageEventDefinition messageRef=\"{id}\"/>")
    }

    /// The XML of the resource.
    #[must_use]
    pub fn xml(&self) -> String {
        let mut process = String::new();
        self.write(0, &mut process);
        format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
             <bpmn:definitions xmlns:bpmn=\"{}\" xmlns:zeebe=\"{}\" id=\"definitions\" \
             targetNamespace=\"http://skep.example\">{}{process}</bpmn:definitions>",
            crate::document::BPMN,
            crate::document::ZEEBE,
            self.definitions
        )
    }

    /// The recursion is as deep as the sub-processes that the test nests.
    fn write(&self, index: usize, out: &mut String) {
        let element = &self.elements[index];
        let (tag, id) = (&element.tag, escape(&element.id));
        let _ = write!(out, "<bpmn:{tag} id=\"{id}\"{}>", element.attributes);
        let mut extensions = element.extensions.clone();
        for (name, parts) in [
            ("ioMapping", &element.mappings),
            ("taskHeaders", &element.headers),
        ] {
            if !parts.is_empty() {
                let _ = write!(extensions, "<zeebe:{name}>{parts}</zeebe:{name}>");
            }
        }
        if !extensions.is_empty() {
            let _ = write!(
                out,
                "<bpmn:extensionElements>{extensions}</bpmn:extensionElements>"
            );
        }
        out.push_str(&element.content);
        for child in (1..self.elements.len()).filter(|&child| self.elements[child].scope == index) {
            self.write(child, out);
        }
        for flow in self
            .flows
            .iter()
            .filter(|flow| self.elements[flow.source].scope == index)
        {
            self.write_flow(flow, out);
        }
        let _ = write!(out, "</bpmn:{tag}>");
    }

    fn write_flow(&self, flow: &BuiltFlow, out: &mut String) {
        let id = escape(&flow.id);
        let source = escape(&self.elements[flow.source].id);
        let target = escape(&self.elements[flow.target].id);
        let condition = flow
            .condition
            .as_deref()
            .map_or(String::new(), |condition| {
                format!(
                    "<bpmn:conditionExpression>{}</bpmn:conditionExpression>",
                    escape(condition)
                )
            });
        let _ = write!(
            out,
            "<bpmn:sequenceFlow id=\"{id}\" sourceRef=\"{source}\" targetRef=\"{target}\">{condition}</bpmn:sequenceFlow>"
        );
    }
}

/// The definition of a conditional event. `variable_events` are the changes of variables that it
/// heeds; empty for all.
#[must_use]
pub fn conditional(condition: &str, variable_events: &str) -> String {
    let filter = match variable_events {
        "" => String::new(),
        events => format!(
            "<bpmn:extensionElements><zeebe:conditionalFilter variableEvents=\"{}\"/></bpmn:extensionElements>",
            escape(events)
        ),
    };
    let condition = escape(condition);
    format!(
        "<bpmn:conditionalEventDefinition>{filter}<bpmn:condition>{condition}</bpmn:condition></bpmn:conditionalEventDefinition>"
    )
}

fn timer(kind: &str, time: &str) -> String {
    let time = escape(time);
    format!(
        "<bpmn:timerEventDefinition><bpmn:{kind}>{time}</bpmn:{kind}></bpmn:timerEventDefinition>"
    )
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
        .replace('"', "&quot;")
}
