//! The "order" workload: ten tasks, a message, two timers, and 10 kB of distinct variables. The
//! "typical" one has no message, shorter timers, and 0.5 kB.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use skep_gateway::proto;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tonic::{Code, Status};

use crate::clients::{Clients, Gateway};
use crate::failure::Failure;
use crate::fill::{AT_ONCE, joined};

/// The id of the process.
pub const PROCESS: &str = "order";
/// Its tasks, each with a job type of its own.
pub const TASKS: u64 = 10;
/// The size of an order's variables.
pub const BYTES: usize = 10_000;
/// Orders that run at once, apart from those that wait for their timer.
const BUSY_MAX: u32 = 2_000;
/// The rate for which there is room at the timer.
const RATE_MAX: u32 = 1_000;
/// If no order ends for so long, the run has failed.
const PATIENCE: Duration = Duration::from_mins(10);

/// How long an order waits after its sixth task, as the workload is defined.
pub const TIMER_SECONDS: u32 = 16;

/// What an instance waits for after its third task and after its sixth.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Waits {
    /// A timer of so many seconds, or else a message.
    pub first: Option<u32>,
    /// A timer of so many seconds.
    pub second: u32,
}

/// A number that depends only on the seed.
pub fn random(seed: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(seed)
}

static WORDS: LazyLock<Vec<String>> = LazyLock::new(|| {
    let word = |word: u32| {
        (0..4 + word % 6)
            .map(|at| char::from(b'a' + (random((word, at)) % 26) as u8))
            .collect()
    };
    (0..2_000).map(word).collect()
});

/// The value of an order's variable `reference<index>`.
pub fn reference(order: u64, index: u8) -> String {
    [0, 1, 2_u8]
        .map(|part| format!("{:012x}", random((order, index, part)) >> 16))
        .concat()
}

