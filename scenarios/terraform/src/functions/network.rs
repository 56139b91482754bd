//! The functions of CIDR blocks.

use crate::unknown::{MADE_UP, Outcome, Reason, Stop};
use crate::value::Value;
use ipnet::IpNet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

pub(super) fn call(name: &str, arguments: &[Value]) -> Outcome<Value> {
    Ok(match (name, arguments) {
        ("cidrsubnet", [block, bits, number]) => subnet(parse(block)?, bits.count()?, number.count()? as u128)?,
        ("cidrsubnets", [block, all_bits @ ..]) => {
            let (block, mut subnets, mut used) = (parse(block)?, Vec::new(), 0_u128);
            for bits in all_bits {
                let bits = Some(bits.count()?).filter(|it| *it > 0).ok_or_else(too_small)?;
                let size = subnet_size(block, bits)?;
                let number = used.div_ceil(size);
                subnets.push(subnet(block, bits, number)?);
                used = (number + 1).saturating_mul(size);
            }
            Value::list(subnets)
        }
        // User data has the address of the cluster's DNS, in a block that EKS chooses.
        ("cidrhost", [block, _]) if block.text()?.starts_with(MADE_UP) => block.clone(),
        ("cidrhost", [block, number]) => {
            let (block, number) = (parse(block)?, number.integer()?);
            let start = if number < 0 { subnet_size(block, 0)? } else { 0 };
            address(block, start.checked_add_signed(number.into()))?.to_string().into()
        }
        ("cidrnetmask", [block]) => match parse(block)? {
            IpNet::V4(block) => block.netmask().to_string().into(),
            IpNet::V6(_) => return Err(Stop::error("expected an IPv4 block")),
        },
        _ => return Err(Reason::Function(format!("{name}({})", vec!["…"; arguments.len().min(5)].join(", "))).into()),
    })
}

fn parse(block: &Value) -> Outcome<IpNet> {
    block.exact_text()?.parse().map_err(|_| Stop::error("expected a CIDR block, such as 10.0.0.0/16"))
}

fn too_small() -> Stop {
    Stop::error("the CIDR block has no such subnet or address")
}

/// Returns the number of addresses in a subnet whose prefix is `bits` longer.
fn subnet_size(block: IpNet, bits: usize) -> Outcome<u128> {
    let host_bits = usize::from(block.max_prefix_len() - block.prefix_len()).checked_sub(bits).ok_or_else(too_small)?;
    Ok(1_u128.checked_shl(host_bits as u32).unwrap_or(u128::MAX))
}

fn address(block: IpNet, offset: Option<u128>) -> Outcome<IpAddr> {
    let size = subnet_size(block, 0)?;
    let offset = offset.filter(|it| *it < size).ok_or_else(too_small)?;
    Ok(match block.network() {
        IpAddr::V4(first) => Ipv4Addr::from_bits(first.to_bits() + offset as u32).into(),
        IpAddr::V6(first) => Ipv6Addr::from_bits(first.to_bits() + offset).into(),
    })
}

fn subnet(block: IpNet, bits: usize, number: u128) -> Outcome<Value> {
    let first = address(block, subnet_size(block, bits)?.checked_mul(number))?;
    Ok(format!("{first}/{}", usize::from(block.prefix_len()) + bits).into())
}
