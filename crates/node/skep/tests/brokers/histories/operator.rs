//! The operations of a history, and the record of what the cluster has acknowledged.

use std::fs;
use std::path::{Path, PathBuf};

use tempfile::TempDir;

use super::drill::{
    BACKUP, Orders, archive_often, await_everything, claims_everything, newest_candidate, restored,
    scratch,
};
use crate::campaign::plan::Random;
use crate::common::cluster::{Cluster, await_ready};
use crate::common::orders::{create, deploy};
use crate::common::{Place, Running, text_of};

/// Each runs on a cluster whose status has just claimed everything.
type Operation = fn(&mut Operator);

/// Name, weight and action.
const OPERATIONS: [(&str, usize, Operation); 14] = [
    ("backup", 3, Operator::back_up),
    ("delete a backup", 1, Operator::delete_backup),
    ("retention", 2, Operator::clean),
    ("stop, resize and restore", 2, Operator::relocate),
    ("restore the past", 2, Operator::restore_past),
    ("restore in place", 3, Operator::restore_in_place),
    ("undo", 4, Operator::undo),
    ("copy", 1, Operator::copy),
    ("encrypt or rotate the key", 1, Operator::change_key),
    ("continuous backup off and on", 1, Operator::pause_archive),
    ("kill", 1, Operator::kill),
    ("empty start", 1, Operator::start_empty),
    ("outage", 1, Operator::outage),
    ("damage", 1, Operator::damage),
];

/// What one set of data directories has.
#[derive(Clone, Default)]
struct Branch {
    orders: Orders,
    /// Arguments of `skep restore` for the states that led here.
    past: Vec<(String, Orders)>,
    began_empty: bool,
}

pub struct Operator {
    random: Random,
    brokers: Vec<Running>,
    cluster: Cluster,
    directory: TempDir,
    partitions: u32,
    present: Branch,
    /// What an undo brings back.
    kept: Option<Branch>,
    backups: Vec<(u64, Orders)>,
    /// Every key that a client has seen.
    keys: Orders,
    last_backup: u64,
    key_file: Option<String>,
    has_damage: bool,
    step: u64,
}

impl Operator {
    pub fn new(seed: u64) -> Operator {
        let mut operator = Operator {
            random: Random(seed),
            brokers: Vec::new(),
            cluster: Cluster { places: Vec::new() },
            directory: tempfile::tempdir().unwrap(),
            partitions: 1,
            present: Branch::default(),
            kept: None,
            backups: Vec::new(),
            keys: Orders::new(),
            last_backup: 0,
            key_file: None,
            has_damage: false,
            step: 0,
        };
        fs::create_dir(operator.path("store")).unwrap();
        operator.replace_machines();
        operator.start();
        deploy(operator.place());
        operator.work_and_check();
        operator
    }

    pub fn step(&mut self, step: u64) {
        let weighted = OPERATIONS
            .iter()
            .flat_map(|one| std::iter::repeat_n(one, one.1));
        let weighted: Vec<_> = weighted.collect();
        let (name, _, operation) = weighted[self.below(weighted.len())];
        println!(
            "step {step}: {name} ({} brokers, {} partitions)",
            self.brokers.len(),
            self.partitions
        );
        self.step = step;
        operation(self);
        self.work_and_check();
    }

    /// As soon as the status claims everything, a restore must give exactly that.
    fn work_and_check(&mut self) {
        self.work();
        await_everything(self.place());
        self.check_newest(scratch(self.place()));
        self.present.past.push((
            format!("--to={}", jiff::Timestamp::now()),
            self.present.orders.clone(),
        ));
    }

    fn newest(&self, place: &Place) -> Option<String> {
        self.present
            .began_empty
            .then(|| newest_candidate(place))
            .flatten()
    }

    fn check_newest(&self, place: Place) {
        let argument = self.newest(&place);
        assert_eq!(
            restored(place, argument.as_deref().as_slice()),
            self.present.orders
        );
    }

    fn work(&mut self) {
        let created = create(self.place(), 2);
        for key in created.keys {
            assert!(self.keys.insert(key), "the key {key} has a second meaning");
            self.present.orders.insert(key);
        }
    }

    fn below(&mut self, end: usize) -> usize {
        self.random.below(end as u64) as usize
    }

