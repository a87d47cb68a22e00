//! Element instances with their variables, tokens, repetitions and compensation subscriptions.

use super::{Process, Value, Zeebe, encode, field, list, no_items, no_variables, parse};
use super::{partition_of, plain};

/// An element instance.
#[derive(Debug, Clone, Copy)]
pub struct Element {
    /// Its key.
    pub key: i64,
    /// Its id in the model.
    pub id: &'static str,
    /// The key of its process instance.
    pub instance: i64,
    /// Its definition.
    pub process: Process,
    scope: i64,
    /// The process instance and the call activity that have called its process instance.
    caller: (i64, i64),
    depth: i64,
}

impl Element {
    /// Its partition.
    pub const fn partition(&self) -> u32 {
        partition_of(self.key)
    }
}

impl Zeebe {
    /// Starts a process instance, which has no elements yet.
    pub fn start(&mut self, partition: u32, process: Process) -> Element {
        self.start_below(partition, process, (-1, -1), 1)
    }

    /// Starts the process instance of a call activity.
    pub fn call(&mut self, activity: Element, process: Process) -> Element {
        let caller = (activity.instance, activity.key);
        let called = self.start_below(activity.partition(), process, caller, activity.depth + 1);
        self.set(7, activity.key, "calledChildInstanceKey", called.key);
        self.await_event(activity, None);
        called
    }

    fn start_below(
        &mut self,
        at: u32,
        process: Process,
        caller: (i64, i64),
        depth: i64,
    ) -> Element {
        let key = self.next_key(at);
        let root = Element {
            key,
            id: process.id,
            instance: key,
            process,
            scope: -1,
            caller,
            depth,
        };
        self.create(root, "PROCESS");
        if self.minor >= 3 {
            self.index(at, key!(55, process.key, key));
        }
        root
    }

    /// Activates an element of a type such as `SERVICE_TASK` in a scope.
    pub fn enter(&mut self, scope: Element, element_type: &str, id: &'static str) -> Element {
        let element = Element {
            key: self.next_key(scope.partition()),
            id,
            scope: scope.key,
            ..scope
        };
        self.create(element, element_type);
        self.add(scope, "childCount", 1);
        element
    }

    fn create(&mut self, element: Element, element_type: &str) {
        let (minor, key, process) = (self.minor, element.key, element.process);
        let path = [element.instance, element.scope, key];
        let mut path = Vec::from_iter(path.into_iter().filter(|&it| it > 0));
        path.dedup();
        let value = record! {minor;
            bpmnElementType: element_type, elementId: element.id, bpmnProcessId: process.id,
            version: process.version, processDefinitionKey: process.key,
            processInstanceKey: element.instance, flowScopeKey: element.scope,
            [2] bpmnEventType: "UNSPECIFIED", parentProcessInstanceKey: element.caller.0,
            parentElementInstanceKey: element.caller.1, [3] tenantId: process.tenant,
            [8] elementInstancePath: list([list(path)]),
            [8] processDefinitionPath: list([process.key]), [8] callingElementPath: no_items(),
            [8] tags: no_items(),
        };
        let task_listeners = record! {minor;
            creatingTaskListenerIndex: 0, assigningTaskListenerIndex: 0,
            updatingTaskListenerIndex: 0, completingTaskListenerIndex: 0,
            cancelingTaskListenerIndex: 0,
        };
        let indexed =
            record! {minor; key: key, state: "ELEMENT_ACTIVATED", processInstanceRecord: value};
        let instance = record! {minor;
            parentKey: element.scope, childCount: 0, childActivatedCount: 0, childCompletedCount: 0,
            childTerminatedCount: 0, jobKey: 0, multiInstanceLoopCounter: 0,
            interruptingElementId: "", calledChildInstanceKey: -1, elementRecord: indexed,
            activeSequenceFlows: 0, [6] activeSequenceFlowIds: no_items(), [4] userTaskKey: -1,
            [5] executionListenerIndex: 0, [8] taskListenerIndicesRecord: task_listeners,
            [4] processDepth: if element.scope < 0 { element.depth } else { 1 },
            [8] interruptedByRuntimeInstruction: false, [8] completionConditionFulfilled: false,
        };
        let at = element.partition();
        self.put(at, key!(7, key), &instance);
        self.index(at, key!(6, element.scope, key));
        let scope = record! {minor; parentScopeKey: element.scope};
        self.put(at, key!(9, key), &scope);
    }

