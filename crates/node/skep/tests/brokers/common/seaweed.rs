//! SeaweedFS, a second and independent S3 server, behind the checker of AWS's rules.

use std::fs::{self, File};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command};
use std::time::Instant;

use serde_json::json;
use skep_blob::testkit::S3Checker;

use super::s3::{ACCESS, BUCKET, SECRET};
use super::{PAUSE, TIMEOUT, free_port, repository, try_request};

/// A server with one bucket and one account; killed when dropped.
pub struct Seaweed {
    child: Child,
    /// Unix sockets that the server creates outside of its directory.
    sockets: Vec<String>,
    pub checker: S3Checker,
}

impl Seaweed {
    pub fn start(root: &Path) -> Seaweed {
        let accounts = json!({"identities": [{
            "name": "skep",
            "credentials": [{"accessKey": ACCESS, "secretKey": SECRET}],
            "actions": ["Read", "Write", "List"],
        }]});
        fs::write(root.join("accounts.json"), accounts.to_string()).unwrap();
        let log = root.join("weed.log");
        let mut command = Command::new(repository().join(".tools/conda/bin/weed"));
        command
            .current_dir(root)
            .stderr(File::create(&log).unwrap())
            .args([
                "-logtostderr",
                "server",
                "-dir=.",
                "-master.telemetry=false",
            ])
            .args(["-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.peers=none"])
            .args(["-s3", "-s3.config=accounts.json", "-s3.port.iceberg=0"])
            .args(["-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock"])
            .args([
                "-volume.max=32",
                "-volume.minFreeSpace=0",
                "-master.volumeSizeLimitMB=64",
            ]);
        let mut sockets = Vec::new();
        let [_, _, filer, s3] = ["master", "volume", "filer", "s3"].map(|service| {
            let (port, grpc) = (free_port(), free_port());
            command.arg(format!("-{service}.port={port}"));
            command.arg(format!("-{service}.port.grpc={grpc}"));
            sockets.push(format!("/tmp/seaweedfs-{service}-grpc-{grpc}.sock"));
            port
        });
        let mut server = Seaweed {
            child: command.spawn().expect("./test installs SeaweedFS"),
            sockets,
            checker: S3Checker::start(s3).unwrap(),
        };
        // An upload to the filer creates the bucket, and succeeds once a volume is writable.
        let upload = || try_request(filer, "PUT", &format!("/buckets/{BUCKET}/ready"), "{}");
        let end = Instant::now() + TIMEOUT;
        while TcpStream::connect(("127.0.0.1", s3)).is_err() || !matches!(upload(), Ok((201, _))) {
            let runs = server.child.try_wait().unwrap().is_none();
            assert!(
                runs && Instant::now() < end,
                "{}",
                fs::read_to_string(&log).unwrap()
            );
            std::thread::sleep(PAUSE);
        }
        server
    }
}

impl Drop for Seaweed {
    fn drop(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
        for socket in &self.sockets {
            let _ = fs::remove_file(socket);
        }
    }
}
