//! `generate DIR INSTANCES [--scattered]` writes the data directory of a Zeebe 8.5 with one
//! partition, for the benchmark of the import.
//!
//! Each instance has five variables, and a service task with a job and a boundary timer. Every fourth
//! also has a message subscription. With `--scattered`, the tasks are created after all instances and
//! in another order, as in a cluster whose instances take different times.
//!
//! Rows wait in temporary files in `DIR`, about 2.5 KB for each instance.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Read, Seek, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use skep_bpmn::builder::ProcessBuilder;
use skep_zeebe_import::testkit::{Element, Zeebe};

type Row = (Vec<u8>, Vec<u8>);

/// The rows of a table, in the order of their creation.
struct Table {
    file: BufWriter<File>,
    last_key: Vec<u8>,
    is_sorted: bool,
}

impl Table {
    fn add(&mut self, (key, value): Row) -> io::Result<()> {
        for part in [&key, &value] {
            self.file.write_all(&(part.len() as u32).to_le_bytes())?;
            self.file.write_all(part)?;
        }
        self.is_sorted &= self.last_key < key;
        self.last_key = key;
        Ok(())
    }

    /// Only small index tables are out of order, and are sorted in memory.
    fn into_rows(self) -> Box<dyn Iterator<Item = Row>> {
        const READABLE: &str = "the temporary file can be read";
        let mut file = self.file.into_inner().expect(READABLE);
        file.rewind().expect(READABLE);
        let mut file = BufReader::new(file);
        let rows = std::iter::from_fn(move || read_row(&mut file).expect(READABLE));
        match self.is_sorted {
            true => Box::new(rows),
            false => Box::new(BTreeMap::from_iter(rows).into_iter()),
        }
    }
}

fn read_row(file: &mut BufReader<File>) -> io::Result<Option<Row>> {
    if file.fill_buf()?.is_empty() {
        return Ok(None);
    }
    let mut part = || {
        let mut length = [0; 4];
        file.read_exact(&mut length)?;
        let mut part = vec![0; u32::from_le_bytes(length) as usize];
        file.read_exact(&mut part).map(|()| part)
    };
    Ok(Some((part()?, part()?)))
}

struct Generator {
    zeebe: Zeebe,
    directory: PathBuf,
    tables: BTreeMap<Vec<u8>, Table>,
}

impl Generator {
    /// Moves the rows from memory to the files.
    fn spill(&mut self) -> io::Result<()> {
        for row in std::mem::take(&mut self.zeebe.states[0]) {
            let table = match self.tables.entry(row.0[..8].to_vec()) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => new.insert(Table {
                    file: BufWriter::new(tempfile::tempfile_in(&self.directory)?),
                    last_key: Vec::new(),
                    is_sorted: true,
                }),
            };
            table.add(row)?;
        }
        Ok(())
    }

    fn enter_task(&mut self, root: Element, number: usize) {
        let task = self.zeebe.enter(root, "SERVICE_TASK", "ship");
        // Due in a century, so that nothing happens after a restore.
        let millis = 100 * 365 * 86_400_000 + task.key % (1 << 32);
        self.zeebe.timer(task, "late", millis, 1);
        if root.process.id == "cancellable-order" {
            let correlation_key = format!("order-{number}");
            self.zeebe.subscribe(task, "cancel", &correlation_key, true);
        }
        self.zeebe.job(task);
    }
}

fn model(id: &str) -> ProcessBuilder {
    let process = ProcessBuilder::new(id).start();
    let process = process.service_task("ship", "ship").end();
    process
        .timer_boundary("late", "ship", "timeDuration", "P36500D")
        .end()
}

fn variables(number: usize) -> String {
    let (customer, cents) = (number.wrapping_mul(2_654_435_761) % 1_000_003, number % 100);
    format!(
        r#"{{"orderId":"order-{number}","amount":{customer}.{cents:02},"express":{},
        "customer":{{"id":{customer},"email":"customer-{customer}@example.com"}},
        "items":[{{"sku":"A-{cents}","count":2}},{{"sku":"B-{number}","count":1}}]}}"#,
        number.is_multiple_of(3)
    )
}

/// A number whose order has nothing to do with that of `number`.
fn scramble(number: usize) -> u64 {
    let mixed = (number as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    (mixed ^ mixed >> 29).wrapping_mul(0xbf58_476d_1ce4_e5b9)
}

fn generate(directory: &Path, instances: usize, is_scattered: bool) -> io::Result<()> {
    std::fs::create_dir_all(directory)?;
    let mut zeebe = Zeebe::new(5, 1);
    let plain = zeebe.deploy("order", &model("order").xml());
    let xml = model("cancellable-order").message_boundary("cancel", "ship", "cancel", "=orderId");
    let cancellable = zeebe.deploy("cancellable-order", &xml.end().xml());
    let mut generator = Generator {
        zeebe,
        directory: directory.to_owned(),
        tables: BTreeMap::new(),
    };
    let mut waiting = Vec::new();
    for number in 0..instances {
        let process = if number % 4 == 0 { cancellable } else { plain };
        let root = generator.zeebe.start(1, process);
        generator.zeebe.variables(root, &variables(number));
        if is_scattered {
            // The row is in a file when its task is created.
            generator.zeebe.add(root, "childCount", 1);
            waiting.push((root, number));
        } else {
            generator.enter_task(root, number);
        }
        generator.spill()?;
    }
    waiting.sort_unstable_by_key(|&(_, number)| scramble(number));
    for (root, number) in waiting {
        generator.enter_task(root, number);
        generator.spill()?;
    }
    // The key counter has a row for each spill.
    let counter = 1_i64.to_be_bytes().to_vec();
    generator.tables.remove(&counter);
    generator.zeebe.next_key(1);
    generator.spill()?;
    let rows = generator.tables.into_values().flat_map(Table::into_rows);
    generator.zeebe.write_replica(directory, 1, rows)
}

fn main() -> io::Result<ExitCode> {
    let mut arguments = Vec::from_iter(std::env::args().skip(1));
    let is_scattered = arguments.pop_if(|it| it == "--scattered").is_some();
    if let [directory, instances] = &arguments[..]
        && let Ok(instances) = instances.parse()
    {
        generate(Path::new(directory), instances, is_scattered)?;
        return Ok(ExitCode::SUCCESS);
    }
    eprintln!("usage: generate DIR INSTANCES [--scattered]");
    Ok(ExitCode::from(2))
}
