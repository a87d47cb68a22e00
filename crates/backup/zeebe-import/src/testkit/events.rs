//! Timers, messages, signals and triggers.

use super::{Element, NOW, Process, Value, Zeebe, encode, field, no_items, no_variables, parse};
use super::{partition_of, plain};

impl Zeebe {
    /// Creates the event scope of an element, and adds an interrupting event to it.
    pub(super) fn await_event(&mut self, element: Element, interrupting: Option<&str>) {
        let scope = record! {self.minor;
            accepting: true, interrupting: no_items(), boundaryElementIds: no_items(),
            interrupted: false,
        };
        let row = key!(37, element.key);
        let entry = self.rows(element.partition()).entry(row.clone());
        entry.or_insert_with(|| encode(&scope));
        let Some(event) = interrupting else { return };
        self.change(&row, |scope| {
            if let Value::Array(events) = field(scope, "interrupting") {
                events.push(event.into());
            }
        });
    }

    /// Lets an event sub-process interrupt a scope, and returns its instance.
    pub fn interrupt(&mut self, scope: Element, id: &'static str) -> Element {
        self.await_event(scope, None);
        self.set(37, scope.key, "interrupted", true);
        self.set(7, scope.key, "interruptingElementId", id);
        self.set(7, scope.key, "activeSequenceFlows", 0);
        self.enter(scope, "EVENT_SUB_PROCESS", id)
    }

    /// Stores the variables of a job or event that an element has accepted.
    pub fn trigger(&mut self, element: Element, event: &str, json: &str) {
        let key = self.next_key(element.partition());
        let trigger = record! {self.minor;
            elementId: event, variables: encode(&parse(json)), eventKey: key,
            processInstanceKey: element.instance,
        };
        self.await_event(element, None);
        self.put(element.partition(), key!(38, element.key, key), &trigger);
    }

    /// Creates a timer that is due after `millis`. `repetitions` is -1 for an endless cycle.
    pub fn timer(&mut self, element: Element, event: &str, millis: i64, repetitions: i64) -> i64 {
        self.await_event(element, (repetitions == 1).then_some(event));
        let (key, owner) = (self.next_key(element.partition()), element.key);
        let keys = [key, owner, element.instance];
        self.put_timer(element.process, keys, event, NOW + millis, repetitions);
        key
    }

    /// Creates the timer of a start event.
    pub fn start_timer(&mut self, process: Process, event: &str, millis: i64, repetitions: i64) {
        let keys = [self.next_key(1), -1, -1];
        self.put_timer(process, keys, event, NOW + millis, repetitions);
    }

    fn put_timer(&mut self, process: Process, keys: [i64; 3], event: &str, due: i64, times: i64) {
        let [key, owner, instance] = keys;
        let timer = record! {self.minor;
            handlerNodeId: event, processDefinitionKey: process.key, key: key,
            elementInstanceKey: owner, processInstanceKey: instance, dueDate: due,
            repetitions: times, [3] tenantId: process.tenant,
        };
        self.put(partition_of(key), key!(12, owner, key), &timer);
        self.index(partition_of(key), key!(13, due, owner, key));
    }

    /// The partition that has the messages with a correlation key.
    pub fn message_partition(&self, correlation_key: &str) -> u32 {
        let bytes = correlation_key.bytes().map(|it| i32::from(it as i8));
        let hash = bytes.fold(0_i32, |hash, it| hash.wrapping_mul(31).wrapping_add(it));
        (hash % self.message_partitions as i32).unsigned_abs() + 1
    }

    /// Opens both sides of a subscription for the message that has the event's id as its name.
    pub fn subscribe(
        &mut self,
        element: Element,
        event: &str,
        correlation: &str,
        interrupts: bool,
    ) {
        let (minor, at, process) = (self.minor, element.partition(), element.process);
        let (other, tenant) = (
            self.message_partition(correlation),
            self.in_key(process.tenant),
        );
        self.await_event(element, interrupts.then_some(event));
        let ours = record! {minor;
            subscriptionPartitionId: other, processInstanceKey: element.instance,
            elementInstanceKey: element.key, messageKey: -1, messageName: event,
            variables: no_variables(), interrupting: interrupts, bpmnProcessId: process.id,
            correlationKey: correlation, elementId: event, [3] tenantId: process.tenant,
        };
        let ours = record! {minor; record: ours, state: "STATE_OPENED", key: self.next_key(at)};
        let row = key!(self.moved(32, 75), element.key, tenant, event);
        self.put(at, row, &ours);
        let theirs = record! {minor;
            processInstanceKey: element.instance, elementInstanceKey: element.key, messageKey: -1,
            messageName: event, correlationKey: correlation, interrupting: interrupts,
            bpmnProcessId: process.id, variables: no_variables(), [3] tenantId: process.tenant,
        };
        let theirs = record! {minor; record: theirs, key: self.next_key(other), correlating: false};
        self.put(other, key!(27, element.key, event), &theirs);
        let row = key!(self.moved(29, 74), tenant, event, correlation, element.key);
        self.index(other, row);
    }

