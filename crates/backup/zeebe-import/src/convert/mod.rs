//! Converts the partitions: definitions, start events, buffered messages, then each call tree.

mod check;
mod compensation;
mod definitions;
mod entities;
mod instances;
mod messages;
mod start_events;
mod tree;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use skep_engine::import;
use skep_protocol::{Key, Tenant};

use self::definitions::Definitions;
use crate::error::{ImportError, Result};
use crate::format::tables::{self, Treatment};
use crate::format::{RowKey, fields};
use crate::limits::SORT_BUFFER_BYTES;
use crate::output::{Converted, Rows, Sorted, Sorter};
use crate::report::{ProcessReport, Refusal, Report, Subject, TableReport, Totals};
use crate::source::{Cluster, Partition};
use crate::{Progress, Request, Step, differences};

/// What all steps of the conversion write to.
struct Conversion<'a> {
    cluster: &'a Cluster,
    request: &'a Request,
    sorter: Sorter,
    /// The last assigned key of each partition.
    last_keys: Vec<Key>,
    totals: Totals,
    processes: BTreeMap<(Tenant, String), ProcessReport>,
    /// Keys by subject, tenant, name and reason.
    refusals: BTreeMap<(Subject, Tenant, String, String), Vec<i64>>,
}

fn work_failure(path: &Path) -> impl FnOnce(std::io::Error) -> ImportError {
    move |source| ImportError::WorkDirectory {
        path: path.to_owned(),
        source,
    }
}

impl Conversion<'_> {
    fn write(&mut self, partition: u32, rows: &Rows) -> Result<()> {
        if !rows.fit() {
            return Err(ImportError::Refused(format!(
                "partition {partition} has an id or name of more than 64 KiB. Delete its definition in Zeebe"
            )));
        }
        let added = self.sorter.add(partition, rows);
        added.map_err(work_failure(&self.request.work_directory))
    }

    fn refuse(&mut self, subject: Subject, tenant: &Tenant, name: &str, reason: String, key: Key) {
        let group = (subject, tenant.clone(), name.to_owned(), reason);
        self.refusals.entry(group).or_default().push(key.0);
    }

    fn process(&mut self, tenant: &Tenant, id: &str) -> &mut ProcessReport {
        let entry = self.processes.entry((tenant.clone(), id.to_owned()));
        entry.or_insert_with(|| ProcessReport {
            tenant_id: tenant.id().to_owned(),
            process_id: id.to_owned(),
            ..ProcessReport::default()
        })
    }

    /// Checks that a partition has assigned a key, so that it will not assign it again.
    fn check_key(&self, partition: u32, key: Key) -> Result<()> {
        let last = self.last_keys[partition as usize - 1];
        match key.partition() == last.partition() && key <= last {
            true => Ok(()),
            false => Err(ImportError::Damaged(format!(
                "partition {partition} has the key {key}, but its last assigned key is {last}"
            ))),
        }
    }

    fn next_key(&mut self, partition: u32) -> Key {
        let last = &mut self.last_keys[partition as usize - 1];
        last.0 += 1;
        *last
    }
}

fn last_key(partition: &Partition) -> Result<Key> {
    let first = Key::new(skep_protocol::PartitionId(partition.id), 0);
    let Some(row) = partition.take(RowKey::new(tables::KEY).text("latestKey"))? else {
        return Ok(first);
    };
    let key = row.record(fields::COUNTER)?.key("nextValue")?;
    // The upper half of the counter is left for the keys after a restore.
    match key.partition() == first.partition() && key.counter() < 1 << 50 {
        true => Ok(key),
        false => Err(row.damaged(&format!("{key} is no key of this partition"))),
    }
}

