//! The resources of this process. Figures that need `/proc` are `None` without it.

use std::fs;
use std::path::Path;
use std::time::Duration;

use rustix::fs::Mode;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit, umask};

/// `OPEN_MAX` of macOS, which reports no hard limit but may refuse a soft limit above this one.
const OPEN_MAX: u64 = 10_240;

/// Raises the soft limit of open files as far as the system allows. Stores, indexes and connections
/// need more than the usual 1,024 on Linux and 256 on macOS.
pub fn raise_open_file_limit() {
    let limit = getrlimit(Resource::Nofile);
    let set = |current| setrlimit(Resource::Nofile, Rlimit { current, ..limit });
    if set(limit.maximum).is_err() && limit.current.is_some_and(|soft| soft < OPEN_MAX) {
        let _ = set(Some(OPEN_MAX));
    }
}

/// Denies other users all access to the files that this process and its children create. Call it
/// before threads create any.
pub fn restrict_umask() {
    umask(umask(Mode::RWXO) | Mode::RWXO);
}

/// The soft limit of open files.
pub fn open_files_max() -> u64 {
    getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX)
}

/// The number of open files.
pub fn open_files() -> Option<u64> {
    Some(fs::read_dir("/proc/self/fd").ok()?.count() as u64)
}

/// User and system time of all threads.
pub fn cpu_time() -> Option<Duration> {
    cpu_time_in(&fs::read_to_string("/proc/self/stat").ok()?)
}

/// The same in the file `stat` of a process or thread.
pub(crate) fn cpu_time_in(stat: &str) -> Option<Duration> {
    let ticks = stat.rsplit_once(") ")?.1.split(' ').skip(11).take(2);
    let ticks: u64 = ticks.map(|it| it.parse::<u64>().ok()).sum::<Option<_>>()?;
    // USER_HZ is 100 on all supported architectures.
    Some(Duration::from_millis(ticks * 10))
}

/// Resident memory.
pub fn resident_bytes() -> Option<u64> {
    kibibytes("/proc/self/status", "VmRSS:")
}

/// The machine's memory.
pub fn physical_bytes() -> Option<u64> {
    kibibytes("/proc/meminfo", "MemTotal:")
}

fn kibibytes(file: &str, label: &str) -> Option<u64> {
    let text = fs::read_to_string(file).ok()?;
    let value = text.split_once(label)?.1.split_whitespace().next()?;
    Some(value.parse::<u64>().ok()? << 10)
}

/// The memory limit of the container or service, if it is below the machine's memory.
pub fn container_bytes() -> Option<u64> {
    let groups = fs::read_to_string("/proc/self/cgroup").ok()?;
    cgroup_limit(Path::new("/sys/fs/cgroup"), &groups)
        .filter(|limit| physical_bytes().is_none_or(|physical| *limit < physical))
}

/// The lowest limit of a process's control groups and their ancestors, in version 1 or 2.
fn cgroup_limit(root: &Path, groups: &str) -> Option<u64> {
    let mut limits = Vec::new();
    for (controllers, group) in groups
        .lines()
        .filter_map(|it| it.split_once(':')?.1.split_once(':'))
    {
        for group in Path::new(group.trim_start_matches('/')).ancestors() {
            let read = |folder: &str, file: &str| {
                fs::read_to_string(root.join(folder).join(group).join(file)).unwrap_or_default()
            };
            match controllers {
                // Above memory.high, the kernel throttles the process until it all but stands still.
                "" => limits.extend(["memory.max", "memory.high"].map(|file| read("", file))),
                "memory" => {
                    limits.push(read("memory", "memory.limit_in_bytes"));
                    // This covers ancestors that a container cannot see, as in AWS Fargate.
                    let statistics = read("memory", "memory.stat");
                    let mut lines = statistics.lines();
                    let inherited =
                        lines.find_map(|it| it.strip_prefix("hierarchical_memory_limit "));
                    limits.extend(inherited.map(str::to_owned));
                }
                _ => {}
            }
        }
    }
    limits.iter().filter_map(|it| it.trim().parse().ok()).min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lowest_limit_of_a_group_and_its_ancestors_counts() -> std::io::Result<()> {
        let root = tempfile::tempdir()?;
        let root = root.path();
        fs::create_dir_all(root.join("pod/broker"))?;
        fs::create_dir_all(root.join("memory"))?;
        fs::write(root.join("pod/broker/memory.max"), "max\n")?;
        assert_eq!(cgroup_limit(root, "0::/pod/broker\n"), None);
        fs::write(root.join("pod/memory.max"), "2048\n")?;
        assert_eq!(cgroup_limit(root, "0::/pod/broker\n"), Some(2048));
        fs::write(root.join("pod/broker/memory.high"), "1024\n")?;
        assert_eq!(cgroup_limit(root, "0::/pod/broker\n"), Some(1024));
        let statistics = "cache 1\nhierarchical_memory_limit 768\nrss 2\n";
        fs::write(root.join("memory/memory.stat"), statistics)?;
        assert_eq!(cgroup_limit(root, "4:memory:/ecs/1\n"), Some(768));
        // In version 1, a container sees its own group as the root.
        fs::write(root.join("memory/memory.limit_in_bytes"), "512\n")?;
        assert_eq!(
            cgroup_limit(root, "5:cpu:/pod\n4:memory:/docker/1\n"),
            Some(512)
        );
        Ok(())
    }
}
