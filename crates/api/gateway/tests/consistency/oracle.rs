//! What searches and statistics must answer, computed from the engine's tables without any code of
//! the index. History, which the tables lack, is counted in the records.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value as Json, json};
use skep_engine::tables::element_instances::{ElementState, StoredElementInstance};
use skep_engine::tables::jobs::{JobState, StoredJob};
use skep_engine::tables::{prefix, taken_sequence_flows};
use skep_protocol::values::{self, BpmnElementType};
use skep_protocol::{
    IncidentIntent, Intent, JobIntent, Key, ProcessInstanceIntent, ProcessMessageSubscriptionIntent,
};
use skep_state::KeyReader;

use crate::helpers::values_of;
use crate::world::{World, assert_rows, items, key};

pub struct Oracle<'a> {
    world: &'a World,
    /// Element instances, including process instances.
    pub elements: BTreeMap<i64, StoredElementInstance>,
    pub incidents: BTreeMap<i64, values::Incident>,
    pub suspended: BTreeSet<i64>,
}

/// A table whose keys are numbers.
fn table<V: prost::Message + Default>(world: &World, table: u8) -> BTreeMap<i64, V> {
    let entries = world.engine().content(table..=table);
    let keys = entries.iter().map(|(key, _)| KeyReader::new(key).i64());
    keys.zip(stored(world, table)).collect()
}

fn stored<V: prost::Message + Default>(world: &World, table: u8) -> Vec<V> {
    let entries = world.engine().content(table..=table).into_iter();
    entries
        .map(|(_, value)| V::decode(&*value).unwrap())
        .collect()
}

/// Asserts that a statistic counts each group as often as it occurs in `members`.
#[track_caller]
fn assert_counts<G: Ord + serde::Serialize>(
    found: &[Json],
    group: &str,
    count: &str,
    members: impl IntoIterator<Item = G>,
) {
    let mut expected: BTreeMap<G, u64> = BTreeMap::new();
    for member in members {
        *expected.entry(member).or_default() += 1;
    }
    let mut found = found.to_vec();
    found.retain(|item| item.pointer(&format!("/{count}")) != Some(&json!(0)));
    assert_rows(
        &found,
        &format!("{group} {count}"),
        expected.iter().map(|pair| json!(pair)),
    );
}

fn sum(items: &[Json], field: &str) -> usize {
    let value = |item: &Json| item.pointer(&format!("/{field}")).and_then(Json::as_u64);
    items
        .iter()
        .map(|item| value(item).unwrap_or_else(|| panic!("{field}: {item}")) as usize)
        .sum()
}

