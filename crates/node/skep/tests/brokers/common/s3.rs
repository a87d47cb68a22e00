//! versitygw, a real S3 server, which `./test` installs, behind the checker of AWS's rules.

use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use skep_blob::testkit::{S3Checker, Transport};

use super::{PAUSE, Place, free_port, repository};

pub const ACCESS: &str = "the-access-key";
pub const SECRET: &str = "the-secret-key";

/// The bucket: a directory below the server's.
pub const BUCKET: &str = "backups";

/// A certificate and its key, for HTTPS.
pub struct Certificate<'a> {
    pub certificate: &'a Path,
    pub key: &'a Path,
}

/// versitygw over a directory whose subdirectories are the buckets; killed when dropped.
pub struct S3 {
    child: Child,
    pub checker: S3Checker,
    /// The port of the checker.
    pub port: u16,
}

impl S3 {
    /// Starts a server on its own port, with one bucket.
    pub fn start(root: &Path) -> S3 {
        std::fs::create_dir_all(root.join(BUCKET)).unwrap();
        S3::start_on(root, free_port())
    }

    pub fn start_over_https(root: &Path, tls: &Certificate<'_>) -> S3 {
        std::fs::create_dir_all(root.join(BUCKET)).unwrap();
        S3::start_with(root, free_port(), SECRET, Some(tls))
    }

    pub fn start_on(root: &Path, port: u16) -> S3 {
        S3::start_with(root, port, SECRET, None)
    }

    /// Starts a server with another secret key, or with HTTPS.
    pub fn start_with(root: &Path, port: u16, secret: &str, tls: Option<&Certificate<'_>>) -> S3 {
        let server = free_port();
        let transport = tls.map_or(Transport::Http, |tls| Transport::Https {
            certificate: tls.certificate,
            key: tls.key,
        });
        let child = Command::new(repository().join(".tools/bin/versitygw"))
            .args(["--access", ACCESS, "--secret", secret, "--quiet"])
            .args(["--port", &format!("127.0.0.1:{server}")])
            .arg("posix")
            .arg(root)
            .stdout(Stdio::null())
            .spawn()
            .expect("./test installs versitygw");
        let started = Instant::now();
        while TcpStream::connect(("127.0.0.1", server)).is_err() {
            assert!(
                started.elapsed() < Duration::from_secs(60),
                "versitygw does not listen"
            );
            std::thread::sleep(PAUSE);
        }
        let checker = S3Checker::start_on(port, server, transport).unwrap();
        S3 {
            child,
            checker,
            port,
        }
    }

    pub fn endpoint(&self) -> String {
        self.checker.endpoint()
    }
}

impl Drop for S3 {
    fn drop(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }
}

/// A place that stores its backups in the bucket of the server at `endpoint`.
pub fn place_for(endpoint: &str, partitions: u32) -> Place {
    let mut place = Place::without_store(partitions);
    store_in_s3(&mut place, endpoint);
    place
}

/// Configures the bucket of the server at `endpoint` as the backup store.
pub fn store_in_s3(place: &mut Place, endpoint: &str) {
    place.set("ZEEBE_BROKER_DATA_BACKUP_STORE", "S3");
    place.set("ZEEBE_BROKER_DATA_BACKUP_S3_BUCKETNAME", BUCKET);
    place.set("ZEEBE_BROKER_DATA_BACKUP_S3_BASEPATH", "clusters/one");
    place.set("ZEEBE_BROKER_DATA_BACKUP_S3_ENDPOINT", endpoint);
    place.set("ZEEBE_BROKER_DATA_BACKUP_S3_REGION", "us-east-1");
    place.set("ZEEBE_BROKER_DATA_BACKUP_S3_APICALLTIMEOUT", "5s");
    place.set("ZEEBE_BROKER_DATA_BACKUP_S3_ACCESSKEY", ACCESS);
    place.set("ZEEBE_BROKER_DATA_BACKUP_S3_SECRETKEY", SECRET);
}
