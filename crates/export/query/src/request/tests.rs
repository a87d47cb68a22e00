use super::*;
use crate::{Pattern, Relation, Test, Value};

fn read(body: &str) -> Result<SearchRequest, RequestError> {
    SearchRequest::read(Entity::ProcessInstance, body.as_bytes())
}

fn filtered(filter: &str) -> Result<Condition, RequestError> {
    read(&format!("{{\"filter\":{filter}}}")).map(|request| request.condition)
}

fn refused(body: &str) -> String {
    read(body).unwrap_err().to_string()
}

#[test]
fn no_body_and_empty_parts_ask_for_everything() {
    for body in [
        "",
        " ",
        "{}",
        r#"{"sort":[]}"#,
        r#"{"filter":{},"page":{}}"#,
        r#"{"filter":null,"sort":null,"page":null}"#,
        r#"{"filter":{"$or":[],"tags":[],"variables":[]}}"#,
        r#"{"filter":{"state":{"$notIn":[]},"processInstanceKey":{}}}"#,
    ] {
        let request = read(body).unwrap();
        assert!(request.condition.is_everything(), "{body}");
        assert_eq!(request.order, Order::default());
        assert_eq!(request.order.limit, 100);
    }
}

#[test]
fn a_value_alone_is_short_for_equality() {
    let expected = filtered(r#"{"processInstanceKey":"1"}"#).unwrap();
    assert_eq!(
        expected,
        Condition::All(vec![Condition::is("processInstanceKey", 1)])
    );
    for filter in [
        r#"{"processInstanceKey":{"$eq":"1"}}"#,
        r#"{"processInstanceKey":{"$eq":1}}"#,
        r#"{"processInstanceKey":1}"#,
    ] {
        assert_eq!(filtered(filter).unwrap(), expected, "{filter}");
    }
}

#[test]
fn names_of_states_are_taken_in_any_case() {
    let expected = Condition::All(vec![Condition::is("state", "ACTIVE")]);
    assert_eq!(filtered(r#"{"state":"active"}"#).unwrap(), expected);
    assert_eq!(filtered(r#"{"state":{"$like":"act*"}}"#).unwrap(), expected);
}

#[test]
fn alternatives_are_joined_with_what_stands_beside_them() {
    let condition = filtered(
        r#"{"processDefinitionId":"a","$or":[{"state":"ACTIVE"},{"hasIncident":true,"tenantId":"t"}]}"#,
    );
    let any = Condition::Any(vec![
        Condition::All(vec![Condition::is("state", "ACTIVE")]),
        Condition::All(vec![
            Condition::is("hasIncident", 1),
            Condition::is("tenantId", "t"),
        ]),
    ]);
    let expected = Condition::All(vec![Condition::is("processDefinitionId", "a"), any]);
    assert_eq!(condition.unwrap(), expected);
}

#[test]
fn fields_of_elements_speak_of_one_element() {
    let condition = filtered(r#"{"elementId":"a","elementInstanceState":"ACTIVE"}"#).unwrap();
    let Condition::All(all) = condition else {
        panic!("{condition:?}");
    };
    let key = "processInstanceKey";
    let [Condition::Related(relation, both)] = all.as_slice() else {
        panic!("{all:?}");
    };
    assert_eq!(*relation, Relation::new(Entity::ElementInstance, key, key));
    let one = |condition| Condition::All(vec![condition]);
    let expected = [
        one(Condition::is("elementId", "a")),
        one(Condition::is("state", "ACTIVE")),
    ];
    assert_eq!(**both, Condition::All(expected.to_vec()));
}

#[test]
fn an_error_message_is_found_by_a_phrase() {
    let Condition::All(all) = filtered(r#"{"errorMessage":"no *"}"#).unwrap() else {
        panic!("conditions are joined");
    };
    let text = format!("{all:?}");
    let pattern = Test::Like(Pattern::containing("no *"));
    assert!(text.contains(&format!("{pattern:?}")), "{text}");
}

#[test]
fn what_cannot_be_understood_is_named() {
    for (filter, path) in [
        (r#"{"x":1}"#, "filter.x"),
        (r#"{"state":"RUNNING"}"#, "filter.state"),
        (r#"{"state":{"$gt":"ACTIVE"}}"#, "filter.state.$gt"),
        (r#"{"tenantId":{"$gt":"a"}}"#, "filter.tenantId.$gt"),
        (r#"{"processInstanceKey":"a"}"#, "filter.processInstanceKey"),
        (
            r#"{"processInstanceKey":{"$is":1}}"#,
            "filter.processInstanceKey.$is",
        ),
        (r#"{"hasIncident":"yes"}"#, "filter.hasIncident"),
        (r#"{"startDate":{"$gt":"soon"}}"#, "filter.startDate.$gt"),
        (r#"{"$or":[{"$or":[]}]}"#, "filter.$or"),
        (r#"{"tags":"a"}"#, "filter.tags"),
    ] {
        let error = filtered(filter).unwrap_err().to_string();
        let expected = format!("Request property [{path}] cannot be parsed");
        assert_eq!(error, expected, "{filter}");
    }
}

#[test]
fn sorting_takes_known_fields_in_any_case_of_the_order() {
    let request = read(r#"{"sort":[{"field":"startDate","order":"desc"},{"field":"state"}]}"#);
    let sort = request.unwrap().order.sort;
    let of = |sort: &Sort| (sort.field.clone(), sort.descending);
    assert_eq!(of(&sort[0]), ("startDate".to_owned(), true));
    assert_eq!(of(&sort[1]), ("state".to_owned(), false));
    assert!(refused(r#"{"sort":[{"field":"tags"}]}"#).contains("Unknown sortBy: tags"));
    assert!(refused(r#"{"sort":[{"order":"ASC"}]}"#).contains("No field"));
}

#[test]
fn pages_have_limits_and_one_place() {
    for page in [r#"{"limit":-1}"#, r#"{"limit":10001}"#, r#"{"from":-1}"#] {
        let error = refused(&format!("{{\"page\":{page}}}"));
        assert!(error.contains("must be within"), "{error}");
    }
    assert_eq!(
        refused(r#"{"page":{"from":1,"after":"x"}}"#),
        "Only one of [from, after, before] is allowed"
    );
    let request = read(r#"{"page":{"after":"x"}}"#).unwrap();
    assert_eq!(
        request.search().unwrap_err().to_string(),
        "Cannot decode pagination cursor 'x'"
    );
}

#[test]
fn rows_to_skip_are_fetched_and_left_out() {
    let request = read(r#"{"page":{"from":5,"limit":2}}"#).unwrap();
    assert_eq!(request.search().unwrap().limit, 7);
    assert_eq!(request.search().unwrap().skip, 5);
}

#[test]
fn latest_versions_page_by_offset() {
    let read = |body: &str| SearchRequest::read(Entity::ProcessDefinition, body.as_bytes());
    let request = read(r#"{"filter":{"isLatestVersion":true},"page":{"from":3}}"#).unwrap();
    assert_eq!(request.order.paging, Paging::From(3));
    let other = read(r#"{"filter":{"isLatestVersion":true},"sort":[{"field":"version"}]}"#);
    assert!(other.is_err());
}

#[test]
fn a_search_is_the_same_after_its_way_between_nodes() {
    let body = r#"{"filter":{"startDate":{"$gte":"2025-01-01T00:00Z"},"processDefinitionId":{"$like":"a*"}},"sort":[{"field":"endDate"}]}"#;
    let mut search = read(body).unwrap().search().unwrap();
    search.after = Some(vec![Value::Null, Value::Number(4)]);
    let json = serde_json::to_string(&search).unwrap();
    assert_eq!(serde_json::from_str::<Search>(&json).unwrap(), search);
}

#[test]
fn rows_far_behind_are_reached_by_cursor() {
    let request = read(r#"{"page":{"from":10001,"limit":2}}"#).unwrap();
    assert_eq!(request.search().unwrap().limit, 0);
    assert!(
        request.order.check_skipped(10_001).is_ok(),
        "nothing is there"
    );
    let error = request.order.check_skipped(10_002).unwrap_err().to_string();
    assert!(error.contains("page.after"), "{error}");
}

#[test]
fn filters_that_would_hold_up_others_are_refused() {
    let many = vec![r#"{"state":"ACTIVE"}"#; 1_001].join(",");
    let error = filtered(&format!(r#"{{"$or":[{many}]}}"#)).unwrap_err();
    assert!(error.to_string().contains("at most 1000"), "{error}");
    let long = format!(r#"{{"businessId":{{"$like":"{}"}}}}"#, "a".repeat(1_001));
    let error = filtered(&long).unwrap_err();
    assert!(error.to_string().contains("at most 1000"), "{error}");
}

#[test]
fn a_field_named_again_does_not_sort() {
    let sort = r#"{"sort":[{"field":"state"},{"field":"state","order":"DESC"}]}"#;
    assert_eq!(read(sort).unwrap().order.sort.len(), 1);
}

#[test]
fn a_cursor_of_another_sort_is_refused() {
    let cursor = crate::cursor::encode(&[Value::from("a"), Value::from(1)]);
    let of = |field: &str| {
        let body = format!(r#"{{"sort":[{{"field":"{field}"}}],"page":{{"after":"{cursor}"}}}}"#);
        read(&body).unwrap().search()
    };
    assert!(of("startDate").is_err());
    assert!(of("tenantId").is_ok());
    assert!(of("state").is_ok());
}
