//! The parameters and bodies of requests that change the layout.

use std::collections::BTreeSet;
use std::fmt;
use std::marker::PhantomData;
use std::ops::RangeInclusive;

use serde::de::value::MapAccessDeserializer;
use serde::de::{DeserializeOwned, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::Value;
use skep_admin::layout::{BROKERS_MAX, PARTITIONS_MAX};
use skep_admin::scaling::{Brokers, Goal};
use skep_admin::{ChangeCluster, Reply, RequestError};

use crate::query::DRY_RUN;

/// A number in a request.
pub struct Number(&'static str, RangeInclusive<u32>);

pub const BROKER: Number = Number("A broker id", 0..=BROKERS_MAX - 1);
pub const PARTITION: Number = Number("A partition id", 1..=PARTITIONS_MAX);
const BROKER_COUNT: Number = Number("brokers.count", 1..=BROKERS_MAX);
const PARTITION_COUNT: Number = Number("partitions.count", 1..=PARTITIONS_MAX);
const REPLICATION_FACTOR: Number = Number("replicationFactor", 1..=BROKERS_MAX);
const PRIORITY: Number = Number("priority", 1..=BROKERS_MAX);

impl Number {
    pub fn parse(&self, text: &str) -> Reply<u32> {
        let Number(name, range) = self;
        let number = digits(text).filter(|number| range.contains(number));
        number.ok_or_else(|| {
            let (min, max) = (range.start(), range.end());
            invalid(format_args!(
                "{name} is a whole number from {min} to {max}, but it is '{text}'"
            ))
        })
    }

    /// Scripts also send numbers as text.
    fn read(&self, value: &Value) -> Reply<u32> {
        match value {
            Value::String(text) => self.parse(text),
            other => self.parse(&other.to_string()),
        }
    }

    fn read_optional(&self, value: Option<Value>) -> Reply<Option<u32>> {
        value.map(|value| self.read(&value)).transpose()
    }
}

pub fn change_id(text: &str) -> Reply<u64> {
    digits(text).ok_or_else(|| {
        invalid(format_args!(
            "'{text}' is not the id of a change; GET /actuator/cluster/changes lists them"
        ))
    })
}

fn digits<T: std::str::FromStr>(text: &str) -> Option<T> {
    text.parse().ok().filter(|_| !text.starts_with('+'))
}

/// A parameter that only some routes take.
#[derive(Clone, Copy, PartialEq)]
pub enum Parameter {
    Force,
    ReplicationFactor,
}

impl Parameter {
    const fn name(self) -> &'static str {
        match self {
            Parameter::Force => "force",
            Parameter::ReplicationFactor => "replicationFactor",
        }
    }
}

/// Whether a query asks for force.
pub fn is_forced(query: Option<&str>) -> bool {
    let query = skep_text::Query::parse(query.unwrap_or_default());
    query.and_then(|query| query.flag(Parameter::Force.name())) == Ok(true)
}

pub struct Query {
    pub dry_run: bool,
    force: bool,
    pub replication_factor: Option<u32>,
}

impl Query {
    pub fn parse(text: Option<&str>, allowed: &[Parameter]) -> Reply<Query> {
        let known = Vec::from_iter(
            [DRY_RUN]
                .into_iter()
                .chain(allowed.iter().map(|it| it.name())),
        );
        let (dry_run, force, factor) = crate::query::read(text, &known, |query| {
            let factor = query.value::<String>(Parameter::ReplicationFactor.name(), "a number")?;
            Ok((
                query.flag(DRY_RUN)?,
                query.flag(Parameter::Force.name())?,
                factor,
            ))
        })?;
        Ok(Query {
            dry_run,
            force,
            replication_factor: factor.map(|it| REPLICATION_FACTOR.parse(&it)).transpose()?,
        })
    }

    /// The request for a goal with these parameters.
    pub fn request(&self, goal: Goal) -> Reply<ChangeCluster> {
        if self.force && !only_removes(&goal) {
            return Err(invalid(
                "force only removes brokers that are named, by brokers.remove or by a list of the remaining ones. Make other changes afterwards, without force",
            ));
        }
        Ok(ChangeCluster {
            goal,
            dry_run: self.dry_run,
            force: self.force,
        })
    }
}

/// As in Zeebe. A count would choose the highest ids, whether or not they are the dead brokers.
fn only_removes(goal: &Goal) -> bool {
    let Goal::Resize {
        brokers,
        partitions: None,
        replication_factor: None,
    } = goal
    else {
        return false;
    };
    match brokers {
        Brokers::Edit { add, remove } => add.is_empty() && !remove.is_empty(),
        Brokers::Exactly(_) => true,
        Brokers::Count(_) => false,
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ResizeBody {
    brokers: Option<Object<BrokersPart>>,
    partitions: Option<Object<PartitionsPart>>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct BrokersPart {
    add: Option<Vec<Value>>,
    remove: Option<Vec<Value>>,
    count: Option<Value>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct PartitionsPart {
    count: Option<Value>,
    replication_factor: Option<Value>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct JoinBody {
    priority: Option<Value>,
}

/// The body of `PATCH /actuator/cluster`.
pub fn resize(body: &[u8]) -> Reply<Goal> {
    let example = r#"{"brokers": {"add": [3]}, "partitions": {"replicationFactor": 3}}"#;
    let Object::<ResizeBody>(body) = read(body, example)?;
    let Object(brokers) = body.brokers.unwrap_or_default();
    let Object(partitions) = body.partitions.unwrap_or_default();
    let add = broker_ids(&brokers.add.unwrap_or_default())?;
    let remove = broker_ids(&brokers.remove.unwrap_or_default())?;
    if let Some(id) = add.intersection(&remove).next() {
        return Err(invalid(format_args!(
            "Broker {id} cannot be both added and removed. To replace only its disk, start it with an empty data directory"
        )));
    }
    let brokers = match BROKER_COUNT.read_optional(brokers.count)? {
        None => Brokers::Edit { add, remove },
        Some(count) if add.is_empty() && remove.is_empty() => Brokers::Count(count),
        Some(_) => {
            return Err(invalid(
                "Give either brokers.count, or brokers.add and brokers.remove",
            ));
        }
    };
    Ok(Goal::Resize {
        brokers,
        partitions: PARTITION_COUNT.read_optional(partitions.count)?,
        replication_factor: REPLICATION_FACTOR.read_optional(partitions.replication_factor)?,
    })
}

/// The body of `POST /actuator/cluster/brokers`.
pub fn members(body: &[u8]) -> Reply<Brokers> {
    let ids = broker_ids(&read::<Vec<Value>>(body, "[0, 1, 2]")?)?;
    match ids.is_empty() {
        true => Err(invalid(
            "The list is empty; give all brokers that the cluster is to have",
        )),
        false => Ok(Brokers::Exactly(ids)),
    }
}

/// The priority in the body of a join; by default the lowest, which moves no leadership.
pub fn priority(body: &[u8]) -> Reply<u32> {
    if body.trim_ascii().is_empty() {
        return Ok(1);
    }
    let Object::<JoinBody>(body) = read(body, r#"{"priority": 1}"#)?;
    Ok(PRIORITY.read_optional(body.priority)?.unwrap_or(1))
}

pub fn require_empty(body: &[u8]) -> Reply<()> {
    match body.trim_ascii() {
        b"" | b"{}" => Ok(()),
        _ => Err(invalid(
            "This request takes no body; for a dry run, add ?dryRun=true",
        )),
    }
}

/// A repeated id is probably a mistyped one, which would remove a broker.
fn broker_ids(values: &[Value]) -> Reply<BTreeSet<u32>> {
    let mut ids = BTreeSet::new();
    for value in values {
        let id = BROKER.read(value)?;
        if !ids.insert(id) {
            return Err(invalid(format_args!("Give broker {id} only once")));
        }
    }
    Ok(ids)
}

fn read<T: DeserializeOwned>(body: &[u8], example: &str) -> Reply<T> {
    serde_json::from_slice(body).map_err(|error| {
        invalid(format_args!(
            "The body is not valid: {error}. Send one such as {example}"
        ))
    })
}

fn invalid(text: impl fmt::Display) -> RequestError {
    RequestError::Invalid(format!("{text}. Nothing was executed"))
}

/// A struct that must be a JSON object. Serde would also take a list for its fields in order.
#[derive(Default)]
struct Object<T>(T);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Object<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Object<T>, D::Error> {
        deserializer.deserialize_map(ObjectVisitor(PhantomData))
    }
}

struct ObjectVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for ObjectVisitor<T> {
    type Value = Object<T>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Object<T>, A::Error> {
        T::deserialize(MapAccessDeserializer::new(map)).map(Object)
    }
}
