//! Reads a part.

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use skep_query::{Column, Entity, Field, Kind, enums};

use super::cache::{Cache, Cached};
use super::layout::{
    BLOCK_ROWS, Block, ColumnLayout, FOOTER_BYTES, HEADER_BYTES, MAGIC, SEGMENT_VERSION,
    TableLayout, digest, put_directory, read_block, read_directory,
};
use super::numbers::{self, Numbers, Summary};
use super::pages::Page;
use super::tallies::Tallies;
use crate::IndexError;
use crate::bytes::{Broken, Bytes};
use crate::memory::NULL;

/// A file with rows of all entities, which never changes.
#[derive(Debug)]
pub struct Part {
    /// Its number, which no other part of the index ever has.
    pub number: u64,
    /// Size of the file.
    pub bytes: u64,
    path: PathBuf,
    file: File,
    pub(super) version: u32,
    tables: Vec<Option<PartTable>>,
    pub(super) cache: Arc<Cache>,
}

/// The rows of one entity in a part, sorted by key.
#[derive(Debug)]
pub struct PartTable {
    /// Number of rows.
    pub rows: usize,
    /// Their bytes in the file.
    pub bytes: u64,
    /// Bytes of memory that say where they are.
    memory_bytes: usize,
    /// By column of this program; `None` if rows of the file have no such values.
    columns: Vec<Option<PartColumn>>,
    tallies: Option<Block>,
}

/// A column of this program in the file. Its blocks are those of its [`ColumnLayout`].
#[derive(Debug)]
pub(super) struct PartColumn {
    /// Its number in the file.
    number: u32,
    numbers: Vec<Block>,
    pub(super) pages: Vec<Page>,
    pub(super) places: Vec<(Block, Block)>,
    pub(super) placed: usize,
    pub(super) grams: Vec<Block>,
    renumbered: Option<Renumbered>,
}

/// Enumerated values of a file whose names are not those of this program.
#[derive(Debug)]
struct Renumbered {
    /// For each index in the file the one in this program; [`NULL`] if the name is gone.
    indexes: Vec<i64>,
    /// Of each block, with the indexes of the file.
    summaries: Vec<Summary>,
}

impl PartTable {
    /// Number of blocks that each column has.
    pub fn blocks(&self) -> usize {
        self.rows.div_ceil(BLOCK_ROWS)
    }

    /// Number of rows in a block.
    pub fn rows_of(&self, block: usize) -> usize {
        BLOCK_ROWS.min(self.rows - block * BLOCK_ROWS)
    }

    /// What is known about a block.
    pub fn summary(&self, column: Column, block: usize) -> Summary {
        match &self.columns[column.index()] {
            Some(column) => column.numbers[block].summary,
            None => Summary {
                min: NULL,
                max: NULL,
                has_null: true,
            },
        }
    }

    /// The block in which the row with this key must be.
    pub fn block_of(&self, key: i64) -> Option<usize> {
        let keys = self.columns[0].as_ref()?;
        let block = keys
            .numbers
            .partition_point(|block| block.summary.max < key);
        (block < keys.numbers.len() && keys.numbers[block].summary.min <= key).then_some(block)
    }

    /// Number of texts in a column's dictionary.
    pub fn texts(&self, column: Column) -> i64 {
        let last = self.columns[column.index()]
            .as_ref()
            .and_then(|column| column.pages.last());
        last.map_or(0, |page| page.last + 1)
    }
}

impl Part {
    /// Opens a part and checks its directory.
    pub fn open(path: &Path, number: u64, cache: Arc<Cache>) -> Result<Part, IndexError> {
        let file = File::open(path).map_err(IndexError::file("open", path))?;
        let size = file.metadata().map_err(IndexError::file("open", path))?;
        let bytes = size.len();
        let (version, tables) = match directory(&file, bytes) {
            Ok(Ok(tables)) => tables,
            Ok(Err(what)) => return Err(IndexError::damaged(path, what)),
            Err(error) => return Err(IndexError::file("read", path)(error)),
        };
        let mut by_entity: Vec<Option<PartTable>> = Entity::ALL.iter().map(|_| None).collect();
        for table in tables {
            // A later version may have further entities, whose rows are nothing to this one.
            if let Some(entity) = Entity::of_name(&table.name) {
                let table = of_program(entity, table);
                by_entity[entity as usize] =
                    Some(table.map_err(|what| IndexError::damaged(path, what))?);
            }
        }
        Ok(Part {
            number,
            bytes,
            path: path.to_owned(),
            file,
            version,
            tables: by_entity,
            cache,
        })
    }