    fn place(&self) -> &Place {
        &self.cluster.places[0]
    }

    fn path(&self, name: &str) -> String {
        self.directory
            .path()
            .join(name)
            .to_str()
            .unwrap()
            .to_owned()
    }

    fn start(&mut self) {
        self.brokers = self.cluster.start();
    }

    fn stop(&mut self) {
        self.brokers
            .iter_mut()
            .for_each(|broker| broker.begin_to_stop("TERM"));
        self.brokers
            .drain(..)
            .for_each(|broker| assert_eq!(broker.ended(), Some(0)));
    }

    fn replace_machines(&mut self) {
        self.brokers.clear();
        let size = [1, 1, 1, 3][self.below(4)];
        self.partitions = self.partitions.max([1, 1, 2, 3][self.below(4)]);
        self.cluster = Cluster::new(size, self.partitions, size);
        self.cluster.places.iter_mut().for_each(archive_often);
        self.cluster.set(
            &format!("{BACKUP}_FILESYSTEM_BASEPATH"),
            &self.path("store"),
        );
        if let Some(file) = &self.key_file {
            self.cluster
                .set(&format!("{BACKUP}_ENCRYPTION_KEYFILE"), file);
        }
        self.kept = None;
    }

    /// After an operation that may remove restore points.
    fn forget_past(&mut self) {
        self.kept
            .iter_mut()
            .chain([&mut self.present])
            .for_each(|branch| branch.past.clear());
    }

    /// A past state or any backup, also an abandoned one.
    fn choose_past(&mut self) -> (String, Branch) {
        let at = self.below(self.present.past.len() + self.backups.len());
        let past = match at.checked_sub(self.present.past.len()) {
            None => self.present.past[..=at].to_vec(),
            Some(at) => vec![(
                format!("--backupId={}", self.backups[at].0),
                self.backups[at].1.clone(),
            )],
        };
        let (argument, orders) = past.last().unwrap().clone();
        println!("back to {argument}");
        (
            argument,
            Branch {
                orders,
                past,
                began_empty: false,
            },
        )
    }

    fn back_up(&mut self) {
        // The scheduler uses the ids in between.
        self.last_backup += 1_000;
        self.place().take_backup(self.last_backup);
        self.backups
            .push((self.last_backup, self.present.orders.clone()));
    }

    fn delete_backup(&mut self) {
        self.back_up();
        let at = self.below(self.backups.len());
        let (id, _) = self.backups.remove(at);
        self.place().skep(&["backup", "delete", &id.to_string()]);
        self.forget_past();
    }

    /// Keeps one backup. Those with work that the present lacks must stay, too.
    fn clean(&mut self) {
        self.back_up();
        let mut clean = self.place().command(crate::common::SKEP);
        clean
            .env(format!("{BACKUP}_RETENTION_COUNT"), "1")
            .env(format!("{BACKUP}_RETENTION_MANUAL"), "true");
        let output = clean.args(["backup", "clean"]).output().unwrap();
        assert!(output.status.success(), "{}", text_of(&output));
        self.forget_past();
        self.backups.retain(|(id, orders)| {
            *id == self.last_backup || !orders.is_subset(&self.present.orders)
        });
        for (id, orders) in &self.backups {
            assert_eq!(
                restored(scratch(self.place()), &[&format!("--backupId={id}")]),
                *orders
            );
        }
    }

    fn restore(&mut self, argument: Option<&str>) {
        for place in &self.cluster.places {
            place.skep(&[&["restore"], argument.as_slice()].concat());
        }
        self.present.began_empty = false;
        self.start();
    }

    fn relocate(&mut self) {
        self.work();
        self.stop();
        self.replace_machines();
        self.restore(self.newest(self.place()).as_deref());
    }

    fn restore_past(&mut self) {
        let (argument, branch) = self.choose_past();
        // A tail that the store may never see.
        self.work();
        self.replace_machines();
        self.present = branch;
        self.restore(Some(&argument));
    }

    fn switch(&mut self, arguments: &[&str], branch: Branch) {
        self.place()
            .skep(&[&["restore"], arguments, &["--yes"]].concat());
        self.cluster.places.iter().for_each(await_ready);
        self.kept = Some(std::mem::replace(&mut self.present, branch));
    }

