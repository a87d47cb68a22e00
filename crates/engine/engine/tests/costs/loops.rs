//! Loops whose jobs a worker completes, and the compensation of many activities.

use skep_bpmn::builder::ProcessBuilder;
use skep_bpmn::shapes::{JOB_TYPE, large};

use crate::partition::Partition;
use crate::{RECORDS_MAX, TOLERANCE, assert_in_proportion_at, assert_short, cost, create};

const SIZES: [usize; 2] = [500, 2_500];
const ITEMS: &str = r#"inputCollection="=items" inputElement="item""#;
const ALL: &str = "<bpmn:compensateEventDefinition/>";

fn worker(variables: &[&str]) -> impl Fn(&mut Partition, usize) {
    move |partition, size| {
        create(partition, size);
        while partition.work_with(32, variables) {}
        assert_eq!(partition.counts.completed, 1);
    }
}

/// For items that each see a whole list: it is copied for each, but neither parsed nor logged.
fn assert_linear_apart_from_copies(process: &str, variables: &[&str]) {
    let [small, large] = SIZES.map(|size| cost(process, size, &worker(variables)));
    let times = (SIZES[1] / SIZES[0]) as u64;
    for (what, small, large) in [
        ("steps", small.steps, large.steps),
        ("allocations", small.allocations, large.allocations),
        ("log bytes", small.log_bytes, large.log_bytes),
    ] {
        assert!(
            large * 100 <= small * times * TOLERANCE,
            "{what}: {small} and {large}"
        );
    }
}

#[test]
fn a_job_costs_the_same_with_a_long_output_collection() {
    let process = |_| large::repeated("serviceTask", false, true);
    assert_short(assert_in_proportion_at(SIZES, &process, &worker(&["item"])));
    assert_linear_apart_from_copies(&process(0), &[]);
}

#[test]
fn an_input_collection_is_not_parsed_for_each_item() {
    let process = ProcessBuilder::new("p")
        .start()
        .output("=for item in items return {id: item}", "items")
        .service_task("each", JOB_TYPE)
        .input("=items[loopCounter].id", "id")
        .multi_instance(false, ITEMS);
    assert_linear_apart_from_copies(&process.xml(), &["id"]);
}

fn bookings(attributes: &str, end: &str) -> String {
    ProcessBuilder::new("p")
        .start()
        .sub_process("line")
        .start()
        .element("task", "book", "")
        .compensated_by("book", "undo", JOB_TYPE)
        .leave()
        .multi_instance(false, attributes)
        .element("endEvent", "last", end)
        .xml()
}

#[test]
fn compensating_costs_the_same_for_each_of_many_scopes() {
    let counts = assert_in_proportion_at(SIZES, &|_| bookings(ITEMS, ALL), &worker(&["item"]));
    assert!(counts.most_records <= RECORDS_MAX, "{counts:?}");
    let collecting = format!(r#"{ITEMS} outputCollection="results" outputElement="=item""#);
    assert_linear_apart_from_copies(&bookings(&collecting, ALL), &["item"]);
}

#[test]
fn unused_compensations_are_deleted_a_few_at_a_time() {
    assert_short(assert_in_proportion_at(
        SIZES,
        &|_| bookings(ITEMS, ""),
        &worker(&[]),
    ));
}

#[test]
fn a_throw_event_costs_the_same_after_many_others() {
    for definition in [
        ALL,
        r#"<bpmn:compensateEventDefinition activityRef="count"/>"#,
    ] {
        let process = ProcessBuilder::new("p")
            .start()
            .output("=0", "n")
            .exclusive_gateway("again")
            .sub_process("line")
            .start()
            .element("task", "book", "")
            .compensated_by("book", "cancel", JOB_TYPE)
            .leave()
            .service_task("count", JOB_TYPE)
            .output("=n + 1", "n")
            .element("intermediateThrowEvent", "throw", definition)
            .exclusive_gateway("enough")
            .condition("=n < size")
            .connect_to("again")
            .move_to("enough")
            .default_flow()
            .end()
            .compensated_by("count", "uncount", JOB_TYPE);
        assert_short(assert_in_proportion_at(
            [100, 800],
            &|_| process.xml(),
            &worker(&["n"]),
        ));
    }
}