    /// Buffers a message for an hour, and returns its key. `id` may be empty.
    pub fn publish(&mut self, name: &str, correlation: &str, id: &str, json: &str) -> i64 {
        let (minor, at) = (self.minor, self.message_partition(correlation));
        let (key, deadline, tenant) =
            (self.next_key(at), NOW + 3_600_000, self.in_key(self.tenant));
        let message = record! {minor;
            name: name, correlationKey: correlation, timeToLive: 3_600_000,
            variables: encode(&parse(json)), messageId: id, deadline: deadline,
            [3] tenantId: self.tenant,
        };
        let value = record! {minor; messageKey: key, message: message};
        self.put(at, key!(20, key), &value);
        self.index(at, key!(self.moved(21, 71), tenant, name, correlation, key));
        self.index(at, key!(22, deadline, key));
        if !id.is_empty() {
            self.index(at, key!(23, tenant, name, correlation, id));
        }
        let row = key!(if minor == 1 { 48 } else { 54 }, "deadline_message_count");
        self.rows(at).entry(row).or_insert_with(|| vec![0; 8])[7] += 1;
        key
    }

    /// Notes that a process has received a buffered message.
    pub fn correlated(&mut self, message: i64, process: Process) {
        self.index(partition_of(message), key!(24, message, process.id));
    }

    /// Opens a start event for the message that has the event's id as its name.
    pub fn message_start(&mut self, process: Process, event: &str) {
        let (minor, tenant) = (self.minor, self.in_key(process.tenant));
        for at in 1..=self.states.len() as u32 {
            let subscription = record! {minor;
                processDefinitionKey: process.key, messageName: event, startEventId: event,
                bpmnProcessId: process.id, processInstanceKey: -1, messageKey: -1,
                correlationKey: "", variables: no_variables(), [3] tenantId: process.tenant,
            };
            let value = record! {minor;
                messageStartEventSubscriptionRecord: subscription, key: self.next_key(at),
            };
            let row = key!(self.moved(30, 72), tenant, event, process.key);
            self.put(at, row, &value);
            self.index(at, key!(self.moved(31, 73), process.key, tenant, event));
        }
    }

    /// Starts an instance by a message, which locks its correlation key.
    pub fn start_by_message(&mut self, process: Process, correlation: &str) -> Element {
        let at = self.message_partition(correlation);
        let root = self.start(at, process);
        self.index(at, key!(25, process.id, correlation));
        let value = plain(key!(0, correlation));
        self.rows(at).insert(key!(26, root.key), value);
        root
    }

    /// Subscribes an element to the signal that has the event's id as its name; from 8.3 on.
    pub fn await_signal(&mut self, element: Element, event: &str) {
        self.await_event(element, Some(event));
        self.put_signal(element.partition(), element.process, element.key, event);
    }

    /// Opens a start event for the signal that has the event's id as its name; from 8.2 on.
    pub fn signal_start(&mut self, process: Process, event: &str) {
        for at in 1..=self.states.len() as u32 {
            self.put_signal(at, process, -1, event);
        }
    }

    fn put_signal(&mut self, at: u32, process: Process, element: i64, event: &str) {
        let minor = self.minor;
        let subscription = record! {minor;
            processDefinitionKey: process.key, signalName: event, catchEventId: event,
            bpmnProcessId: process.id, catchEventInstanceKey: element, [4] tenantId: process.tenant,
        };
        let value = record! {minor; signalSubscriptionRecord: subscription, key: self.next_key(at)};
        let owner = if element < 0 { process.key } else { element };
        // Signals got their tenants a version later than everything else.
        let tenant = (minor >= 4).then_some(process.tenant);
        let (by_name, by_owner) = if minor >= 4 { (77, 78) } else { (50, 51) };
        self.put(at, key!(by_name, tenant, event, owner), &value);
        self.index(at, key!(by_owner, owner, tenant, event));
    }
}
