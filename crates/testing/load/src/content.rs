//! The processes to deploy, and the variables of their instances.

/// The measured process.
pub const TASK: &str = "load";
/// The process of the waiting instances: no worker completes its service task.
pub const WAITING: &str = "waiting";
/// Job type of the measured process.
pub const JOB_TYPE: &str = "load";
/// The id of a process's last task.
pub const LAST_TASK: &str = "task";

/// What happens to an instance before its tasks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Flow {
    /// A command starts it
    Starts,
    /// A message starts it
    Messages,
    /// A command starts it; then it waits for a message and a timer of 100 ms
    Mixed,
}

impl Flow {
    /// Its messages, and its elements, of which the last one has the id `start`.
    const fn xml(self) -> (&'static str, &'static str) {
        match self {
            Flow::Starts => ("", r#"<bpmn:startEvent id="start"/>"#),
            Flow::Messages => (
                r#"<bpmn:message id="message" name="load"/>"#,
                r#"<bpmn:startEvent id="start"><bpmn:messageEventDefinition messageRef="message"/></bpmn:startEvent>
    <bpmn:startEvent id="probe"/>"#,
            ),
            Flow::Mixed => (
                r#"<bpmn:message id="message" name="load"><bpmn:extensionElements>
    <zeebe:subscription correlationKey="=string(planned)"/></bpmn:extensionElements></bpmn:message>"#,
                r#"<bpmn:startEvent id="first"/>
    <bpmn:sequenceFlow id="to_receive" sourceRef="first" targetRef="receive"/>
    <bpmn:receiveTask id="receive" messageRef="message"/>
    <bpmn:sequenceFlow id="to_start" sourceRef="receive" targetRef="start"/>
    <bpmn:intermediateCatchEvent id="start"><bpmn:timerEventDefinition>
      <bpmn:timeDuration>PT0.1S</bpmn:timeDuration>
    </bpmn:timerEventDefinition></bpmn:intermediateCatchEvent>"#,
            ),
        }
    }
}

/// A process with a chain of service tasks.
pub fn process(id: &str, flow: Flow, tasks: u32) -> Vec<u8> {
    let (messages, start) = flow.xml();
    let (mut chain, mut previous) = (String::new(), "start".to_owned());
    let earlier = (1..tasks).map(|number| format!("task{number}"));
    for task in earlier.chain([LAST_TASK.to_owned()]) {
        chain += &format!(
            r#"
    <bpmn:sequenceFlow id="to_{task}" sourceRef="{previous}" targetRef="{task}"/>
    <bpmn:serviceTask id="{task}">
      <bpmn:extensionElements><zeebe:taskDefinition type="{id}"/></bpmn:extensionElements>
    </bpmn:serviceTask>"#
        );
        previous = task;
    }
    format!(
        r#"<?xml version="1.0" encoding="UTF-8"?>
<bpmn:definitions xmlns:bpmn="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:zeebe="http://camunda.org/schema/zeebe/1.0" targetNamespace="load">{messages}
  <bpmn:process id="{id}" isExecutable="true">
    {start}{chain}
    <bpmn:sequenceFlow id="to_end" sourceRef="{LAST_TASK}" targetRef="end"/>
    <bpmn:endEvent id="end"/>
  </bpmn:process>
</bpmn:definitions>
"#
    )
    .into_bytes()
}

/// Variables for a waiting instance, of about `bytes` bytes: half words and half digits, like
/// typical documents.
pub fn document(seed: u64, bytes: usize) -> String {
    let mut random = seed.wrapping_mul(0x9E37_79B9_7F4A_7C15) | 1;
    let mut text = format!("{{\"number\":{seed},\"positions\":[");
    while text.len() < bytes {
        // xorshift64*: the values only have to differ.
        random ^= random >> 12;
        random ^= random << 25;
        random ^= random >> 27;
        let drawn = random.wrapping_mul(0x2545_F491_4F6C_DD1D);
        text.push_str(&format!(
            "{{\"article\":\"{:016x}\",\"quantity\":{},\"currency\":\"EUR\"}},",
            drawn,
            drawn % 100
        ));
    }
    text.push_str("null]}");
    text
}

/// Variables for a waiting instance, of about `bytes` bytes that hardly compress.
pub fn noise(seed: u64, bytes: usize) -> String {
    const DIGITS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    let mut random = seed.wrapping_mul(0x9E37_79B9_7F4A_7C15) | 1;
    let mut text = format!("{{\"number\":{seed},\"noise\":\"");
    while text.len() < bytes {
        random ^= random >> 12;
        random ^= random << 25;
        random ^= random >> 27;
        let drawn = random.wrapping_mul(0x2545_F491_4F6C_DD1D);
        text.extend((0..8).map(|at| char::from(DIGITS[(drawn >> (at * 6 + 16)) as usize % 64])));
    }
    text.push_str("\"}");
    text
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use super::*;

    #[test]
    fn documents_are_json_of_the_wanted_size_and_differ() {
        let text = document(7, 2_000);
        assert!(serde_json::from_str::<serde_json::Value>(&text).is_ok());
        assert!((2_000..2_100).contains(&text.len()));
        assert_ne!(text, document(8, 2_000));
        let text = noise(7, 2_000);
        assert!(serde_json::from_str::<serde_json::Value>(&text).is_ok());
        assert!((2_000..2_020).contains(&text.len()));
    }
}
