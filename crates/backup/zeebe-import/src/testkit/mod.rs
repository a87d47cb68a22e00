//! Writes data directories as Zeebe 8.1 to 8.8 would, for tests and benchmarks.
//!
//! A test says what Zeebe has done, and [`Zeebe`] stores the rows that this leaves in all tables.
//!
//! **Invariant**: nothing here uses the importer's tables, field names or routing, so that the two
//! check each other.
//!
//! **Absent on purpose**: execution of models, real digests, and the content of logged records.

/// A row's key from its table and fields.
macro_rules! key {
    ($table:expr $(, $part:expr)*) => {{
        let mut key = i64::to_be_bytes($table).to_vec();
        $($crate::testkit::Part::append(&$part, &mut key);)*
        key
    }};
}

/// A record of a minor version. A field with `[n]` exists from 8.n on.
macro_rules! record {
    ($minor:expr; $($([$since:literal])? $name:ident: $value:expr),* $(,)?) => {{
        let fields = [$((0 $(+ $since)?, stringify!($name), rmpv::Value::from($value))),*];
        let minor: u32 = $minor;
        let known = fields.into_iter().filter(|field| field.0 <= minor);
        rmpv::Value::Map(known.map(|(_, name, value)| (name.into(), value)).collect())
    }};
}

mod definitions;
mod events;
mod files;
mod instances;
mod tasks;
mod upgrade;

use std::collections::BTreeMap;

pub use rmpv::Value;

pub use self::definitions::Process;
pub use self::files::Logged;
pub use self::instances::Element;

/// The time of the pause, in epoch milliseconds.
pub const NOW: i64 = 1_700_000_000_000;

/// The position of the last processed command.
pub const POSITION: i64 = 100;

/// The value of a row in an index table.
const NIL: [u8; 1] = [0xff];

/// The keys and values of a partition's database.
pub type Rows = BTreeMap<Vec<u8>, Vec<u8>>;

/// A paused cluster.
#[derive(Debug, Clone)]
pub struct Zeebe {
    /// The number after `8.`.
    pub minor: u32,
    /// The states of the partitions, from partition 1.
    pub states: Vec<Rows>,
    /// The last assigned key of each partition.
    pub last_keys: Vec<i64>,
    /// The number of partitions that get messages.
    pub message_partitions: u32,
    /// The tenant of the next definitions and messages.
    pub tenant: &'static str,
    /// The number of brokers. Each has a replica of every partition.
    pub brokers: u8,
    /// The records in the log of each partition.
    pub log: Vec<Logged>,
    /// The index of the log's first entry, which is above 1 after a compaction.
    pub first_index: i64,
    /// The index of the entry that has last changed the members of each partition.
    pub configuration_index: i64,
    /// The highest version and its key, by table, tenant and id.
    latest: BTreeMap<(i64, &'static str, String), (i64, i64)>,
}

/// A field of a key.
trait Part {
    fn append(&self, key: &mut Vec<u8>);
}

impl Part for i64 {
    fn append(&self, key: &mut Vec<u8>) {
        key.extend(self.to_be_bytes());
    }
}

impl Part for u32 {
    fn append(&self, key: &mut Vec<u8>) {
        key.extend(self.to_be_bytes());
    }
}

impl Part for &str {
    fn append(&self, key: &mut Vec<u8>) {
        (self.len() as u32).append(key);
        key.extend(self.as_bytes());
    }
}

/// A tenant, in the versions that have one.
impl Part for Option<&str> {
    fn append(&self, key: &mut Vec<u8>) {
        self.iter().for_each(|text| text.append(key));
    }
}

/// A value that has the form of a key's fields.
fn plain(mut key: Vec<u8>) -> Vec<u8> {
    key.split_off(8)
}

fn list<T: Into<Value>>(items: impl IntoIterator<Item = T>) -> Value {
    Value::Array(items.into_iter().map(Into::into).collect())
}

fn no_items() -> Value {
    Value::Array(Vec::new())
}

fn no_variables() -> Value {
    Value::Binary(vec![0x80])
}

/// A value as MessagePack.
pub fn encode(value: &Value) -> Vec<u8> {
    let mut bytes = Vec::new();
    rmpv::encode::write_value(&mut bytes, value).expect("a vector takes any bytes");
    bytes
}

/// The value of a row, if it is a record.
pub fn decode(mut bytes: &[u8]) -> Option<Value> {
    let value = rmpv::decode::read_value(&mut bytes).ok();
    value.filter(|value| value.is_map() && bytes.is_empty())
}

fn from_json(json: &serde_json::Value) -> Value {
    use serde_json::Value as Json;
    match json {
        Json::Null => Value::Nil,
        Json::Bool(flag) => (*flag).into(),
        Json::Number(number) => match number.as_i64() {
            Some(integer) => integer.into(),
            None => number.as_f64().unwrap_or(f64::NAN).into(),
        },
        Json::String(text) => text.as_str().into(),
        Json::Array(items) => list(items.iter().map(from_json)),
        Json::Object(entries) => Value::Map(Vec::from_iter(
            entries
                .iter()
                .map(|it| (it.0.as_str().into(), from_json(it.1))),
        )),
    }
}

fn parse(json: &str) -> Value {
    from_json(&serde_json::from_str(json).expect("a test gives valid JSON"))
}

/// The field at a path such as `jobRecord.retries`; it is added if it is missing.
fn field<'a>(record: &'a mut Value, path: &str) -> &'a mut Value {
    path.split('.').fold(record, |record, name| {
        let Value::Map(fields) = record else {
            panic!("'{path}' leads through something that is no record");
        };
        let found = fields.iter().position(|it| it.0.as_str() == Some(name));
        let position = found.unwrap_or_else(|| {
            fields.push((name.into(), Value::Nil));
            fields.len() - 1
        });
        &mut fields[position].1
    })
}

