//! Emulators of Google Cloud Storage and Azure, which `./test` installs.

use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Instant;

use super::{PAUSE, Place, TIMEOUT, free_port, repository};

/// The bucket, or the container.
pub const BUCKET: &str = "backups";

/// The account that Azurite has, and its well-known key.
pub const ACCOUNT: &str = "devstoreaccount1";
pub const ACCOUNT_KEY: &str =
    "Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw==";

/// A server on this machine; killed when dropped.
pub struct Emulator {
    child: Child,
    pub endpoint: String,
}

impl Emulator {
    /// Google Cloud Storage with one bucket, whose objects are below `directory`.
    pub fn of_google(directory: &Path) -> Emulator {
        let address = format!("127.0.0.1:{}", free_port());
        let mut command = Command::new(repository().join(".tools/bin/gcs-emulator"));
        command.arg(&address).arg(directory).arg(BUCKET);
        Emulator::start(command, &address, "")
    }

    /// Azure Blob Storage without any container.
    pub fn of_azure(directory: &Path) -> Emulator {
        let port = free_port().to_string();
        let mut command = Command::new("node");
        command
            .arg(repository().join(".tools/azurite/node_modules/azurite/dist/src/blob/main.js"))
            .args(["--blobHost", "127.0.0.1", "--blobPort", &port])
            .args([
                "--silent",
                "--disableTelemetry",
                "--skipApiVersionCheck",
                "--location",
            ])
            .arg(directory);
        let account = format!("/{ACCOUNT}");
        Emulator::start(command, &format!("127.0.0.1:{port}"), &account)
    }

    fn start(mut command: Command, address: &str, path: &str) -> Emulator {
        let child = command.stdout(Stdio::null()).spawn();
        let emulator = Emulator {
            child: child.expect("./test installs the emulators"),
            endpoint: format!("http://{address}{path}"),
        };
        let end = Instant::now() + TIMEOUT;
        while TcpStream::connect(address).is_err() {
            assert!(Instant::now() < end, "{command:?} does not listen");
            std::thread::sleep(PAUSE);
        }
        emulator
    }
}

impl Drop for Emulator {
    fn drop(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }
}

/// A place that stores its backups with these settings of `zeebe.broker.data.backup`.
pub fn place_with(settings: &[(&str, &str)]) -> Place {
    let mut place = Place::without_store(2);
    for (name, value) in settings {
        place.set(&format!("ZEEBE_BROKER_DATA_BACKUP_{name}"), value);
    }
    place
}
