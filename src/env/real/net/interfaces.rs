//! The machine's own address, chosen from its network interfaces.

use std::ffi::CStr;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::path::Path;

/// An address of an interface that is up.
#[derive(Clone, Copy)]
struct Candidate {
    address: IpAddr,
    /// The interface is a bridge or a tunnel, such as `docker0` or a VPN, which most other machines cannot reach.
    is_virtual: bool,
}

/// The address that other machines most likely reach; loopback if there is no other.
pub(super) fn own_address() -> IpAddr {
    choose(candidates())
}

/// RocketMQ's order of preference: IPv4 before IPv6, public before private. Bridges and tunnels come last.
fn choose(candidates: Vec<Candidate>) -> IpAddr {
    let is_local = |address: IpAddr| match address {
        IpAddr::V4(address) => address.is_loopback() || address.is_unspecified() || address.is_link_local(),
        IpAddr::V6(address) => address.is_loopback() || address.is_unspecified() || address.is_unicast_link_local(),
    };
    let is_private = |address: IpAddr| match address {
        IpAddr::V4(address) => address.is_private(),
        IpAddr::V6(address) => address.is_unique_local(),
    };
    let usable = candidates.into_iter().filter(|candidate| !is_local(candidate.address));
    let best = usable.min_by_key(|it| (it.is_virtual, it.address.is_ipv6(), is_private(it.address)));
    best.map_or(Ipv4Addr::LOCALHOST.into(), |best| best.address)
}

fn candidates() -> Vec<Candidate> {
    let mut first: *mut libc::ifaddrs = std::ptr::null_mut();
    // SAFETY: the call writes one pointer into a variable that we own.
    if unsafe { libc::getifaddrs(&mut first) } != 0 {
        return Vec::new();
    }
    let mut found = Vec::new();
    let mut next = first;
    // SAFETY: each pointer of the list is null or leads to an entry that lives until the list is freed.
    while let Some(entry) = unsafe { next.as_ref() } {
        next = entry.ifa_next;
        let has = |flag: libc::c_int| entry.ifa_flags & flag as libc::c_uint != 0;
        if !has(libc::IFF_UP) || !has(libc::IFF_RUNNING) || has(libc::IFF_LOOPBACK) {
            continue;
        }
        // SAFETY: `getifaddrs` made the entry: its address is null or complete, and its name ends with a zero byte.
        let (address, name) = unsafe { (ip_of(entry.ifa_addr), CStr::from_ptr(entry.ifa_name).to_string_lossy()) };
        // Only Linux has this folder.
        let is_bridge = || Path::new("/sys/class/net").join(&*name).join("bridge").exists();
        found.extend(
            address.map(|address| Candidate { address, is_virtual: has(libc::IFF_POINTOPOINT) || is_bridge() }),
        );
    }
    // SAFETY: the list came from `getifaddrs`, and nothing refers to it any more.
    unsafe { libc::freeifaddrs(first) };
    found
}

/// # Safety
/// `address` is null or points to a whole socket address of the family that it names.
unsafe fn ip_of(address: *const libc::sockaddr) -> Option<IpAddr> {
    // SAFETY: the family says which struct lies there.
    unsafe {
        match i32::from(address.as_ref()?.sa_family) {
            libc::AF_INET => {
                let bits = address.cast::<libc::sockaddr_in>().read_unaligned().sin_addr.s_addr;
                Some(Ipv4Addr::from_bits(u32::from_be(bits)).into())
            }
            libc::AF_INET6 => {
                Some(Ipv6Addr::from(address.cast::<libc::sockaddr_in6>().read_unaligned().sin6_addr.s6_addr).into())
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A leading `~` marks a bridge or tunnel.
    fn chosen(addresses: &[&str]) -> String {
        let candidate = |text: &&str| Candidate {
            address: text.trim_start_matches('~').parse().unwrap(),
            is_virtual: text.starts_with('~'),
        };
        choose(addresses.iter().map(candidate).collect()).to_string()
    }

    #[test]
    fn the_own_address_is_the_best_of_the_interfaces() {
        assert_eq!(chosen(&["~172.17.0.1", "fd00::2", "10.0.0.5", "10.0.1.5"]), "10.0.0.5");
        assert_eq!(chosen(&["10.0.0.5", "203.0.113.7"]), "203.0.113.7");
        assert_eq!(chosen(&["~172.17.0.1", "fe80::1", "fd00::2", "2001:db8::2"]), "2001:db8::2");
        assert_eq!(chosen(&["169.254.0.9", "~192.168.1.4"]), "192.168.1.4");
        assert_eq!(chosen(&["127.0.0.1", "fe80::1"]), "127.0.0.1");
    }
}
