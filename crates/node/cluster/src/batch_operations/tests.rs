//! A partition and its index with scripted answers.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;

use skep_protocol::values::{BatchOperationCreation, BatchOperationType};
use skep_protocol::{RecordValue, Rejection};
use skep_query::{Entity, Found, Item, Search, SearchRequest, Value};

use super::*;

#[derive(Default)]
struct Scripted {
    waiting: RefCell<Vec<Uncollected>>,
    answers: RefCell<VecDeque<Result<Answer, QueryError>>>,
    results: RefCell<VecDeque<Result<ResponseResult, BrokerError>>>,
    questions: RefCell<Vec<Search>>,
    commands: RefCell<Vec<Command>>,
    pauses: Cell<u32>,
    is_restoring: bool,
}

impl Collecting for Scripted {
    fn is_restoring(&self) -> bool {
        self.is_restoring
    }

    async fn uncollected(&self) -> Vec<Uncollected> {
        std::mem::take(&mut self.waiting.borrow_mut())
    }

    async fn search(&self, question: Question) -> Result<Answer, QueryError> {
        let Question::Search(search) = question else {
            panic!("items are searched for")
        };
        self.questions.borrow_mut().push(search);
        let next = self.answers.borrow_mut().pop_front();
        next.unwrap_or(Err(QueryError::Unavailable("it is built anew".to_owned())))
    }

    async fn execute(&self, command: Command) -> Result<ResponseResult, BrokerError> {
        self.commands.borrow_mut().push(command.clone());
        self.results
            .borrow_mut()
            .pop_front()
            .unwrap_or(Ok(Ok(command)))
    }

    async fn pause(&self) {
        self.pauses.set(self.pauses.get() + 1);
    }
}

