//! The controllers and add-ons that other objects need, and the software that provides each of them.

use super::declarations::{nodes_at, text_at};
use crate::tables::diagnostics::Diagnostics;
use crate::tables::tree::Line;
use crate::text::yaml::Node;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{DiagnosticKind, Effect};
use sim_kernel::SortedSet;

/// The name under which EKS Auto Mode is recorded as software. The space rules out a clash with a real name.
const AUTO_MODE: &str = "Auto Mode";
/// The add-ons that eksctl installs even if its file does not list them.
const EKSCTL_DEFAULT_ADD_ONS: [&str; 4] = ["coredns", "vpc-cni", "kube-proxy", "metrics-server"];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Component {
    Dns,
    Cni,
    KubeProxy,
    Karpenter,
    LoadBalancerController,
    IngressNginx,
    Traefik,
    EbsDriver,
    EfsDriver,
    MetricsServer,
}

/// The suffixes of the add-on, chart, workload and image names that provide each component. Cilium is assumed to
/// replace kube-proxy.
const PROVIDERS: [(Component, &[&str]); 10] = [
    (Component::Dns, &["coredns", "kube-dns", AUTO_MODE]),
    (
        Component::Cni,
        &["vpc-cni", "aws-node", "amazon-k8s-cni", "calico", "calico-node", "tigera-operator", "cilium", AUTO_MODE],
    ),
    (Component::KubeProxy, &["kube-proxy", "cilium", AUTO_MODE]),
    (Component::Karpenter, &["karpenter", "karpenter/controller"]),
    (Component::LoadBalancerController, &["aws-load-balancer-controller", "aws-alb-ingress-controller", AUTO_MODE]),
    (
        Component::IngressNginx,
        &[
            "ingress-nginx",
            "ingress-nginx/controller",
            "ingress-nginx-controller",
            "nginx-ingress",
            "nginx-ingress-controller",
        ],
    ),
    (Component::Traefik, &["traefik"]),
    (Component::EbsDriver, &["aws-ebs-csi-driver", "ebs-csi-controller"]),
    (Component::EfsDriver, &["aws-efs-csi-driver", "efs-csi-controller"]),
    (Component::MetricsServer, &["metrics-server"]),
];

impl Component {
    /// The components that every cluster needs. Each string describes the component's dependents in messages.
    pub const ALWAYS_NEEDED: [(&str, Component); 3] =
        [("every pod", Component::Dns), ("every pod", Component::Cni), ("every Service", Component::KubeProxy)];

    pub fn name(self) -> &'static str {
        match self {
            Component::Dns => "CoreDNS",
            Component::Cni => "the CNI plugin",
            Component::KubeProxy => "kube-proxy",
            Component::Karpenter => "Karpenter",
            Component::LoadBalancerController => "the AWS Load Balancer Controller",
            Component::IngressNginx => "ingress-nginx",
            Component::Traefik => "Traefik",
            Component::EbsDriver => "the EBS CSI driver",
            Component::EfsDriver => "the EFS CSI driver",
            Component::MetricsServer => "metrics-server",
        }
    }

    pub fn provided_by<'s>(software: impl Iterator<Item = &'s str>) -> SortedSet<Component> {
        let mut components = SortedSet::new();
        for name in software {
            let providers = PROVIDERS.iter().filter(|(_, endings)| endings.iter().any(|ending| name.ends_with(ending)));
            components.extend(providers.map(|(component, _)| *component));
        }
        components
    }

    /// Guesses the controller of an IngressClass from its name.
    pub fn of_ingress_class(class: &str) -> Option<Component> {
        let words = [
            ("nginx", Component::IngressNginx),
            ("traefik", Component::Traefik),
            ("alb", Component::LoadBalancerController),
        ];
        words.into_iter().find(|(word, _)| class.contains(word)).map(|(_, component)| component)
    }
}

/// Returns the software in the output of `aws eks describe-addon` or `describe-cluster`.
pub(super) fn software_in_aws_response(response: &Node) -> Option<String> {
    let is_auto_mode = text_at(response, "cluster.computeConfig.enabled") == Some("true");
    text_at(response, "addon.addonName").or(is_auto_mode.then_some(AUTO_MODE)).map(str::to_owned)
}

pub(super) fn has_no_default_add_ons(config: &Node) -> bool {
    nodes_at(config, "addonsConfig.disableDefaultAddons").first().and_then(|flag| flag.boolean()) == Some(true)
}

/// Returns whether the input has no part that was not read, and that could install more.
pub(super) fn is_all_read(diagnostics: &Diagnostics) -> bool {
    let mut all = diagnostics.warnings.iter().map(|it| &it.1).chain(&diagnostics.folder.diagnostics);
    all.all(|it| it.kind.effect() != Effect::Unjudged)
}

/// Reports what a cluster without the default add-ons lacks. The simulation has them anyway. A node group is never ready
/// without a CNI plugin, so that cannot be left to a later step. Source: the EKS user guide, eks-add-ons.
pub(super) fn report_missing(
    installed: &SortedSet<Component>,
    has_node_groups: bool,
    line: Line,
    diagnostics: &mut Diagnostics,
) {
    let mut missing = Vec::from_iter(Component::ALWAYS_NEEDED.into_iter().map(|it| it.1));
    missing.retain(|it| !installed.contains(it) && (has_node_groups || *it == Component::Dns));
    if missing.is_empty() {
        return;
    }
    let is_certain = missing.contains(&Component::Cni) && is_all_read(diagnostics);
    let kind = if is_certain { DiagnosticKind::NodesCannotJoin } else { DiagnosticKind::IncompleteObject };
    let names = short_list(missing.iter().map(|it| it.name()), 3, ListStyle::And);
    let text = format!(
        "the cluster has no default add-ons, and nothing in the input installs {names}. Add them as EKS add-ons, or add their manifests"
    );
    diagnostics.warn(kind, line, "add-ons", text);
}

/// Returns the software that an eksctl file installs, except for the add-ons that eksctl would install by default.
pub(super) fn software_in_eksctl_file(config: &Node) -> Vec<String> {
    let is_on = |path| nodes_at(config, path).first().and_then(|flag| flag.boolean()) == Some(true);
    let has_defaults = !has_no_default_add_ons(config);
    let add_ons = nodes_at(config, "addons.name").into_iter().filter_map(Node::text);
    let add_ons = add_ons.filter(|name| !(has_defaults && EKSCTL_DEFAULT_ADD_ONS.contains(name)));
    let others = [config.peek("karpenter").map(|_| "karpenter"), is_on("autoModeConfig.enabled").then_some(AUTO_MODE)];
    add_ons.chain(others.into_iter().flatten()).map(str::to_owned).collect()
}

/// Returns the name of a Helm chart that is given as a name, a path, a URL or an archive such as `cilium-1.16.0.tgz`.
pub(super) fn chart_name(chart: &str) -> &str {
    let name = chart.trim_end_matches('/').rsplit('/').next().unwrap_or(chart);
    let is_version = |at: &usize| name[at + 1..].trim_start_matches('v').starts_with(|it: char| it.is_ascii_digit());
    name.match_indices('-').map(|(at, _)| at).find(is_version).map_or(name, |at| &name[..at])
}