/// The JSON value that a worker adds.
pub fn result(seed: i64) -> String {
    format!(r#""{:08x}""#, random(seed) as u32)
}

/// The variables of an order, of about so many bytes; for 0, without order lines.
pub fn variables(order: u64, bytes: usize) -> String {
    let mut text = format!(r#"{{"orderId":"order-{order}","#);
    for index in 0..8 {
        text += &format!(r#""reference{index}":"{}","#, reference(order, index));
    }
    for index in 0..3_u8 {
        let drawn = random((order, index));
        text += &format!(
            r#""number{index}":{},"flag{index}":{},"#,
            drawn % 1_000_000,
            drawn >> 63 == 1
        );
    }
    if bytes == 0 {
        text.pop();
        return text + "}";
    }
    text += r#""lines":["#;
    loop {
        let draw = |what: u8| random((order, text.len(), what));
        let [a, b, c] = [0, 1, 2].map(|what| &WORDS[draw(what) as usize % WORDS.len()]);
        let (id, quantity, price, day) = (
            draw(3),
            1 + draw(4) % 20,
            (draw(5) % 50_000) as f64 / 100.0,
            draw(6),
        );
        let date = format!("2026-{:02}-{:02}", 1 + day % 12, 1 + day / 12 % 28);
        text += &format!(
            r#"{{"id":"{id:016x}","description":"{a} {b} {c}","quantity":{quantity},"price":{price},"currency":"EUR","date":"{date}"}}"#
        );
        if text.len() >= bytes {
            return text + "]}";
        }
        text.push(',');
    }
}

fn model(waits: Waits) -> String {
    let timer = |time: &str| {
        format!("<timerEventDefinition><timeDuration>{time}</timeDuration></timerEventDefinition>")
    };
    let pause = |id: &str, seconds: u32| {
        let timer = timer(&format!("PT{seconds}S"));
        let event =
            format!(r#"<intermediateCatchEvent id="{id}">{timer}</intermediateCatchEvent>"#);
        (id.to_owned(), event)
    };
    let task = |number| {
        let definition = format!(
            r#"<extensionElements><zeebe:taskDefinition type="task{number}"/></extensionElements>"#
        );
        (
            format!("task{number}"),
            format!(r#"<serviceTask id="task{number}">{definition}</serviceTask>"#),
        )
    };
    let mut steps = Vec::from_iter((0..TASKS).map(task));
    steps.insert(6, pause("wait", waits.second));
    let receive = format!(
        r#"<receiveTask id="receive" messageRef="paid"/><boundaryEvent id="late" attachedToRef="receive">{}</boundaryEvent>"#,
        timer("P1D")
    );
    let first = waits.first.map(|seconds| pause("pause", seconds));
    steps.insert(3, first.unwrap_or(("receive".into(), receive)));
    steps.push(("end".into(), r#"<endEvent id="end"/>"#.into()));
    let (mut elements, mut previous) = (String::new(), "start".to_owned());
    for (id, element) in steps {
        elements += &format!(
            r#"<sequenceFlow id="to_{id}" sourceRef="{previous}" targetRef="{id}"/>{element}"#
        );
        previous = id;
    }
    format!(
        r#"<definitions xmlns="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:zeebe="http://camunda.org/schema/zeebe/1.0" targetNamespace="load">
<message id="paid" name="paid"><extensionElements><zeebe:subscription correlationKey="=orderId"/></extensionElements></message>
<process id="{PROCESS}" isExecutable="true"><startEvent id="start"/>{elements}</process></definitions>"#
    )
}

/// Deploys the process.
pub async fn deploy(clients: &Clients, waits: Waits, partitions: u32) -> Result<(), Failure> {
    let resource = proto::Resource {
        name: "order.bpmn".to_owned(),
        content: model(waits).into_bytes(),
    };
    clients
        .deploy_all(PROCESS, vec![resource], partitions)
        .await
}

/// Repeats a call while the broker is overloaded.
pub async fn insist<T, F: Future<Output = Result<T, Status>>>(
    call: impl Fn() -> F,
) -> Result<T, Status> {
    loop {
        match call().await {
            Err(status) if status.code() == Code::ResourceExhausted => {
                tokio::time::sleep(Duration::from_millis(50)).await
            }
            result => return result,
        }
    }
}

/// Runs orders to their end, as fast as the brokers allow.
pub async fn run(
    gateways: &[Clients],
    partitions: u32,
    orders: u64,
    timer_seconds: u32,
) -> Result<(), Failure> {
    let running_max = BUSY_MAX + RATE_MAX * timer_seconds;
    let waits = Waits {
        first: None,
        second: timer_seconds,
    };
    deploy(&gateways[0], waits, partitions).await?;
    let (places, mut workers) = (
        Arc::new(Semaphore::new(running_max as usize)),
        JoinSet::new(),
    );
    let at = |turn: u64| gateways[turn as usize % gateways.len()].clone();
    for task in 0..TASKS {
        workers.spawn(work(at(task), task, waits, Arc::clone(&places)));
    }
    let take = async |count| match tokio::time::timeout(PATIENCE, places.acquire_many(count)).await
    {
        Ok(Ok(taken)) => {
            taken.forget();
            Ok(())
        }
        _ => Err(Failure::Program(format!(
            "orders have not ended within {PATIENCE:?}"
        ))),
    };
    let mut calls = JoinSet::new();
    for order in 0..orders {
        take(1).await?;
        let (clients, variables) = (at(order), variables(order, BYTES));
        calls.spawn(async move {
            insist(|| clients.start(order, PROCESS, variables.clone()))
                .await
                .map_err(Failure::call("CreateProcessInstance"))
        });
        while calls.len() >= if order + 1 == orders { 1 } else { AT_ONCE } {
            joined(calls.join_next().await)?;
        }
        if order % 20_000 == 19_999 {
            eprintln!("  {} of {orders} orders", order + 1);
        }
    }
    take(running_max).await
}

/// A long poll for the jobs of a task, with all variables.
pub fn poll(task: u64) -> proto::ActivateJobsRequest {
    proto::ActivateJobsRequest {
        r#type: format!("task{task}"),
        worker: "load".to_owned(),
        timeout: 120_000,
        max_jobs_to_activate: 64,
        request_timeout: 10_000,
        ..Default::default()
    }
}

/// The worker of one task.
async fn work(clients: Clients, task: u64, waits: Waits, places: Arc<Semaphore>) {
    loop {
        let Ok(answer) = clients.gateway(task).activate_jobs(poll(task)).await else {
            tokio::time::sleep(Duration::from_millis(50)).await;
            continue;
        };
        let (mut batches, mut calls) = (answer.into_inner(), JoinSet::new());
        while let Ok(Some(batch)) = batches.message().await {
            for job in batch.jobs {
                calls.spawn(complete(clients.clone(), task, waits, job));
            }
        }
        // A job whose call has failed comes again.
        let completed = calls.join_all().await.into_iter().flatten().count();
        if task + 1 == TASKS {
            places.add_permits(completed);
        }
    }
}

/// The number of the order to which a job belongs.
pub fn number_of(job: &proto::ActivatedJob) -> Result<u64, Status> {
    let rest = job.variables.split_once(r#""orderId":"order-"#);
    let number = rest.and_then(|(_, rest)| rest.split_once('"')?.0.parse().ok());
    number.ok_or_else(|| Status::internal("a job lacks its orderId"))
}

/// Completes a job with a short variable, after it has sent the message if that is awaited next.
pub async fn complete(
    clients: Clients,
    task: u64,
    waits: Waits,
    job: proto::ActivatedJob,
) -> Result<(), Status> {
    if task == 2 && waits.first.is_none() {
        let id = format!("order-{}", number_of(&job)?);
        insist(|| clients.publish(task, "paid", &id)).await?;
    }
    let request = proto::CompleteJobRequest {
        job_key: job.key,
        variables: format!(r#"{{"result{task}":{}}}"#, result(job.key)),
        ..Default::default()
    };
    let call = |mut gateway: Gateway, request| async move { gateway.complete_job(request).await };
    insist(|| call(clients.gateway(task), request.clone()))
        .await
        .map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn orders_are_json_of_the_wanted_size_and_differ() {
        let [one, other] = [1, 2].map(|order| {
            serde_json::from_str::<serde_json::Value>(&variables(order, BYTES)).expect("JSON")
        });
        assert!((BYTES..BYTES + 200).contains(&variables(1, BYTES).len()));
        assert_eq!(one["reference7"].as_str().map(str::len), Some(36));
        assert_ne!(one["lines"][0], other["lines"][0]);
    }
}