fn operation(kind: BatchOperationType) -> Uncollected {
    let entity = match kind {
        BatchOperationType::DeleteDecisionInstance => Entity::DecisionInstance,
        _ => Entity::ProcessInstance,
    };
    let request = SearchRequest::read(entity, br#"{"filter":{"tenantId":"order"}}"#);
    let filter = request.unwrap().search().unwrap();
    Uncollected {
        operation: Key(8),
        creation: BatchOperationCreation {
            batch_operation_type: kind.into(),
            entity_filter: serde_json::to_string(&filter).unwrap(),
            ..Default::default()
        },
        after: Key(5),
        is_suspended: false,
    }
}

fn cancelling() -> Scripted {
    let scripted = Scripted::default();
    let cancel = operation(BatchOperationType::CancelProcessInstance);
    scripted.waiting.borrow_mut().push(cancel);
    scripted
}

fn page(keys: std::ops::Range<i64>) -> Result<Answer, QueryError> {
    let item = |key: i64| Item {
        place: vec![Value::Number(key)],
        json: format!(r#"{{"processInstanceKey":"{key}","rootProcessInstanceKey":"{key}"}}"#),
    };
    Ok(Answer::Found(Found {
        total: keys.end.unsigned_abs(),
        items: keys.map(item).collect(),
        ..Found::default()
    }))
}

/// First item, number of items, and whether there are no more, for each command with items.
fn given(scripted: &Scripted) -> Vec<(i64, usize, bool)> {
    let commands = scripted.commands.borrow();
    let chunks = commands.iter().map(|command| match &command.value {
        RecordValue::BatchOperationChunk(chunk) => {
            let first = chunk.items.first().map_or(0, |item| item.item_key);
            (first, chunk.items.len(), chunk.is_last)
        }
        other => panic!("unexpected command {other:?}"),
    });
    chunks.collect()
}

#[tokio::test]
async fn items_come_page_by_page_in_the_order_of_their_keys() {
    let partition = cancelling();
    let pages = [page(6..1_006), page(1_006..1_008)];
    partition.answers.borrow_mut().extend(pages);
    collect_all(&partition).await;
    assert_eq!(given(&partition), [(6, 1_000, false), (1_006, 2, true)]);
    let questions = partition.questions.borrow();
    let after = questions.iter().map(|search| search.after.clone().unwrap());
    let expected = [vec![Value::Number(5)], vec![Value::Number(1_005)]];
    assert!(after.eq(expected));
}

#[tokio::test]
async fn busy_index_and_partition_are_asked_again() {
    let partition = cancelling();
    let busy = Err(QueryError::Unavailable("busy".to_owned()));
    partition.answers.borrow_mut().extend([busy, page(6..7)]);
    let message = "busy".to_owned();
    let exhausted = Err(BrokerError::ResourceExhausted { message });
    partition.results.borrow_mut().push_back(exhausted);
    collect_all(&partition).await;
    assert_eq!(given(&partition), [(6, 1, true), (6, 1, true)]);
    assert_eq!(partition.pauses.get(), 3);
}

#[tokio::test]
async fn partition_without_an_index_takes_no_part() {
    let disabled = VecDeque::from([Err(QueryError::Disabled)]);
    // The other index never answers.
    for answers in [disabled, VecDeque::new()] {
        let partition = cancelling();
        partition.answers.replace(answers);
        collect_all(&partition).await;
        let commands = partition.commands.borrow();
        let [command] = &commands[..] else {
            panic!("one command is expected: {commands:?}")
        };
        let RecordValue::BatchOperationPartitionLifecycle(value) = &command.value else {
            panic!("unexpected command {command:?}")
        };
        assert_eq!(value.errors[0].error_type, QUERY_FAILED);
    }
}

#[tokio::test]
async fn cancelled_operation_gets_no_more_items() {
    let partition = cancelling();
    let pages = [page(6..1_006), page(1_006..1_008)];
    partition.answers.borrow_mut().extend(pages);
    let unknown = Ok(Err(Rejection::not_found("it has ended")));
    partition.results.borrow_mut().push_back(unknown);
    collect_all(&partition).await;
    assert_eq!(given(&partition).len(), 1);
}

#[test]
fn only_items_that_an_operation_fits_are_asked_for() {
    let asked = |kind| {
        let operation = operation(kind);
        let search = items::search(&operation.creation, operation.after).unwrap();
        (
            search.entity,
            serde_json::to_string(&search.condition).unwrap(),
        )
    };
    for (kind, entity, words) in [
        (
            BatchOperationType::CancelProcessInstance,
            "process-instances",
            &["order", "ACTIVE", "SUSPENDED", "parentProcessInstanceKey"][..],
        ),
        (
            BatchOperationType::SuspendProcessInstance,
            "process-instances",
            &["order", "\"ACTIVE\""],
        ),
        (
            BatchOperationType::ResumeProcessInstance,
            "process-instances",
            &["order", "\"SUSPENDED\""],
        ),
        (
            BatchOperationType::MigrateProcessInstance,
            "process-instances",
            &["order", "\"ACTIVE\""],
        ),
        (
            BatchOperationType::ResolveIncident,
            "incidents",
            &["order", "process-instances", "\"ACTIVE\""],
        ),
        (
            BatchOperationType::DeleteProcessInstance,
            "process-instances",
            &["order", "COMPLETED", "TERMINATED"],
        ),
        (
            BatchOperationType::DeleteDecisionInstance,
            "decision-instances",
            &["order"],
        ),
    ] {
        let (found, condition) = asked(kind);
        assert_eq!(found, entity);
        for word in words {
            assert!(condition.contains(word), "{}: {condition}", kind.name());
        }
    }
}

#[tokio::test]
async fn only_deletions_wait_for_restored_history() {
    let partition = Scripted {
        is_restoring: true,
        ..cancelling()
    };
    partition
        .waiting
        .borrow_mut()
        .insert(0, operation(BatchOperationType::DeleteProcessInstance));
    let incomplete = page(6..8).map(|it| Answer::Incomplete(Box::new(it)));
    partition.answers.borrow_mut().push_back(incomplete);
    collect_all(&partition).await;
    assert_eq!(given(&partition), [(6, 2, true)]);
}

#[tokio::test]
async fn only_an_active_and_permitted_operation_deletes_dependents_ahead() {
    let item = BatchOperationItem {
        item_key: 6,
        resource_id: "order".to_owned(),
        ..Default::default()
    };
    let ask = |question| async move {
        let mut found = Found::default();
        if matches!(question, Question::Search(it) if it.entity != "process-instances") {
            found.items.push(Item {
                place: vec![Value::Number(6), Value::Number(7)],
                json: String::new(),
            });
        }
        Ok(Answer::Found(found))
    };
    // Without a state, it was cancelled.
    for (is_suspended, permitted, expected) in [
        (Some(false), "order", (true, 1)),
        (Some(false), "refund", (true, 0)),
        (Some(true), "order", (false, 0)),
        (None, "order", (false, 0)),
    ] {
        let partition = Scripted::default();
        let mut deletion = operation(BatchOperationType::DeleteProcessInstance);
        deletion.creation.permitted_ids.push(permitted.to_owned());
        let state = is_suspended.map(|is_suspended| Uncollected {
            is_suspended,
            ..deletion.clone()
        });
        partition.waiting.borrow_mut().extend(state);
        let follows = delete_dependents(&partition, &deletion, &item, &ask).await;
        assert_eq!(
            (follows.unwrap(), partition.commands.borrow().len()),
            expected
        );
    }
}
