//! Public addresses that no file gives. The released types need a value, so they hold a placeholder from a range that
//! RFC 5737 reserves for documentation. No real host has such an address, and no answer prints one.

use std::net::{IpAddr, Ipv4Addr};

/// The placeholder for a client on the internet.
pub(crate) const OF_CLIENT: IpAddr = IpAddr::V4(Ipv4Addr::new(198, 51, 100, 1));
/// The zones of the largest Region, each of which can have a NAT gateway.
const ZONES_MAX: usize = 6;

/// Returns the placeholder for a NAT gateway.
pub(super) fn nat_gateway_address(index: usize) -> IpAddr {
    IpAddr::V4(Ipv4Addr::new(203, 0, 113, (index % 250) as u8 + 1))
}

/// Returns whether an address is a placeholder.
pub fn is_unknown_address(address: IpAddr) -> bool {
    address == OF_CLIENT || (0..ZONES_MAX).any(|index| nat_gateway_address(index) == address)
}

/// Formats an address or a block of one address, or says what a placeholder stands for.
pub fn show_address(address: &impl ToString) -> String {
    let text = address.to_string();
    match text.trim_end_matches("/32").parse() {
        Ok(OF_CLIENT) => "the client's address".to_owned(),
        Ok(address) if is_unknown_address(address) => "a NAT gateway's address".to_owned(),
        _ => text,
    }
}