impl Oracle<'_> {
    pub fn new(world: &World) -> Oracle<'_> {
        let mut elements = world.engine().element_instances();
        elements.retain(|_, element| element.state() != ElementState::Created);
        Oracle {
            world,
            elements,
            incidents: table(world, prefix::INCIDENTS),
            suspended: table::<()>(world, prefix::SUSPENDED_INSTANCES)
                .into_keys()
                .collect(),
        }
    }

    pub fn check(&self) {
        self.check_instances();
        self.check_process_statistics();
        self.check_elements();
        self.check_variables();
        self.check_incidents();
        self.check_work();
        self.check_job_statistics();
        self.check_subscriptions();
        self.check_waits();
        self.check_joins();
        self.check_history();
        self.check_durations();
    }

    pub fn instances(&self) -> impl Iterator<Item = i64> {
        self.elements
            .keys()
            .copied()
            .filter(|key| self.instance(*key) == *key)
    }

    fn instance(&self, element: i64) -> i64 {
        self.elements[&element].process_instance_key
    }

    fn definition(&self, element: i64) -> i64 {
        self.elements[&element].process_definition_key
    }

    pub fn id(&self, element: i64) -> &str {
        &self.elements[&element].element_id
    }

    /// An element instance, its scopes and its callers.
    pub fn path(&self, element: i64) -> impl Iterator<Item = i64> {
        std::iter::successors(Some(element), |key| {
            let element = &self.elements[key];
            let outer = [element.flow_scope_key, element.parent_element_instance_key];
            outer.into_iter().find(|key| *key > 0)
        })
    }

    pub fn incidents_below(&self, scope: i64) -> Vec<i64> {
        let below = self.incidents.iter().filter(|(_, incident)| {
            self.path(incident.element_instance_key)
                .any(|key| key == scope)
        });
        below.map(|(key, _)| *key).collect()
    }

    fn is_stuck(&self, scope: i64) -> bool {
        !self.incidents_below(scope).is_empty()
    }

    fn has_own_incident(&self, instance: i64) -> bool {
        self.incidents
            .values()
            .any(|one| one.process_instance_key == instance)
    }

    fn events(&self, intent: impl Into<Intent>) -> usize {
        self.world.engine().events(intent).len()
    }

    /// Asserts which rows a search finds, and that each is where its element instance is.
    #[track_caller]
    fn assert_owners(&self, found: &[Json], owners: impl Iterator<Item = i64>) {
        let row = |key| {
            json!([
                key,
                self.instance(key),
                self.path(key).last(),
                self.definition(key)
            ])
        };
        let fields =
            "elementInstanceKey processInstanceKey rootProcessInstanceKey processDefinitionKey";
        assert_rows(found, fields, owners.map(row));
    }

    fn check_instances(&self) {
        let search = |filter| self.world.list("/process-instances/search", &filter);
        let row = |key| {
            let state = if self.suspended.contains(&key) {
                "SUSPENDED"
            } else {
                "ACTIVE"
            };
            json!([key, state, self.definition(key), self.path(key).last()])
        };
        let expect = |filter, holds: &dyn Fn(&i64) -> bool| {
            let fields = "processInstanceKey state processDefinitionKey rootProcessInstanceKey";
            assert_rows(
                &search(filter),
                fields,
                self.instances().filter(holds).map(row),
            );
        };
        expect(json!({"endDate": {"$exists": false}}), &|_| true);
        expect(json!({"suspendedDate": {"$exists": true}}), &|key| {
            self.suspended.contains(key)
        });
        expect(json!({"hasIncident": true}), &|key| self.is_stuck(*key));
        expect(json!({"incidentCause": {"$exists": true}}), &|key| {
            self.has_own_incident(*key)
        });
        for instance in self.instances() {
            let found = self
                .world
                .get(&format!("/process-instances/{instance}/call-hierarchy"));
            let callers = self
                .path(instance)
                .filter(|key| self.instance(*key) == *key);
            assert_rows(
                found.as_array().unwrap(),
                "processInstanceKey",
                callers.map(|key| json!([key])),
            );
        }
    }

    fn check_process_statistics(&self) {
        let path = "/process-definitions/statistics/process-instances";
        let processes = self.world.list(path, &json!({}));
        let versions = self.world.list(
            &format!("{path}-by-version"),
            &json!({"processDefinitionId": "p"}),
        );
        let expect = |count, is_suspended, holds: &dyn Fn(i64) -> bool| {
            let members = || {
                self.instances()
                    .filter(|key| self.suspended.contains(key) == is_suspended && holds(*key))
            };
            assert_counts(
                &processes,
                "processDefinitionId",
                count,
                members().map(|key| self.id(key)),
            );
            let of_p = members().filter(|key| self.id(*key) == "p");
            assert_counts(
                &versions,
                "processDefinitionKey",
                count,
                of_p.map(|key| self.definition(key)),
            );
        };
        expect("suspendedInstancesCount", true, &|_| true);
        expect("activeInstancesWithoutIncidentCount", false, &|key| {
            !self.is_stuck(key)
        });
        expect("activeInstancesWithIncidentCount", false, &|key| {
            self.is_stuck(key)
        });
        expect("activeInstancesWithOwnIncidentCount", false, &|key| {
            self.has_own_incident(key)
        });
    }

    fn check_elements(&self) {
        let inner = || {
            self.elements
                .keys()
                .copied()
                .filter(|key| self.instance(*key) != *key)
        };
        let found = self
            .world
            .list("/element-instances/search", &json!({"state": "ACTIVE"}));
        self.assert_owners(&found, inner());
        let row = |key| json!([key, self.id(key), self.is_stuck(key)]);
        assert_rows(
            &found,
            "elementInstanceKey elementId hasIncident",
            inner().map(row),
        );
        let expect = |page: Json, holds: &dyn Fn(i64, i64) -> bool| {
            let found = items(&page);
            for (count, is_stuck) in [("active", false), ("incidents", true)] {
                let members = inner().filter(|key| {
                    holds(self.instance(*key), self.definition(*key))
                        && self.is_stuck(*key) == is_stuck
                });
                assert_counts(&found, "elementId", count, members.map(|key| self.id(key)));
            }
            for (count, intent) in [
                ("completed", ProcessInstanceIntent::ElementCompleted),
                ("canceled", ProcessInstanceIntent::ElementTerminated),
            ] {
                let mut ended: Vec<values::ProcessInstance> =
                    values_of(&self.world.engine(), intent);
                ended.retain(|one| {
                    one.flow_scope_key > 0
                        && holds(one.process_instance_key, one.process_definition_key)
                });
                assert_counts(
                    &found,
                    "elementId",
                    count,
                    ended.iter().map(|one| &*one.element_id),
                );
            }
        };
        for instance in self.instances() {
            let (definition, tail) = (self.definition(instance), "statistics/element-instances");
            expect(
                self.world
                    .get(&format!("/process-instances/{instance}/{tail}")),
                &|of, _| of == instance,
            );
            let path = format!("/process-definitions/{definition}/{tail}");
            expect(self.world.post(&path, &json!({})), &|_, of| {
                of == definition
            });
        }
    }

    fn check_variables(&self) {
        let mut found = self
            .world
            .list("/variables/search?truncateValues=false", &json!({}));
        found.retain(|variable| self.elements.contains_key(&key(&variable["scopeKey"])));
        let expected = self.elements.keys().flat_map(|&scope| {
            let variables = self.world.engine().variables(Key(scope));
            variables.into_iter().map(move |variable| {
                let (name, value) = variable.split_once('=').unwrap();
                json!([scope, self.path(scope).last(), name, value])
            })
        });
        assert_rows(
            &found,
            "scopeKey rootProcessInstanceKey name value",
            expected,
        );
    }

    fn check_incidents(&self) {
        let (active, all) = (json!({"state": "ACTIVE"}), || self.incidents.values());
        let found = self.world.list("/incidents/search", &active);
        self.assert_owners(&found, all().map(|one| one.element_instance_key));
        for &scope in self.elements.keys().filter(|key| self.is_stuck(**key)) {
            let kind = if self.instance(scope) == scope {
                "process"
            } else {
                "element"
            };
            let found = self.world.list(
                &format!("/{kind}-instances/{scope}/incidents/search"),
                &active,
            );
            assert_rows(
                &found,
                "incidentKey",
                self.incidents_below(scope).iter().map(|key| json!([key])),
            );
        }
        let causes = self.world.list("/incidents/statistics/by-cause", &active);
        let numbers =
            all().map(|one| skep_query::cause::number(one.error_type().name(), &one.error_message));
        assert_counts(&causes, "cause", "incidentCount", numbers);
        let (path, count) = (
            "/incidents/statistics/process-instances",
            "activeInstancesWithErrorCount",
        );
        let stuck: BTreeSet<_> = all()
            .map(|one| (&*one.error_message, one.process_instance_key))
            .collect();
        let errors = self.world.list(&format!("{path}-by-error"), &json!({}));
        assert_counts(
            &errors,
            "errorMessage",
            count,
            stuck.iter().map(|(message, _)| message),
        );
        for error in errors {
            let found = self.world.list(
                &format!("{path}-by-definition"),
                &json!({"errorHashCode": error["errorHashCode"]}),
            );
            let members = stuck
                .iter()
                .filter(|(message, _)| error["errorMessage"] == *message);
            assert_counts(
                &found,
                "processDefinitionKey",
                count,
                members.map(|(_, key)| self.definition(*key)),
            );
        }
    }

    fn check_work(&self) {
        let jobs = table::<StoredJob>(self.world, prefix::JOBS);
        let found = self
            .world
            .list("/jobs/search", &json!({"endTime": {"$exists": false}}));
        self.assert_owners(
            &found,
            jobs.values().map(|one| one.job.element_instance_key),
        );
        let rows = jobs.iter().map(|(key, StoredJob { job, .. })| {
            json!([key, *job.job_type, job.retries, job.priority])
        });
        assert_rows(&found, "jobKey type retries priority", rows);
        for row in &found {
            let stored = &jobs[&key(&row["jobKey"])];
            if stored.state() == JobState::Failed && stored.job.retries == 0 {
                assert_eq!(row["state"], "FAILED");
            }
            assert_eq!(
                row["deadline"].is_string(),
                stored.state() == JobState::Activated,
                "{row}"
            );
        }
        let tasks = table::<values::UserTask>(self.world, prefix::USER_TASKS);
        let open = json!({"state": {"$notIn": ["COMPLETED", "CANCELED"]}});
        let found = self.world.list("/user-tasks/search", &open);
        self.assert_owners(&found, tasks.values().map(|task| task.element_instance_key));
        for row in &found {
            assert_eq!(
                row["state"] != "CREATED",
                tasks[&key(&row["userTaskKey"])].is_changing,
                "{row}"
            );
        }
    }

    fn check_job_statistics(&self) {
        let (from, to) = ("2023-11-01T00:00:00Z", "2023-12-01T00:00:00Z");
        let statistic = |name, filter| {
            self.world
                .list(&format!("/jobs/statistics/{name}"), &filter)
        };
        let global = self
            .world
            .get(&format!("/jobs/statistics/global?from={from}&to={to}"));
        let types = statistic("by-types", json!({"from": from, "to": to}));
        let workers = statistic("by-workers", json!({"from": from, "to": to}));
        let series = statistic(
            "time-series",
            json!({"from": from, "to": to, "resolution": "PT400H"}),
        );
        let jobs = |intent| values_of::<values::Job>(&self.world.engine(), intent);
        let failed = [jobs(JobIntent::Failed), jobs(JobIntent::ErrorThrown)].concat();
        let errors = statistic("errors", json!({"from": from, "to": to}));
        let messages: BTreeSet<_> = errors
            .iter()
            .filter_map(|one| one["errorMessage"].as_str())
            .collect();
        assert_eq!(
            messages,
            failed.iter().map(|job| &*job.error_message).collect()
        );
        let names = failed
            .iter()
            .map(|job| &*job.worker)
            .filter(|name| !name.is_empty());
        assert_counts(&workers, "worker", "failed/count", names);
        for (name, jobs) in [
            ("created", jobs(JobIntent::Created)),
            ("completed", jobs(JobIntent::Completed)),
            ("failed", failed),
        ] {
            let count = format!("{name}/count");
            assert_eq!(global[name]["count"], jobs.len(), "{name}");
            assert_eq!(sum(&series, &count), jobs.len(), "{name}");
            assert_counts(
                &types,
                "jobType",
                &count,
                jobs.iter().map(|job| &*job.job_type),
            );
        }
    }

    /// The element instance of each open message subscription.
    fn subscribers(&self) -> Vec<i64> {
        let all = stored::<values::ProcessMessageSubscription>(
            self.world,
            prefix::PROCESS_MESSAGE_SUBSCRIPTIONS,
        );
        all.iter().map(|one| one.element_instance_key).collect()
    }

    fn check_subscriptions(&self) {
        let (owners, group) = (self.subscribers(), "processDefinitionKey");
        let found = self.world.list(
            "/process-definitions/statistics/message-subscriptions",
            &json!({}),
        );
        assert_counts(
            &found,
            group,
            "activeSubscriptions",
            owners.iter().map(|key| self.definition(*key)),
        );
        let instances: BTreeSet<i64> = owners.iter().map(|key| self.instance(*key)).collect();
        assert_counts(
            &found,
            group,
            "processInstancesWithActiveSubscriptions",
            instances.iter().map(|key| self.definition(*key)),
        );
        let open = json!({"messageSubscriptionState": {"$in": ["CREATED", "MIGRATED"]}});
        for row in self.world.list("/message-subscriptions/search", &open) {
            assert!(owners.contains(&key(&row["elementInstanceKey"])), "{row}");
        }
    }

    fn owners<V: prost::Message + Default>(&self, table: u8, owner: fn(V) -> i64) -> Vec<i64> {
        stored(self.world, table).into_iter().map(owner).collect()
    }

    fn check_waits(&self) {
        let kinds = [
            ("MESSAGE", self.subscribers()),
            (
                "JOB",
                self.owners::<StoredJob>(prefix::JOBS, |one| one.job.element_instance_key),
            ),
            (
                "USER_TASK",
                self.owners::<values::UserTask>(prefix::USER_TASKS, |one| one.element_instance_key),
            ),
            (
                "TIMER",
                self.owners::<values::Timer>(prefix::TIMERS, |one| one.element_instance_key),
            ),
            (
                "SIGNAL",
                self.owners::<values::SignalSubscription>(prefix::SIGNAL_SUBSCRIPTIONS, |one| {
                    one.catch_event_instance_key
                }),
            ),
            (
                "CONDITION",
                self.owners::<values::ConditionalSubscription>(
                    prefix::CONDITIONAL_SUBSCRIPTIONS,
                    |one| one.element_instance_key,
                ),
            ),
        ];
        let waits = || {
            kinds
                .iter()
                .flat_map(|(kind, owners)| owners.iter().map(move |key| (kind, *key)))
        };
        let found = self
            .world
            .list("/element-instances/wait-states/search", &json!({}));
        assert_rows(
            &found,
            "details/waitStateType elementInstanceKey",
            waits().map(|wait| json!(wait)),
        );
        for instance in self.instances() {
            let found = self.world.get(&format!(
                "/process-instances/{instance}/statistics/wait-states"
            ));
            let own = waits().filter(|(_, key)| self.instance(*key) == instance);
            assert_counts(
                &items(&found),
                "elementId",
                "waitingCount",
                own.map(|(_, key)| self.id(key)),
            );
        }
    }

    fn check_joins(&self) {
        let joins = |key| {
            items(
                &self
                    .world
                    .get(&format!("/process-instances/{key}/waiting-joins")),
            )
        };
        let found: Vec<Json> = self.instances().flat_map(joins).collect();
        let engine = self.world.engine();
        let mut tokens: BTreeMap<(i64, String), u32> = BTreeMap::new();
        for (key, _) in engine.content(prefix::TAKEN_SEQUENCE_FLOWS..=prefix::TAKEN_SEQUENCE_FLOWS)
        {
            let mut fields = KeyReader::new(&key);
            let (scope, gateway, flow) = (fields.i64(), fields.text(), fields.text());
            let taken = taken_sequence_flows::taken(engine.state(), Key(scope), &gateway, &flow);
            *tokens.entry((scope, gateway)).or_default() += taken.unwrap();
        }
        let rows = tokens
            .iter()
            .map(|((scope, gateway), count)| json!([scope, gateway, count]));
        assert_rows(&found, "scopeKey elementId tokenCount", rows);
    }

    fn check_durations(&self) {
        let body = json!({"filter": {"endDate": {"$exists": false}}});
        let found = |entity| {
            items(
                &self
                    .world
                    .post(&format!("/{entity}/statistics/durations"), &body),
            )
        };
        assert_eq!(
            sum(&found("process-instances"), "count"),
            self.instances().count()
        );
        let counted = self.elements.values().filter(|one| {
            !matches!(
                one.element_type(),
                BpmnElementType::Process | BpmnElementType::MultiInstanceBody
            )
        });
        assert_eq!(sum(&found("element-instances"), "count"), counted.count());
    }

    fn check_history(&self) {
        let events = |intent| values_of::<values::ProcessInstance>(&self.world.engine(), intent);
        let period = json!({"from": "2023-11-01T00:00:00Z", "to": "2023-12-01T00:00:00Z", "resolution": "PT400H"});
        let series = |entity| {
            items(
                &self
                    .world
                    .post(&format!("/{entity}/statistics/time-series"), &period),
            )
        };
        let instances = series("process-instances");
        for (count, filter, intent) in [
            (
                "started",
                json!({}),
                ProcessInstanceIntent::ElementActivating,
            ),
            (
                "completed",
                json!({"state": "COMPLETED"}),
                ProcessInstanceIntent::ElementCompleted,
            ),
            (
                "canceled",
                json!({"state": "TERMINATED"}),
                ProcessInstanceIntent::ElementTerminated,
            ),
        ] {
            let mut events = events(intent);
            events.retain(|one| one.element_type() == BpmnElementType::Process);
            let found = self.world.list("/process-instances/search", &filter);
            assert_rows(
                &found,
                "processInstanceKey",
                events.iter().map(|one| json!([one.process_instance_key])),
            );
            assert_eq!(sum(&instances, count), events.len(), "{count}");
        }
        assert_eq!(
            sum(&series("incidents"), "created"),
            self.events(IncidentIntent::Created)
        );
        let correlated = self
            .world
            .list("/correlated-message-subscriptions/search", &json!({}));
        assert_eq!(
            correlated.len(),
            self.events(ProcessMessageSubscriptionIntent::Correlated)
        );
        let flows = events(ProcessInstanceIntent::SequenceFlowTaken);
        for instance in self.instances() {
            let own = flows
                .iter()
                .filter(|flow| flow.process_instance_key == instance);
            let own: BTreeSet<_> = own
                .map(|flow| (flow.process_definition_key, &*flow.element_id))
                .collect();
            let found = self
                .world
                .get(&format!("/process-instances/{instance}/sequence-flows"));
            assert_rows(
                &items(&found),
                "processDefinitionKey elementId",
                own.iter().map(|flow| json!(flow)),
            );
        }
    }
}
