//! Notices that a table has lost rows although the position has stayed: it was truncated, or restored
//! by itself. The position names each table's identity, its file and its newest row. If the table
//! was replaced or reloaded and lacks that row, it is incomplete.
//!
//! **Absent on purpose**: a check of the other tables. Operators may delete rows.

use skep_index::export::RowBatch;
use tokio_postgres::types::Type;

use crate::error::Error;
use crate::limits::WITNESS_ROWS_MAX;
use crate::partition::Partition;
use crate::tables::TABLES;

/// Stands for the position of a row that does not exist.
const ABSENT: i64 = -1;

/// What one table had at the last write.
#[derive(Clone, Copy)]
struct Witness {
    oid: i64,
    file: i64,
    key: i64,
    position: i64,
}

/// Those of all tables; empty if the schema has no column for them.
pub struct Witnesses(Vec<Witness>);

impl Witnesses {
    /// Reads those that belong to the stored position. An earlier release moves it without them.
    pub fn read(partition: Partition) -> Result<Witnesses, Error> {
        let Partition { db, id } = partition;
        let sql = "SELECT EXISTS (SELECT FROM pg_attribute \
                   WHERE attrelid = 'exporter_position'::regclass AND attname = 'witnesses')";
        if !db.value::<bool>(sql, &[])? {
            return Ok(Witnesses(Vec::new()));
        }
        let sql = "SELECT coalesce((SELECT witnesses[2:] FROM exporter_position \
                   WHERE partition_id = $1 AND witnesses[1] = position), '{}')";
        let numbers: Vec<i64> = db.value(sql, &[(&id, Type::INT4)])?;
        let stored = numbers.as_chunks().0.iter().copied();
        let all = stored
            .chain(std::iter::repeat([0, 0, 0, ABSENT]))
            .take(TABLES.len());
        Ok(Witnesses(
            all.map(|[oid, file, key, position]| Witness {
                oid,
                file,
                key,
                position,
            })
            .collect(),
        ))
    }

    /// The name of a table that has lost rows.
    pub fn damaged_table(&self, partition: Partition) -> Result<Option<&'static str>, Error> {
        for ((then, now), table) in self.0.iter().zip(self.observe(partition)?).zip(&*TABLES) {
            let is_new =
                || Ok::<_, Error>(then.oid != now.oid || is_reloaded(partition, &table.name)?);
            if now.position < then.position && then.file != now.file && is_new()? {
                return Ok(Some(&table.name));
            }
        }
        Ok(None)
    }

    /// Chooses the newest rows of a batch that was written.
    pub fn note(&mut self, batch: &RowBatch) {
        for source in batch.tables.iter().filter(|_| !batch.keeps_newer) {
            let mut all = self.0.iter_mut().zip(&*TABLES);
            if let Some((witness, _)) = all.find(|one| one.1.entity == source.entity)
                && let Some(row) = source.rows().max_by_key(|row| row.position())
                && row.position().0 >= witness.position
            {
                witness.key = row.key();
            }
        }
    }

    /// Stores them as they are at the end of a transaction.
    pub fn store(&self, partition: Partition) -> Result<(), Error> {
        let mut all = self.observe(partition)?;
        if all.iter().any(|one| one.position == ABSENT) {
            all = Witnesses::replacing_absent(all, partition)?.observe(partition)?;
        }
        let all = all.into_iter();
        let numbers =
            Vec::from_iter(all.flat_map(|one| [one.oid, one.file, one.key, one.position]));
        if !numbers.is_empty() {
            let sql =
                "UPDATE exporter_position SET witnesses = position || $2 WHERE partition_id = $1";
            partition.db.execute(
                sql,
                &[(&partition.id, Type::INT4), (&numbers, Type::INT8_ARRAY)],
            )?;
        }
        Ok(())
    }

    /// After an upgrade or a deletion, the row with the greatest key stands in.
    fn replacing_absent(mut all: Vec<Witness>, partition: Partition) -> Result<Witnesses, Error> {
        let items = TABLES.iter().map(|table| {
            let (name, key, id) = (&table.name, table.key(), partition.id);
            let (after, last) = partition.keys(table);
            format!(
                "coalesce((SELECT max({key}) FROM (SELECT {key}, partition_id FROM {name} \
                 WHERE {key} > '{after}' AND {key} <= {last} ORDER BY {key} DESC \
                 LIMIT {WITNESS_ROWS_MAX}) newest WHERE partition_id = {id}), 0)"
            )
        });
        let keys = numbers(partition, items)?;
        for (witness, key) in all
            .iter_mut()
            .zip(keys)
            .filter(|one| one.0.position == ABSENT)
        {
            witness.key = key;
        }
        Ok(Witnesses(all))
    }

    /// The present files, and the present positions of the same rows.
    fn observe(&self, partition: Partition) -> Result<Vec<Witness>, Error> {
        let items = self.0.iter().zip(&*TABLES).map(|(Witness { key, .. }, table)| {
            let (name, column, id) = (&table.name, table.key(), partition.id);
// A partitioned table has the files of its parts.
format!(
                "'{name}'::regclass::bigint, coalesce(pg_relation_filenode('{name}')::bigint, (SELECT \
                 sum(pg_relation_filenode(relid)::bigint) FROM pg_partition_tree('{name}')), 0), {key}, \
                 coalesce((SELECT position FROM {name} WHERE {column} = {key} AND partition_id = {id}), {ABSENT})"
)
});
        let numbers = numbers(partition, items)?;
        let all = numbers.as_chunks().0.iter();
        Ok(all
            .map(|&[oid, file, key, position]| Witness {
                oid,
                file,
                key,
                position,
            })
            .collect())
    }
}

fn numbers(partition: Partition, items: impl Iterator<Item = String>) -> Result<Vec<i64>, Error> {
    let items = Vec::from_iter(items).join(", ");
    partition
        .db
        .value(&format!("SELECT ARRAY[{items}]::bigint[]"), &[])
}

/// `VACUUM FULL` gives a table a new file too, but keeps rows from before the last write.
fn is_reloaded(Partition { db, id }: Partition, table: &str) -> Result<bool, Error> {
    let sql = format!(
        "SELECT NOT coalesce((SELECT age(xmin) FROM {table} LIMIT 1) >= age(xmin), false) \
         FROM exporter_position WHERE partition_id = {id}"
    );
    db.value(&sql, &[])
}