pub(crate) fn cluster(
    cluster: &Cluster,
    request: &Request,
    progress: &Progress,
) -> Result<Converted> {
    let (partitions, work) = (&cluster.partitions, &request.work_directory);
    let mut conversion = Conversion {
        cluster,
        request,
        sorter: Sorter::new(work, SORT_BUFFER_BYTES).map_err(work_failure(work))?,
        last_keys: partitions.iter().map(last_key).collect::<Result<_>>()?,
        totals: Totals::default(),
        processes: BTreeMap::new(),
        refusals: BTreeMap::new(),
    };
    let mut definitions = Definitions::convert(&mut conversion)?;
    let elements = partitions
        .iter()
        .map(|it| it.row_count(tables::ELEMENT_INSTANCES));
    let (mut done, total) = (0, elements.sum());
    progress(Step::Converting, 0, total);
    for partition in partitions {
        start_events::convert(&mut conversion, &mut definitions, partition)?;
        messages::convert(&mut conversion, partition)?;
        for row in partition.scan(&RowKey::new(tables::ELEMENT_INSTANCES)) {
            instances::convert_if_root(&mut conversion, &mut definitions, partition, &row?)?;
            done += 1;
            if done % 1_000 == 0 || done == total {
                progress(Step::Converting, done, total);
            }
        }
    }
    for partition in partitions {
        let mut rows = Rows::default();
        import::key_counter(
            &mut rows,
            conversion.last_keys[partition.id as usize - 1].counter(),
        );
        import::settings(&mut rows, &differences::settings());
        conversion.write(partition.id, &rows)?;
    }
    finish(conversion)
}

fn finish(conversion: Conversion<'_>) -> Result<Converted> {
    let (cluster, work) = (conversion.cluster, &conversion.request.work_directory);
    let sorted = conversion.sorter.finish().map_err(work_failure(work))?;
    let refusals = conversion.refusals.into_iter();
    let mut report = Report {
        zeebe_version: cluster.version.to_string(),
        partitions: cluster.reports.clone(),
        processes: conversion.processes.into_values().collect(),
        totals: conversion.totals,
        refusals: Vec::from_iter(
            refusals.map(|((subject, tenant, name, reason), keys)| Refusal {
                subject,
                tenant_id: tenant.id().to_owned(),
                name,
                reason,
                keys,
            }),
        ),
        omitted: vec!["history, including the start dates of running instances"],
        differences: differences::of(cluster.version),
        preview: differences::PREVIEW,
        ..Report::default()
    };
    for partition in &cluster.partitions {
        check_unique(&sorted, partition.id, work)?;
        report.orphans.extend(partition.orphans()?);
        add_tables(&mut report, partition);
    }
    report.tables.sort_by_key(|table| table.number);
    Ok(Converted {
        report,
        sorted: Arc::new(sorted),
        message_partitions: cluster.message_partitions,
    })
}

fn check_unique(sorted: &Sorted, partition: u32, work: &Path) -> Result<()> {
    let (mut last, mut is_unique) = (Vec::new(), true);
    let scanned = sorted.scan(partition, &[], &mut |key, _| {
        is_unique = last != key;
        key.clone_into(&mut last);
        is_unique
    });
    scanned.map_err(work_failure(work))?;
    match is_unique {
        true => Ok(()),
        false => Err(ImportError::Damaged(format!(
            "partition {partition}: two entities have the same key, \"{}\"",
            last.escape_ascii()
        ))),
    }
}

fn add_tables(report: &mut Report, partition: &Partition) {
    for (&number, account) in &partition.accounts {
        if let Some(known) = report.tables.iter_mut().find(|it| it.number == number) {
            known.rows += account.rows;
            continue;
        }
        let treatment = match account.table.treatment {
            Treatment::Converted => "converted",
            Treatment::Derived => "derived",
            Treatment::Omitted(what) => {
                if !report.omitted.contains(&what) {
                    report.omitted.push(what);
                }
                "omitted"
            }
            Treatment::Unfinished(..) => unreachable!("such a partition is not opened"),
        };
        report.tables.push(TableReport {
            number,
            name: account.table.name,
            rows: account.rows,
            treatment,
        });
    }
}