    /// The rows of an entity, if there are any.
    pub fn table(&self, entity: Entity) -> Option<&PartTable> {
        self.tables[entity as usize].as_ref()
    }

    /// Checks every block of a file, and returns its digest.
    pub fn verify(path: &Path) -> Result<u128, IndexError> {
        let failed = || IndexError::file("read", path);
        let damaged = |what| IndexError::damaged(path, what);
        let file = File::open(path).map_err(failed())?;
        let bytes = file.metadata().map_err(failed())?.len();
        let (version, tables) = directory(&file, bytes)
            .map_err(failed())?
            .map_err(damaged)?;
        for table in &tables {
            let blocks = table.columns.iter().flat_map(ColumnLayout::blocks);
            for block in blocks.chain(&table.tallies) {
                skep_governor::give_way();
                if block.offset.saturating_add(block.stored.into()) > bytes {
                    return Err(damaged("a block is behind its end"));
                }
                // The checksum is of the stored bytes, so they need not be decompressed.
                let stored = Block {
                    length: block.stored,
                    ..*block
                };
                let read = read_block(&file, version, &stored).map_err(failed())?;
                read.map_err(damaged)?;
            }
        }
        let mut directory = Vec::new();
        put_directory(&tables, &mut directory);
        Ok(digest(&directory))
    }

    /// Bytes of memory that it takes while it is open.
    pub fn memory_bytes(&self) -> u64 {
        self.tables
            .iter()
            .flatten()
            .map(|it| it.memory_bytes as u64)
            .sum()
    }

