//! Notices that a table has lost rows although the position has stayed: it was truncated, or restored
//! by itself. The position names the newest row and the file of each table. If the file is another
//! one and lacks that row, the table is incomplete.
//!
//! **Absent on purpose**: a check of tables whose file is the same. Operators may delete rows.

use skep_index::export::RowBatch;
use tokio_postgres::types::Type;

use crate::error::Error;
use crate::partition::Partition;
use crate::tables::TABLES;

/// Stands for the position of a row that does not exist.
const ABSENT: i64 = -1;

/// What one table had at the last write.
#[derive(Clone, Copy)]
struct Witness {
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
            .chain(std::iter::repeat([0, 0, ABSENT]))
            .take(TABLES.len());
        Ok(Witnesses(
            all.map(|[file, key, position]| Witness {
                file,
                key,
                position,
            })
            .collect(),
        ))
    }

    /// The name of a table that has lost rows.
    pub fn damaged_table(&self, partition: Partition) -> Result<Option<&'static str>, Error> {
        let mut both = self.0.iter().zip(self.observe(partition)?);
        let at = both.position(|(then, now)| then.file != now.file && now.position < then.position);
        Ok(at.map(|at| &*TABLES[at].name))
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
        let all = self.observe(partition)?.into_iter();
        let numbers = Vec::from_iter(all.flat_map(|one| [one.file, one.key, one.position]));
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

    /// The present files, and the present positions of the same rows.
    fn observe(&self, Partition { db, id }: Partition) -> Result<Vec<Witness>, Error> {
        let items = self.0.iter().zip(&*TABLES).map(|(Witness { key, .. }, table)| {
            let (name, column) = (&table.name, table.key());
            format!(
                "coalesce(pg_relation_filenode('{name}')::bigint, 0), {key}, coalesce((SELECT position \
                 FROM {name} WHERE {column} = {key} AND partition_id = {id}), {ABSENT})"
            )
        });
        let sql = format!(
            "SELECT ARRAY[{}]::bigint[]",
            Vec::from_iter(items).join(", ")
        );
        let numbers: Vec<i64> = db.value(&sql, &[])?;
        let all = numbers.as_chunks().0.iter();
        Ok(all
            .map(|&[file, key, position]| Witness {
                file,
                key,
                position,
            })
            .collect())
    }
}
