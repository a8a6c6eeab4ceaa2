//! The header of HAProxy's PROXY protocol, v1 and v2, by which a load balancer names the client of a connection.

use std::net::{IpAddr, SocketAddr};

const V1: &[u8] = b"PROXY ";
const V1_LEN_MAX: usize = 107;
const V2: &[u8] = b"\r\n\r\n\0\r\nQUIT\n";
const V2_FIXED_LEN: usize = 16;
/// The format allows 64 KiB. Load balancers add a few hundred bytes to the addresses.
const V2_LEN_MAX: usize = 4096;

/// What a connection begins with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Beginning {
    /// More bytes are needed to decide.
    Incomplete,
    /// No header.
    Other,
    /// A header of `len` bytes. The load balancer's own connections, such as health checks, have no client.
    Header { len: usize, client: Option<SocketAddr> },
}

/// Reads the first bytes of a connection. The error says what is wrong with the header.
pub(crate) fn parse(bytes: &[u8]) -> Result<Beginning, &'static str> {
    if bytes.starts_with(V1) {
        v1(&bytes[..bytes.len().min(V1_LEN_MAX)])
    } else if bytes.starts_with(V2) {
        v2(bytes)
    } else if V1.starts_with(bytes) || V2.starts_with(bytes) {
        Ok(Beginning::Incomplete)
    } else {
        Ok(Beginning::Other)
    }
}

fn v1(bytes: &[u8]) -> Result<Beginning, &'static str> {
    const MALFORMED: &str = "the PROXY v1 header is malformed";
    let Some(end) = memchr::memmem::find(bytes, b"\r\n") else {
        return if bytes.len() < V1_LEN_MAX {
            Ok(Beginning::Incomplete)
        } else {
            Err("the PROXY v1 header is too long")
        };
    };
    let line = std::str::from_utf8(&bytes[V1.len()..end]).map_err(|_| MALFORMED)?;
    let client = match line.split(' ').collect::<Vec<_>>()[..] {
        ["UNKNOWN", ..] => None,
        [family @ ("TCP4" | "TCP6"), source, destination, source_port, destination_port] => {
            let address = |ip: &str, port: &str| {
                let ip = ip.parse::<IpAddr>().ok().filter(|ip| ip.is_ipv4() == (family == "TCP4"))?;
                Some(SocketAddr::new(ip.to_canonical(), port.parse().ok()?))
            };
            Some(address(destination, destination_port).and(address(source, source_port)).ok_or(MALFORMED)?)
        }
        _ => return Err(MALFORMED),
    };
    Ok(Beginning::Header { len: end + 2, client })
}

fn v2(bytes: &[u8]) -> Result<Beginning, &'static str> {
    const LOCAL: u8 = 0x20;
    const PROXY: u8 = 0x21;
    const UNSPECIFIED: u8 = 0x00;
    const TCP4: u8 = 0x11;
    const TCP6: u8 = 0x21;
    let Some(&[.., command, family, high, low]) = bytes.first_chunk::<V2_FIXED_LEN>() else {
        return Ok(Beginning::Incomplete);
    };
    let len = V2_FIXED_LEN + usize::from(u16::from_be_bytes([high, low]));
    if len > V2_LEN_MAX {
        return Err("the PROXY v2 header is too long");
    }
    let Some(addresses) = bytes.get(V2_FIXED_LEN..len) else { return Ok(Beginning::Incomplete) };
    let client = match (command, family) {
        (LOCAL, _) | (PROXY, UNSPECIFIED) => None,
        (PROXY, TCP4) => Some(source::<4>(addresses)?),
        (PROXY, TCP6) => Some(source::<16>(addresses)?),
        _ => return Err("the PROXY v2 header is not for a TCP connection"),
    };
    Ok(Beginning::Header { len, client })
}

/// Two addresses of `N` bytes come first, then two ports.
fn source<const N: usize>(bytes: &[u8]) -> Result<SocketAddr, &'static str>
where
    IpAddr: From<[u8; N]>,
{
    match (bytes.first_chunk::<N>(), bytes.get(2 * N..2 * N + 4)) {
        (Some(ip), Some(&[high, low, ..])) => {
            Ok(SocketAddr::new(IpAddr::from(*ip).to_canonical(), u16::from_be_bytes([high, low])))
        }
        _ => Err("the PROXY v2 header is too short for its addresses"),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn headers(ip: IpAddr, port: u16, extensions: &[u8]) -> [Vec<u8>; 2] {
        let (name, family, octets) = match ip {
            IpAddr::V4(ip) => ("TCP4", 0x11, ip.octets().to_vec()),
            IpAddr::V6(ip) => ("TCP6", 0x21, ip.octets().to_vec()),
        };
        let addresses = [&octets, &vec![0; octets.len()], &port.to_be_bytes()[..], &[0, 80], extensions].concat();
        let binary = [V2, &[0x21, family], &(addresses.len() as u16).to_be_bytes(), &addresses].concat();
        [format!("PROXY {name} {ip} {ip} {port} 80\r\n").into_bytes(), binary]
    }

    #[test]
    fn health_checks_name_no_client_and_wrong_headers_are_errors() {
        assert_eq!(parse(b"PROXY UNKNOWN\r\n"), Ok(Beginning::Header { len: 15, client: None }));
        assert_eq!(parse(&[V2, &[0x20, 0, 0, 0]].concat()), Ok(Beginning::Header { len: 16, client: None }));
        assert_eq!(parse(&[0, 0, 0, 9]), Ok(Beginning::Other));
        for wrong in [
            b"PROXY TCP4 ::1 ::1 1 2\r\n".to_vec(),
            b"PROXY TCP4 1.2.3.4 1.2.3.4 1\r\n".to_vec(),
            b"PROXY TCP4 1.2.3.4 1.2.3.4 65536 1\r\n".to_vec(),
            [V1, &[b'x'; 200]].concat(),
            [V2, &[0x21, 0x11, 0, 2, 1, 2]].concat(),
            [V2, &[0x21, 0x12, 0, 0]].concat(),
            [V2, &[0x21, 0x11, 0xFF, 0xFF]].concat(),
        ] {
            assert!(parse(&wrong).is_err(), "{wrong:?}");
        }
    }

    proptest! {
        #[test]
        fn a_header_gives_its_client_wherever_it_is_cut(ip: IpAddr, port: u16, extensions: Vec<u8>, behind: Vec<u8>) {
            for header in headers(ip, port, &extensions) {
                for cut in 0..header.len() {
                    prop_assert_eq!(parse(&header[..cut]), Ok(Beginning::Incomplete));
                }
                let client = Some(SocketAddr::new(ip.to_canonical(), port));
                prop_assert_eq!(parse(&[&header[..], &behind].concat()), Ok(Beginning::Header { len: header.len(), client }));
            }
        }

        #[test]
        fn a_changed_header_stays_within_its_bytes(ip: IpAddr, at: prop::sample::Index, byte: u8) {
            for mut header in headers(ip, 1, &[]) {
                let at = at.index(header.len());
                header[at] = byte;
                if let Ok(Beginning::Header { len, .. }) = parse(&header) {
                    prop_assert!(len <= header.len());
                }
            }
        }
    }
}