    /// The error that something is wrong with the file.
    pub(super) fn broken<'a>(&'a self) -> impl FnOnce(Broken) -> IndexError + 'a {
        |what| IndexError::damaged(&self.path, what)
    }

    /// The bytes of a block.
    pub(super) fn read(&self, block: &Block) -> Result<Vec<u8>, IndexError> {
        let end = block.offset.checked_add(u64::from(block.stored));
        if end.is_none_or(|end| end > self.bytes) {
            return Err(self.broken()("a block is behind its end"));
        }
        let read = read_block(&self.file, self.version, block)
            .map_err(IndexError::file("read", &self.path))?;
        read.map_err(self.broken())
    }

    /// A column, if the file has it.
    pub(super) fn column(&self, entity: Entity, column: Column) -> Option<&PartColumn> {
        self.table(entity)?.columns[column.index()].as_ref()
    }

    /// The values of a column in the rows of a block.
    pub fn numbers(
        &self,
        entity: Entity,
        column: Column,
        index: usize,
    ) -> Result<Numbers, IndexError> {
        let (Some(table), Some(of_column)) = (self.table(entity), self.column(entity, column))
        else {
            return Ok(Numbers::Constant(NULL));
        };
        let block = &of_column.numbers[index];
        if let Some(constant) = block.summary.constant() {
            return Ok(Numbers::Constant(constant));
        }
        self.cached(block, |bytes| {
            of_column.decode(bytes, index, table.rows_of(index))
        })
    }

    /// The same without the cache, for who reads everything once.
    pub fn read_numbers(
        &self,
        entity: Entity,
        column: Column,
        index: usize,
    ) -> Result<Numbers, IndexError> {
        let (Some(table), Some(of_column)) = (self.table(entity), self.column(entity, column))
        else {
            return Ok(Numbers::Constant(NULL));
        };
        let block = &of_column.numbers[index];
        if let Some(constant) = block.summary.constant() {
            return Ok(Numbers::Constant(constant));
        }
        let bytes = self.read(block)?;
        let numbers = of_column.decode(bytes, index, table.rows_of(index));
        numbers.map_err(self.broken())
    }

    /// The numbers of a block, which are decoded if they are not in the cache.
    pub(super) fn cached(
        &self,
        block: &Block,
        decode: impl FnOnce(Vec<u8>) -> Result<Numbers, Broken>,
    ) -> Result<Numbers, IndexError> {
        let place = (self.number, block.offset);
        if let Some(Cached::Numbers(numbers)) = self.cache.get(place) {
            return Ok(numbers);
        }
        let numbers = decode(self.read(block)?).map_err(self.broken())?;
        self.cache.insert(place, &Cached::Numbers(numbers.clone()));
        Ok(numbers)
    }

    /// The bytes of a block, which are read if they are not in the cache.
    pub(super) fn cached_bytes(&self, block: &Block) -> Result<Arc<Vec<u8>>, IndexError> {
        let place = (self.number, block.offset);
        if let Some(Cached::Bytes(bytes)) = self.cache.get(place) {
            return Ok(bytes);
        }
        let bytes = Arc::new(self.read(block)?);
        self.cache.insert(place, &Cached::Bytes(Arc::clone(&bytes)));
        Ok(bytes)
    }

    /// How many rows of an entity have which values, if the part knows.
    pub fn tallies(&self, entity: Entity) -> Result<Option<Arc<Tallies>>, IndexError> {
        let table = self.table(entity);
        let Some((table, block)) = table.and_then(|table| Some((table, table.tallies?))) else {
            return Ok(None);
        };
        let place = (self.number, block.offset);
        if let Some(Cached::Tallies(tallies)) = self.cache.get(place) {
            return Ok(Some(tallies));
        }
        let columns = table.columns.iter().map(|column| {
            let column = column.as_ref()?;
            let meaning = move |value| match &column.renumbered {
                Some(renumbered) => renumbered.index(value),
                None => Ok(value),
            };
            Some((column.number, meaning))
        });
        let tallies = Tallies::read(&self.read(&block)?, table.rows, columns);
        let tallies = Arc::new(tallies.map_err(self.broken())?);
        self.cache
            .insert(place, &Cached::Tallies(Arc::clone(&tallies)));
        Ok(Some(tallies))
    }

    /// The block and the place in it of the row with this key.
    pub fn find(&self, entity: Entity, key: i64) -> Result<Option<(usize, usize)>, IndexError> {
        let Some(block) = self.table(entity).and_then(|table| table.block_of(key)) else {
            return Ok(None);
        };
        let rows = self.table(entity).map_or(0, |table| table.rows_of(block));
        let keys = self.numbers(entity, Column::KEY, block)?;
        let row = keys.first_from(key, rows);
        Ok((row < rows && keys.get(row) == key).then_some((block, row)))
    }
}

impl PartColumn {
    fn memory_bytes(&self) -> usize {
        let blocks = self.numbers.len() + 2 * self.places.len() + self.grams.len();
        size_of::<PartColumn>()
            + blocks * size_of::<Block>()
            + self.pages.iter().map(Page::bytes).sum::<usize>()
    }

    fn decode(&self, bytes: Vec<u8>, index: usize, rows: usize) -> Result<Numbers, Broken> {
        let block = &self.numbers[index];
        let Some(renumbered) = &self.renumbered else {
            return numbers::read(bytes, block.form, &block.summary, rows);
        };
        let summary = &renumbered.summaries[index];
        let mut values = match summary.constant() {
            Some(constant) => vec![constant; rows],
            None => numbers::decode(&bytes, block.form, summary, rows)?,
        };
        for value in values.iter_mut().filter(|value| **value != NULL) {
            *value = renumbered.index(*value)?;
        }
        Ok(Numbers::Each(Arc::new(values)))
    }
}

impl Renumbered {
    fn index(&self, in_file: i64) -> Result<i64, Broken> {
        let index = usize::try_from(in_file).ok();
        let new = index.and_then(|index| self.indexes.get(index));
        new.copied().ok_or("an enumerated value has no name")
    }

    /// The widest summary that a block can have in this program.
    fn summary(&self, in_file: &Summary) -> Result<Summary, Broken> {
        if in_file.min == NULL {
            return Ok(*in_file);
        }
        let all = self
            .indexes
            .get(in_file.min as usize..=in_file.max as usize);
        let mut summary = Summary::of(all.ok_or("an enumerated value has no name")?);
        summary.has_null |= in_file.has_null;
        Ok(summary)
    }
}

