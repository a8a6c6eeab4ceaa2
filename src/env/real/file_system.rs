//! Tells what a file's file system does with a write into allocated space.

use std::fs::File;
use std::os::fd::AsRawFd;

const EXT4: u32 = 0xEF53;
const XFS: u32 = 0x5846_5342;
const TMPFS: u32 = 0x0102_1994;
const BTRFS: u32 = 0x9123_683E;
const ZFS: u32 = 0x2FC1_2FC1;
const BCACHEFS: u32 = 0xCA45_1A4E;
const NILFS: u32 = 0x3434;

/// Files of this XFS can share blocks. A copy can make them do so at any time, also while they are mapped.
const XFS_REFLINK: u32 = 1 << 20;
/// This XFS writes everything to new blocks.
const XFS_ZONED: u32 = 1 << 27;

/// The kernel's `xfs_fsop_geom_v1`.
#[derive(Default)]
#[repr(C)]
struct XfsGeometry {
    _sizes: [u64; 11],
    _version: u32,
    flags: u32,
    _sector_sizes: [u32; 3],
}

/// The magic number of the file's file system.
fn magic(file: &File) -> Option<u32> {
    // SAFETY: the descriptor is open for the whole call, and the kernel fills the `statfs` we own; an all-zero one is a
    // valid value.
    unsafe {
        let mut stat: libc::statfs = std::mem::zeroed();
        (libc::fstatfs(file.as_raw_fd(), &mut stat) == 0).then_some(stat.f_type as u32)
    }
}

/// See [`File::is_copy_on_write`](crate::env::File::is_copy_on_write).
pub(super) fn is_copy_on_write(file: &File) -> bool {
    matches!(magic(file), None | Some(BTRFS | ZFS | BCACHEFS | NILFS))
}

/// See [`File::writes_in_place`](crate::env::File::writes_in_place).
pub(super) fn writes_in_place(file: &File) -> bool {
    is_in_place(magic(file), || xfs_flags(file))
}

/// Only the file systems that are known for it count. An overlay does not tell which one lies below it.
fn is_in_place(magic: Option<u32>, xfs_flags: impl FnOnce() -> Option<u32>) -> bool {
    match magic {
        Some(EXT4 | TMPFS) => true,
        Some(XFS) => xfs_flags().is_some_and(|flags| flags & (XFS_REFLINK | XFS_ZONED) == 0),
        _ => false,
    }
}

fn xfs_flags(file: &File) -> Option<u32> {
    let get_geometry = libc::_IOR::<XfsGeometry>(u32::from(b'X'), 100);
    let mut geometry = XfsGeometry::default();
    // SAFETY: the descriptor is open for the whole call, and the kernel fills the struct we own, whose size is part of
    // the request's number.
    let result = unsafe { libc::ioctl(file.as_raw_fd(), get_geometry, &raw mut geometry) };
    (result == 0).then_some(geometry.flags)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_known_file_systems_count_as_writing_in_place() {
        const OVERLAY: u32 = 0x794C_7630;
        const NFS: u32 = 0x6969;
        const F2FS: u32 = 0xF2F5_2010;
        for magic in [EXT4, TMPFS] {
            assert!(is_in_place(Some(magic), || None), "{magic:x}");
        }
        for magic in [Some(OVERLAY), Some(NFS), Some(F2FS), Some(BTRFS), Some(ZFS), None] {
            assert!(!is_in_place(magic, || Some(0)), "{magic:x?}");
        }
        let on_xfs = |flags: Option<u32>| is_in_place(Some(XFS), || flags);
        assert_eq!([Some(0xFFFF), Some(XFS_REFLINK), Some(XFS_ZONED), None].map(on_xfs), [true, false, false, false]);
    }
}