    fn restore_in_place(&mut self) {
        let (argument, branch) = self.choose_past();
        self.work();
        self.switch(&["cluster", &argument], branch);
    }

    fn undo(&mut self) {
        match self.kept.take() {
            Some(branch) => self.switch(&["undo"], branch),
            None => self.restore_in_place(),
        }
    }

    fn copy(&mut self) {
        let (target, file) = (
            self.path(&format!("copy-{}", self.step)),
            self.path("copy.yaml"),
        );
        fs::create_dir(&target).unwrap();
        let key = self.key_file.as_ref().map_or(String::new(), |file| {
            format!(", encryption: {{keyFile: {file}}}")
        });
        fs::write(&file, format!("zeebe.broker.data.backup: {{store: FILESYSTEM, filesystem: {{basePath: {target}}}{key}}}")).unwrap();
        let output = self
            .place()
            .run(&["backup", "copy", "latest", "--to", &file]);
        if !output.status.success() {
            let text = text_of(&output);
            assert!(
                self.has_damage && (text.contains("damaged") || text.contains("was changed")),
                "{text}"
            );
            return;
        }
        let mut place = scratch(self.place());
        place.set(&format!("{BACKUP}_FILESYSTEM_BASEPATH"), &target);
        self.check_newest(place);
    }

    fn change_key(&mut self) {
        let (before, file) = (
            scratch(self.place()),
            self.path(&format!("{}.key", self.step)),
        );
        fs::write(&file, format!("{:016x}", self.step).repeat(4)).unwrap();
        let listed = self.key_file.replace(file.clone()).map(|_| {
            let listed = self.place().skep(&["backup", "keys"]);
            self.place().skep(&["backup", "keys", "--add", &file]);
            listed
        });
        self.stop();
        self.cluster
            .set(&format!("{BACKUP}_ENCRYPTION_KEYFILE"), &file);
        self.start();
        if let Some(listed) = listed {
            self.place().skep(&[
                "backup",
                "keys",
                "--remove",
                listed.split_whitespace().next().unwrap(),
            ]);
        } else {
            self.forget_past();
            self.backups.clear();
        }
        await_everything(self.place());
        let (_, text) = before.fails(&["restore"]);
        assert!(text.contains("key"), "{text}");
    }

    fn pause_archive(&mut self) {
        for continuous in ["false", "true"] {
            self.work();
            self.stop();
            self.cluster
                .set(&format!("{BACKUP}_CONTINUOUS"), continuous);
            self.start();
        }
    }

    fn kill(&mut self) {
        self.work();
        self.brokers.clear();
        self.start();
    }

    fn start_empty(&mut self) {
        self.brokers.clear();
        self.cluster.places.iter().for_each(Place::lose_data);
        (self.kept, self.present.began_empty) = (None, true);
        self.present.orders.clear();
        self.start();
        deploy(self.place());
    }

    fn outage(&mut self) {
        fs::rename(self.path("store"), self.path("away")).unwrap();
        self.work();
        assert!(claims_everything(self.place()).is_err());
        self.kill();
        assert!(claims_everything(self.place()).is_err());
        fs::rename(self.path("away"), self.path("store")).unwrap();
    }

    /// Flips a bit in the newest segment. A verification must fail if a restore does.
    fn damage(&mut self) {
        let mut segments = files(self.path("store").as_ref());
        segments.retain(|path| path.extension().is_some_and(|extension| extension == "log"));
        let newest = segments
            .iter()
            .max_by_key(|path| path.metadata().unwrap().modified().unwrap())
            .unwrap();
        self.work_and_check();
        self.brokers.clear();
        let mut bytes = fs::read(newest).unwrap();
        *bytes.last_mut().unwrap() ^= 1;
        fs::write(newest, bytes).unwrap();
        if self
            .place()
            .run(&["backup", "verify", "latest"])
            .status
            .success()
        {
            self.check_newest(scratch(self.place()));
        }
        self.has_damage = true;
        self.forget_past();
        self.start();
    }
}

fn files(path: &Path) -> Vec<PathBuf> {
    match fs::read_dir(path) {
        Ok(entries) => entries
            .flat_map(|entry| files(&entry.unwrap().path()))
            .collect(),
        Err(_) => vec![path.to_owned()],
    }
}