fn directory(file: &File, bytes: u64) -> std::io::Result<Result<(u32, Vec<TableLayout>), Broken>> {
    if bytes < (HEADER_BYTES + FOOTER_BYTES) as u64 {
        return Ok(Err("it is cut off"));
    }
    let mut header = [0; HEADER_BYTES];
    file.read_exact_at(&mut header, 0)?;
    let mut footer = [0; FOOTER_BYTES];
    file.read_exact_at(&mut footer, bytes - FOOTER_BYTES as u64)?;
    let (version, length, checksum) = match ends(&header, &footer, bytes) {
        Ok(found) => found,
        Err(what) => return Ok(Err(what)),
    };
    let mut directory = vec![0; length as usize];
    file.read_exact_at(&mut directory, bytes - FOOTER_BYTES as u64 - length)?;
    if crc32c::crc32c(&directory) != checksum {
        return Ok(Err("its directory has another checksum"));
    }
    Ok(
        read_directory(&directory, version, bytes - FOOTER_BYTES as u64)
            .map(|tables| (version, tables)),
    )
}

/// Checks the header and the footer; version of the file, length and checksum of the directory.
fn ends(header: &[u8], footer: &[u8], bytes: u64) -> Result<(u32, u64, u32), Broken> {
    let (mut start, mut end) = (Bytes(header), Bytes(footer));
    if start.take(8)? != MAGIC {
        return Err("it is no part of an index");
    }
    let version = start.u32()?;
    if start.u32()? != crc32c::crc32c(&header[..HEADER_BYTES - 4]) {
        return Err("its header has another checksum");
    }
    if !(1..=SEGMENT_VERSION).contains(&version) {
        return Err("a newer version has written it");
    }
    let (offset, length, checksum) = (end.u64()?, end.u64()?, end.u32()?);
    if end.u32()? != crc32c::crc32c(&footer[..FOOTER_BYTES - 4]) {
        return Err("its end has another checksum");
    }
    let whole = offset.checked_add(length);
    if whole.and_then(|whole| whole.checked_add(FOOTER_BYTES as u64)) != Some(bytes) {
        return Err("it has another length");
    }
    Ok((version, length, checksum))
}

/// Finds the columns of this program in a file, which may be of another version.
fn of_program(entity: Entity, mut table: TableLayout) -> Result<PartTable, Broken> {
    let bytes = table.columns.iter().map(ColumnLayout::bytes).sum();
    let fields = entity.schema().fields.iter();
    let columns = fields.map(|field| {
        let mut in_file = table.columns.iter_mut().zip(0..);
        let found = in_file.find(|(column, _)| {
            column.name == field.name && column.is_text != field.kind.is_number()
        });
        found
            .map(|(found, number)| column(field, std::mem::take(found), number))
            .transpose()
    });
    let columns: Vec<_> = columns.collect::<Result<_, Broken>>()?;
    if table.rows == 0 || columns[0].is_none() {
        return Err("rows have no keys");
    }
    Ok(PartTable {
        rows: table.rows as usize,
        bytes,
        memory_bytes: columns.iter().flatten().map(PartColumn::memory_bytes).sum(),
        columns,
        tallies: table.tallies,
    })
}

fn column(field: &Field, mut layout: ColumnLayout, number: u32) -> Result<PartColumn, Broken> {
    let mut renumbered = None;
    if let Kind::Choice(names) = field.kind
        && layout.names != names
    {
        let new = layout.names.iter();
        let new = new.map(|name| enums::index_of(names, name).unwrap_or(NULL));
        let blocks = layout.numbers.iter();
        let renumber = Renumbered {
            indexes: new.collect(),
            summaries: blocks.map(|block| block.summary).collect(),
        };
        for block in &mut layout.numbers {
            block.summary = renumber.summary(&block.summary)?;
        }
        renumbered = Some(renumber);
    }
    layout.numbers.shrink_to_fit();
    Ok(PartColumn {
        number,
        pages: Page::all(&layout),
        numbers: layout.numbers,
        places: layout.places,
        placed: layout.placed as usize,
        grams: layout.grams,
        renumbered,
    })
}