    /// Adds to a counter of an element instance, and returns the sum.
    pub fn add(&mut self, element: Element, counter: &str, amount: i64) -> i64 {
        let mut sum = 0;
        self.change(&key!(7, element.key), |record| {
            let counter = field(record, counter);
            sum = counter.as_i64().unwrap_or(0) + amount;
            *counter = sum.into();
        });
        sum
    }

    /// Moves an element instance to a state such as `COMPLETING`.
    pub fn set_state(&mut self, element: Element, state: &str) {
        let state = format!("ELEMENT_{state}");
        self.set(7, element.key, "elementRecord.state", state);
    }

    /// Creates the local variables in a JSON object.
    pub fn variables(&mut self, scope: Element, json: &str) {
        for (name, value) in parse(json).as_map().into_iter().flatten() {
            self.variable(scope, name.as_str().unwrap_or_default(), value);
        }
    }

    /// Creates a local variable.
    pub fn variable(&mut self, scope: Element, name: &str, value: &Value) {
        let key = self.next_key(scope.partition());
        let variable = record! {self.minor; key: key, value: encode(value)};
        self.put(scope.partition(), key!(10, scope.key, name), &variable);
    }

    /// Lets a token arrive at a joining gateway.
    pub fn token(&mut self, scope: Element, gateway: &str, flow: &str) {
        self.add(scope, "activeSequenceFlows", 1);
        if self.minor >= 6 {
            self.change(&key!(7, scope.key), |record| {
                if let Value::Array(flows) = field(record, "activeSequenceFlowIds") {
                    flows.push(flow.into());
                }
            });
        }
        let row = key!(8, scope.key, gateway, flow);
        let count = self.rows(scope.partition()).entry(row);
        count.or_insert_with(|| plain(key!(0, 0_u32)))[3] += 1;
    }

    /// Activates the next repetition of a multi-instance body, with its `loopCounter`.
    pub fn repeat(&mut self, body: Element, element_type: &str) -> Element {
        let repetition = self.enter(body, element_type, body.id);
        self.add(body, "childActivatedCount", 1);
        let counter = self.add(body, "multiInstanceLoopCounter", 1);
        self.set(7, repetition.key, "multiInstanceLoopCounter", counter);
        self.variable(repetition, "loopCounter", &counter.into());
        repetition
    }

    /// Counts a repetition that has completed.
    pub fn repeated(&mut self, body: Element) {
        self.add(body, "childActivatedCount", 1);
        self.add(body, "multiInstanceLoopCounter", 1);
        self.add(body, "childCompletedCount", 1);
    }

    /// Stores up to 15 short items of a body, as late patches of 8.5 and later do.
    pub fn items(&mut self, body: Element, json: &str) {
        let items = parse(json).as_array().cloned().unwrap_or_default();
        let mut value = encode(&record! {self.minor; inputCollection: no_items()});
        *value.last_mut().expect("it ends with the length") += items.len() as u8;
        for item in items.iter().map(encode) {
            // Each item is a string whose bytes are MessagePack, not UTF-8.
            value.extend([0xd9, item.len() as u8]);
            value.extend(item);
        }
        let row = key!(125, body.key);
        self.rows(body.partition()).insert(row, value);
    }

    /// An element that was in a scope, and has completed.
    pub fn completed(&mut self, scope: Element, id: &'static str) -> Element {
        Element {
            key: self.next_key(scope.partition()),
            id,
            scope: scope.key,
            ..scope
        }
    }

    /// Creates the compensation subscription of a completed activity, and returns its row.
    pub fn compensable(&mut self, activity: Element, handler: &str) -> Vec<u8> {
        let (key, process) = (self.next_key(activity.partition()), activity.process);
        let subscription = record! {self.minor;
            tenantId: process.tenant, processInstanceKey: activity.instance,
            processDefinitionKey: process.key, compensableActivityId: activity.id, throwEventId: "",
            throwEventInstanceKey: -1, compensationHandlerId: handler,
            compensationHandlerInstanceKey: -1, compensableActivityScopeKey: activity.scope,
            compensableActivityInstanceKey: activity.key, variables: no_variables(),
        };
        let value = record! {self.minor; compensationSubscriptionRecord: subscription, key: key};
        let row = key!(81, process.tenant, activity.instance, key);
        self.put(activity.partition(), row.clone(), &value);
        row
    }

    /// Lets a throw event trigger the compensation subscription in a row.
    pub fn compensate(&mut self, row: &[u8], event: Element) {
        self.change(row, |value| {
            let subscription = field(value, "compensationSubscriptionRecord");
            *field(subscription, "throwEventId") = event.id.into();
            *field(subscription, "throwEventInstanceKey") = event.key.into();
        });
    }
}