/// The partition that has assigned a key.
pub const fn partition_of(key: i64) -> u32 {
    (key >> 51) as u32
}

impl Zeebe {
    /// A cluster of Zeebe 8.`minor` with one broker, which has processed nothing of interest.
    pub fn new(minor: u32, partitions: u32) -> Zeebe {
        let mut zeebe = Zeebe {
            minor,
            states: vec![Rows::new(); partitions as usize],
            last_keys: Vec::from_iter((1..=i64::from(partitions)).map(|id| id << 51)),
            message_partitions: partitions,
            tenant: "<default>",
            brokers: 1,
            log: vec![
                Logged::command(POSITION, -1),
                Logged::event(POSITION + 1, POSITION),
            ],
            first_index: 1,
            configuration_index: 0,
            latest: BTreeMap::new(),
        };
        let position = record! {minor; lastProcessPosition: POSITION};
        zeebe.everywhere(key!(0, "LAST_PROCESSED_EVENT_KEY"), encode(&position));
        let finished = encode(&record! {minor; state: "FINISHED"});
        match minor {
            1 => zeebe.everywhere(key!(50, "JobTimeoutCleanupMigration"), finished),
            2 => zeebe.everywhere(key!(56, "JobTimeoutCleanupMigration"), finished),
            3 | 4 => {}
            _ => zeebe.set_version(&format!("8.{minor}.0")),
        }
        if minor >= 6 {
            zeebe.route(partitions, partitions);
        }
        zeebe
    }

    /// Sets the version that has last migrated the state.
    pub fn set_version(&mut self, version: &str) {
        self.everywhere(key!(56, "migrated-by-version"), plain(key!(0, version)));
    }

    /// Sets the numbers of partitions that get instances and messages, which differ after scaling.
    pub fn route(&mut self, partitions: u32, for_messages: u32) {
        self.message_partitions = for_messages;
        let routing = encode(&record! {self.minor;
            partitions: list(1..=partitions), messageCorrelationStrategy: "HASH_MOD",
            hashModPartitionCount: for_messages,
        });
        self.everywhere(key!(96, "CURRENT"), routing.clone());
        if self.minor >= 8 {
            self.everywhere(key!(96, "DESIRED"), routing);
        }
    }

    /// Changes the clock to `PIN` or `OFFSET`, or resets it with `NONE`; from 8.6 on.
    pub fn set_clock(&mut self, modification: &str) {
        let clock = record! {self.minor; type: modification, time: 0};
        self.everywhere(key!(88, "MODIFICATION"), encode(&clock));
    }

    /// Assigns a key.
    pub fn next_key(&mut self, partition: u32) -> i64 {
        let last = &mut self.last_keys[partition as usize - 1];
        *last += 1;
        let (key, counter) = (*last, record! {self.minor; nextValue: *last});
        self.put(partition, key!(1, "latestKey"), &counter);
        key
    }

    /// Changes a field, such as `jobRecord.retries`, in the rows of a table that begin with a key.
    pub fn set(&mut self, table: i64, owner: i64, path: &str, value: impl Into<Value>) {
        let value = value.into();
        self.change(&key!(table, owner), |record| {
            *field(record, path) = value.clone();
        });
    }

    /// Removes the rows of a table that begin with a key.
    pub fn remove(&mut self, table: i64, owner: i64) {
        self.remove_all(&key!(table, owner));
    }

    /// Adds a row to an index table on the partition of its key.
    pub fn mark(&mut self, table: i64, key: i64) {
        self.index(partition_of(key), key!(table, key));
    }

    fn remove_all(&mut self, prefix: &[u8]) {
        for rows in &mut self.states {
            rows.retain(|key, _| !key.starts_with(prefix));
        }
    }

    fn change(&mut self, prefix: &[u8], mut change: impl FnMut(&mut Value)) {
        for rows in &mut self.states {
            let rows = rows.range_mut(prefix.to_vec()..);
            for (_, value) in rows.take_while(|(key, _)| key.starts_with(prefix)) {
                let mut record = decode(value).expect("the table has records");
                change(&mut record);
                *value = encode(&record);
            }
        }
    }

    fn rows(&mut self, partition: u32) -> &mut Rows {
        &mut self.states[partition as usize - 1]
    }

    fn put(&mut self, partition: u32, key: Vec<u8>, record: &Value) {
        self.rows(partition).insert(key, encode(record));
    }

    fn index(&mut self, partition: u32, key: Vec<u8>) {
        self.rows(partition).insert(key, NIL.to_vec());
    }

    fn everywhere(&mut self, key: Vec<u8>, value: Vec<u8>) {
        for rows in &mut self.states {
            rows.insert(key.clone(), value.clone());
        }
    }

    /// The number of a table that has moved in 8.3, when its keys got a tenant.
    fn moved(&self, before: i64, after: i64) -> i64 {
        if self.minor >= 3 { after } else { before }
    }

    fn in_key(&self, tenant: &'static str) -> Option<&'static str> {
        (self.minor >= 3).then_some(tenant)
    }
}
