//! Extracts names from span attributes: the name of the workload that reported a span, and the name of the peer that it
//! called.

use super::{ServiceKind, attributes};
use crate::text::source::needs_escape;
use std::net::IpAddr;

/// The maximum length of a DNS name, and therefore of a Kubernetes object name.
const NAME_LENGTH_MAX: usize = 253;

/// The process that reported a span: an OTLP resource or a Jaeger process.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct TracedProcess {
    pub service_name: String,
    pub namespace: Option<String>,
    pub workload: Option<String>,
    pub pod: Option<String>,
    pub host: Option<String>,
    /// The inverse of the sampling probability. A value of N means that one in N traces is kept.
    pub sample_one_in: Option<u32>,
}

impl TracedProcess {
    /// Returns the name and namespace of the process's service. Istio's proxies report their service name as
    /// `NAME.NAMESPACE`, which is split into the two parts.
    pub fn name_and_namespace(&self, is_proxy: bool) -> (String, Option<String>) {
        if self.service_name.is_empty() || self.service_name.starts_with("unknown_service") {
            let name = self
                .workload
                .as_deref()
                .or(self.pod_or_host_name().and_then(workload_name_from_pod_name))
                .unwrap_or("unknown_service");
            return (name.to_owned(), self.namespace.clone());
        }
        match (self.service_name.rsplit_once('.'), &self.namespace) {
            (Some((name, suffix)), Some(namespace)) if suffix == namespace => {
                (name.to_owned(), Some(suffix.to_owned()))
            }
            (Some((name, suffix)), None) if is_proxy => (name.to_owned(), Some(suffix.to_owned())),
            _ => (self.service_name.clone(), self.namespace.clone()),
        }
    }

    /// Returns the pod name, or the host name if the pod name is unknown. By default, a container's host name is the
    /// name of its pod.
    pub fn pod_or_host_name(&self) -> Option<&str> {
        self.pod.as_deref().or(self.host.as_deref())
    }

    /// Returns up to three guesses at the name of the process's Kubernetes workload, with the most reliable guess
    /// first.
    pub fn workload_hints(&self) -> [Option<&str>; 3] {
        let without_namespace = self.service_name.split_once('.').filter(|(_, rest)| !rest.contains('.'));
        [
            self.workload.as_deref(),
            self.pod_or_host_name().and_then(workload_name_from_pod_name),
            without_namespace.map(|(name, _)| name),
        ]
    }
}

/// Derives a workload's name from a pod name by removing the suffix that the controller added. For example, `web-0`,
/// `web-x2k4q` and `web-7d9f8c6b5d-x2k4q` all give `web`.
fn workload_name_from_pod_name(pod: &str) -> Option<&str> {
    // The random suffixes of Kubernetes contain no vowels, and none of the digits 0, 1 and 3 (`rand.String` in
    // apimachinery).
    let is_generated = |part: &str| part.bytes().all(|byte| b"bcdfghjklmnpqrstvwxz2456789".contains(&byte));
    let (owner, suffix) = pod.rsplit_once('-')?;
    if suffix.len() == 5 && is_generated(suffix) {
        let replica_set =
            owner.rsplit_once('-').filter(|(_, hash)| (6..=10).contains(&hash.len()) && is_generated(hash));
        return Some(replica_set.map_or(owner, |(deployment, _)| deployment));
    }
    let is_node = pod.starts_with("ip-");
    (suffix.parse::<u32>().is_ok() && !is_node).then_some(owner)
}

/// The service, database or message broker that a client or producer span calls.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Peer {
    pub name: String,
    pub namespace: Option<String>,
    pub kind: ServiceKind,
    /// The database or messaging product, such as `postgresql` or `kafka`.
    pub system: Option<String>,
}

/// The host part of a network address.
#[derive(Debug, PartialEq)]
pub(super) enum Host {
    /// A DNS name. The name of a Kubernetes Service, such as `web.shop.svc`, is split into `name` and `namespace`.
    DnsName { name: String, namespace: Option<String> },
    /// An IP address or `localhost`. Only a hash of the address and port is stored.
    HashedAddress(u32),
}

impl Host {
    /// Parses `[USER:PASSWORD@]HOST[:PORT]`. Returns `None` for any other text, which could be a connection string that
    /// contains a secret.
    pub fn parse(authority: &str) -> Option<Host> {
        let address = authority.rsplit_once('@').map_or(authority, |(_, address)| address);
        let host = match address.rsplit_once(':') {
            Some((host, port)) if port.parse::<u16>().is_ok() => host,
            _ => address,
        };
        let is_address = |text: &str| text.trim_matches(['[', ']']).parse::<IpAddr>().is_ok();
        if host == "localhost" || is_address(host) || is_address(address) {
            return Some(Host::HashedAddress(attributes::hash(address)));
        }
        let host = host.trim_end_matches('.').to_ascii_lowercase();
        let is_name = host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(&byte));
        if !is_name || !(1..=NAME_LENGTH_MAX).contains(&host.len()) {
            return None;
        }
        let in_cluster = host.strip_suffix(".svc").or_else(|| Some(host.split_once(".svc.")?.0));
        let mut labels = in_cluster.unwrap_or_default().rsplit('.');
        Some(match (labels.next(), labels.next()) {
            (Some(namespace), Some(name)) => {
                Host::DnsName { name: name.to_owned(), namespace: Some(namespace.to_owned()) }
            }
            _ => Host::DnsName { name: host, namespace: None },
        })
    }
}

/// Splits a URL into its authority and path. The authority is empty if the URL is only a path.
pub(super) fn split_url(url: &str) -> (&str, &str) {
    match url.split_once("://") {
        Some((scheme, rest)) if !scheme.contains(['/', '?']) => {
            rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()))
        }
        _ => ("", url),
    }
}

/// Truncates a name to the maximum length of a DNS name, and replaces terminal control characters with `_`.
pub(super) fn sanitize_name(name: &str) -> String {
    name.trim().chars().take(NAME_LENGTH_MAX).map(|letter| if needs_escape(letter) { '_' } else { letter }).collect()
}
