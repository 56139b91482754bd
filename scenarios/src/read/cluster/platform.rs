//! Recognizes the network plugin and the DNS cache of a cluster from its DaemonSets, their pods and its add-ons.
//!
//! A CNI plugin counts as an overlay only without a sign of the VPC CNI: `aws-node`, the `vpc-cni` add-on, an ENI or
//! chaining setting, or a pod address in its node's /16.

use super::Object;
use crate::known::known_software::strip_image_tag;
use crate::read::references::{nodes_at, text_at};
use crate::tables::diagnostics::{Diagnostics, Message};
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
use crate::text::yaml::Node;
use sim_eks::objects::DiagnosticKind;

/// The ends of the images of network plugins that give pods addresses of their own.
const OVERLAY_IMAGES: [(&str, &str); 9] = [
    ("cilium/cilium", "Cilium"),
    ("isovalent/cilium", "Cilium"),
    ("calico/node", "Calico"),
    ("tigera/node", "Calico"),
    ("/flannel", "Flannel"),
    ("/weave-kube", "Weave Net"),
    ("/kube-router", "kube-router"),
    ("/kube-ovn", "Kube-OVN"),
    ("/antrea-agent-ubuntu", "Antrea"),
];
const DNS_CACHE_IMAGE: &str = "k8s-dns-node-cache";
/// The fraction of queries that NodeLocal DNSCache answers itself. The value is an assumption.
const ASSUMED_CACHE_HITS: &str = "0.9";

#[derive(Debug, Default)]
pub(super) struct Platform {
    overlay: Option<(&'static str, Line)>,
    /// Whether anything shows that pods have addresses of the VPC, whichever plugin runs.
    uses_vpc_addresses: bool,
    dns_cache: Option<Line>,
}

impl Platform {
    /// Examines any object.
    pub fn record(&mut self, object: Object<'_>) {
        let node = object.node;
        let pod_spec = match text_at(node, "kind") {
            Some("DaemonSet") if !runs_nowhere(node) => "spec.template.spec",
            Some("Pod") if text_at(node, "metadata.ownerReferences.kind") == Some("DaemonSet") => "spec",
            Some("Pod") => return self.uses_vpc_addresses |= has_address_near_its_node(object),
            Some("ConfigMap") => {
                let is_chained = text_at(node, "data.cni-chaining-mode") == Some("aws-cni");
                return self.uses_vpc_addresses |= is_chained || text_at(node, "data.ipam") == Some("eni");
            }
            _ => return self.uses_vpc_addresses |= text_at(node, "addon.addonName") == Some("vpc-cni"),
        };
        let owner = text_at(node, "metadata.ownerReferences.name").filter(|_| pod_spec == "spec");
        self.uses_vpc_addresses |= owner.or(text_at(node, "metadata.name")) == Some("aws-node");
        for container in nodes_at(node, &format!("{pod_spec}.containers")) {
            let image = format!("/{}", strip_image_tag(text_at(container, "image").unwrap_or_default()));
            let overlay = OVERLAY_IMAGES.iter().find(|(end, _)| image.ends_with(end));
            self.overlay = self.overlay.or(overlay.map(|(_, name)| (*name, object.line())));
            self.dns_cache = self.dns_cache.or(image.ends_with(DNS_CACHE_IMAGE).then(|| object.line()));
            // Calico then only enforces policies on the interfaces of the VPC CNI.
            let is_policy_only = |it: &&Node| {
                (text_at(it, "name"), text_at(it, "value")) == (Some("FELIX_INTERFACEPREFIX"), Some("eni"))
            };
            self.uses_vpc_addresses |= nodes_at(container, "env").iter().any(is_policy_only);
        }
    }

    pub fn record_eksctl_file(&mut self, text: &str) {
        self.uses_vpc_addresses |=
            text.lines().filter_map(|line| line.split('#').next()).any(|it| it.contains("vpc-cni"));
    }

    /// Names the plugin in the scenario's `network` table. Marks an overlay too, and says how to take that back.
    pub fn write_plugin(&self, network: &mut Table, diagnostics: &mut Diagnostics) {
        if let Some((name, line)) = self.overlay {
            network.set_text("plugin", line, name);
        }
        let Some((name, line)) = self.overlay.filter(|_| !self.uses_vpc_addresses) else { return };
        network.set_flag("overlay", line, true);
        let text = format!(
            "{name} runs and aws-node does not, so pods take no subnet addresses. If they do, add --set network.overlay=false"
        );
        diagnostics.warn(DiagnosticKind::Assumption, line, "network plugin", text);
    }

    /// Returns the parameter that follows from NodeLocal DNSCache, and says that it is assumed.
    pub fn dns_cache_setting(&self, diagnostics: &mut Diagnostics) -> Option<(String, String)> {
        let line = self.dns_cache?;
        let text = format!(
            "it is assumed to answer a fraction of {ASSUMED_CACHE_HITS} of the queries (coredns.node_cache_hits)"
        );
        diagnostics.applied_defaults.push(Message { line, subject: "NodeLocal DNSCache".to_owned(), text });
        Some(("coredns.node_cache_hits".to_owned(), ASSUMED_CACHE_HITS.to_owned()))
    }
}

/// The usual way to turn off `aws-node` is a node selector that matches no node.
fn runs_nowhere(daemon_set: &Node) -> bool {
    text_at(daemon_set, "status.observedGeneration").is_some()
        && text_at(daemon_set, "status.desiredNumberScheduled") == Some("0")
}

/// Returns whether a pod has an address of its own in the /16 of its node, which is the largest range of a VPC.
fn has_address_near_its_node(pod: Object<'_>) -> bool {
    let [own, host] = ["podIP", "hostIP"].map(|key| pod.text(&["status", key])?.parse::<std::net::Ipv4Addr>().ok());
    own.zip(host).is_some_and(|(own, host)| own != host && own.octets()[..2] == host.octets()[..2])
}
