//! The memory limit of this process's control group. The page cache counts against it.

use std::fs;
use std::path::Path;

/// The lowest memory limit of this process's cgroup and those above it, in bytes. `root` is where `/` is.
pub(super) fn memory_limit(root: &Path) -> Option<u64> {
    let groups = fs::read_to_string(root.join("proc/self/cgroup")).ok()?;
    let mounts = fs::read_to_string(root.join("proc/self/mountinfo")).ok()?;
    mounts.lines().filter_map(|mount| limit_in(root, mount, &groups)).min()
}

/// The lowest limit in the hierarchy that a line of `mountinfo` describes.
fn limit_in(root: &Path, mount: &str, groups: &str) -> Option<u64> {
    let has_memory = |list: &str| list.split(',').any(|name| name == "memory");
    let (place, kind) = mount.split_once(" - ")?;
    let (file, is_v1) = match kind.split(' ').collect::<Vec<_>>()[..] {
        ["cgroup2", ..] => ("memory.max", false),
        ["cgroup", _, options] if has_memory(options) => ("memory.limit_in_bytes", true),
        _ => return None,
    };
    let group = groups.lines().find_map(|line| {
        let (controllers, path) = line.split_once(':')?.1.split_once(':')?;
        (if is_v1 { has_memory(controllers) } else { controllers.is_empty() }).then_some(path)
    })?;
    // A container without a cgroup namespace sees the host's path of its group, and has only that group mounted.
    let [_, _, _, mounted, mount_point, ..] = place.split(' ').collect::<Vec<_>>()[..] else { return None };
    let below = Path::new(group).strip_prefix(mounted).ok()?;
    let mount_point = root.join(mount_point.trim_start_matches('/'));
    // Without a limit v2 says `max`, and v1 a number above any machine's memory.
    let limit = |group: &Path| fs::read_to_string(mount_point.join(group).join(file)).ok()?.trim().parse().ok();
    // The groups above the mounted one have no folder here. Only v1 tells their lowest limit.
    let inherited = if is_v1 { hierarchical_limit(&mount_point.join(below)) } else { None };
    below.ancestors().filter_map(limit).chain(inherited).min()
}

/// The lowest limit of a v1 group and all groups above it.
fn hierarchical_limit(group: &Path) -> Option<u64> {
    let statistics = fs::read_to_string(group.join("memory.stat")).ok()?;
    statistics.lines().find_map(|line| line.strip_prefix("hierarchical_memory_limit "))?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const V1: &str = "40 36 0:36 / /sys/fs/cgroup/memory rw,relatime - cgroup cgroup rw,memory\n";
    const V2: &str = "29 23 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n";

    fn limit(groups: &str, mounts: &str, files: &[(&str, &str)]) -> Option<u64> {
        let root = tempfile::tempdir().unwrap();
        let write = |path: &str, text: &str| {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        write("proc/self/cgroup", groups);
        write("proc/self/mountinfo", mounts);
        files.iter().for_each(|(path, text)| write(&format!("sys/fs/cgroup/{path}"), text));
        memory_limit(root.path())
    }

    #[test]
    fn the_lowest_limit_of_the_group_and_its_parents_counts() {
        let files = [("a/b/memory.max", "max\n"), ("a/memory.max", "1073741824\n"), ("other/memory.max", "5\n")];
        assert_eq!(limit("0::/a/b\n", V2, &files), Some(1 << 30));
        assert_eq!(limit("0::/\n", V2, &[("memory.max", "4096\n")]), Some(4096));
        assert_eq!(limit("0::/a\n", V2, &[("a/memory.max", "max\n")]), None);
    }

    #[test]
    fn version_1_is_read_with_and_without_a_namespace() {
        let groups = "5:cpu,cpuacct:/other\n4:memory:/docker/abc\n0::/\n";
        let on_host = [
            ("memory/docker/abc/memory.limit_in_bytes", "8192\n"),
            ("memory/memory.limit_in_bytes", "9223372036854771712\n"),
        ];
        assert_eq!(limit(groups, &format!("{V2}{V1}"), &on_host), Some(8192));
        let in_container = V1.replace(" / ", " /docker/abc ");
        assert_eq!(limit(groups, &in_container, &[("memory/memory.limit_in_bytes", "8192\n")]), Some(8192));
    }

    #[test]
    fn version_1_tells_the_limit_of_a_group_above_the_container() {
        let mounts = V1.replace(" / ", " /ecs/task/abc ");
        let statistics = "cache 0\nhierarchical_memory_limit 268435456\nhierarchical_memsw_limit 4096\n";
        for (own, lowest) in [("9223372036854771712\n", 256 << 20), ("8192\n", 8192)] {
            let files = [("memory/memory.limit_in_bytes", own), ("memory/memory.stat", statistics)];
            assert_eq!(limit("4:memory:/ecs/task/abc\n", &mounts, &files), Some(lowest));
        }
    }
}
