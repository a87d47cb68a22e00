//! Checks that OpenSearch has every record once, as the file exporter wrote it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;

use serde_json::Value;

use super::PARTITIONS;
use crate::sinks::{OpenSearch, eventually};

/// Records by partition, timeline and position.
type Records = BTreeMap<[i64; 3], Value>;

#[derive(Default)]
pub struct Documents {
    /// The directories of all file exporters.
    pub directories: Vec<PathBuf>,
    /// The documents at the last comparison.
    earlier: Records,
}

fn identity(record: &Value) -> [i64; 3] {
    ["partitionId", "timeline", "position"].map(|field| record[field].as_i64().unwrap())
}

impl Documents {
    /// Waits for all records that the files have once they have reached the timeline; returns the
    /// number of documents.
    pub fn compare(&mut self, search: &OpenSearch, timeline: u64) -> usize {
        // Until then, abandoned work would count as required.
        let files = eventually(|| {
            let files = self.read_files();
            let current = files.keys().filter(|id| id[1] == timeline.cast_signed());
            match BTreeSet::from_iter(current.map(|id| id[0])) {
                all if all.len() == PARTITIONS as usize => Ok(files),
                some => Err(format!("only {some:?} have reached timeline {timeline}")),
            }
        });
        let required = ancestry(&files);
        assert!(!required.is_empty());
        let documents = eventually(|| {
            let mut documents = Records::new();
            for mut hit in search.documents() {
                let twin = documents.insert(identity(&hit["_source"]), hit["_source"].take());
                assert_eq!(twin, None, "stored again as {hit}");
            }
            match required
                .iter()
                .chain(self.earlier.keys())
                .find(|id| !documents.contains_key(*id))
            {
                Some(id) => Err(format!("OpenSearch lacks {id:?}: {:?}", files.get(id))),
                None => Ok(documents),
            }
        });
        let mut sequences = BTreeMap::new();
        for (id, document) in &documents {
            if let Some(earlier) = self.earlier.get(id) {
                assert_eq!(document, earlier, "a document was replaced");
            }
            for (field, value) in files
                .get(id)
                .and_then(Value::as_object)
                .into_iter()
                .flatten()
            {
                assert_eq!(document[field], *value, "{field} of {document}");
            }
            let sequence = document["sequence"].as_i64().unwrap();
            let before = sequences.insert((id[0], document["valueType"].to_string()), sequence);
            assert!(before < Some(sequence), "after {before:?}: {document}");
        }
        self.earlier = documents;
        self.earlier.len()
    }

    pub fn timelines(&self) -> usize {
        BTreeSet::from_iter(self.earlier.keys().map(|id| id[1])).len()
    }

    fn read_files(&self) -> Records {
        let entries = |path: PathBuf| {
            fs::read_dir(path)
                .into_iter()
                .flatten()
                .map(|entry| entry.unwrap().path())
        };
        let files = self
            .directories
            .iter()
            .cloned()
            .flat_map(entries)
            .flat_map(entries);
        let mut records = Records::new();
        for file in files.filter(|file| file.extension().is_some_and(|end| end == "jsonl")) {
            let bytes = fs::read(file).unwrap();
            let lines = bytes.split_inclusive(|byte| *byte == b'\n');
            for line in lines.filter(|line| line.ends_with(b"\n")) {
                let record = serde_json::from_slice(line).unwrap();
                records.insert(identity(&record), record);
            }
        }
        records
    }
}

/// Every position up to the last one of the newest timeline, under the timeline that wrote it. Work
/// that a later timeline has abandoned is left out.
fn ancestry(files: &Records) -> Vec<[i64; 3]> {
    let (mut required, mut ends) = (Vec::new(), BTreeMap::new());
    for &[partition, timeline, position] in files.keys().rev() {
        let end = ends.entry(partition).or_insert(position + 1);
        required.extend((position..*end).map(|position| [partition, timeline, position]));
        *end = position.min(*end);
    }
    required
}
