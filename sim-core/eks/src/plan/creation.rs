//! Cluster creation: the tasks of `eksctl create cluster`, in execution order.
//!
//! ```text
//! cluster stack -> networking add-ons -> wait for the control plane -> OIDC provider, service accounts
//!     -> Fargate profiles, one after another -> node groups, all at once -> wait for nodes -> other add-ons
//! ```
//!
//! Source: eksctl-io/eksctl, pkg/cfn/manager/create_tasks.go, pkg/eks/tasks.go and pkg/ctl/create/cluster.go, August 2026.

use crate::plan::{Cluster, FargateProfile, Network};
use serde::{Deserialize, Serialize};

/// The task graph that creates a cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Creation {
    /// The tasks, in dependency order.
    pub tasks: Vec<CreationTask>,
}

/// One task of `eksctl create cluster`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CreationTask {
    /// The task's action.
    pub work: CreationAction,
    /// The tasks that must succeed first, as indices into [`Creation::tasks`].
    pub after: Vec<usize>,
}

/// The action of a creation task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CreationAction {
    /// Deploys the CloudFormation stack of the cluster.
    ClusterStack {
        /// Whether the stack also creates the VPC.
        makes_vpc: bool,
    },
    /// Deploys a CloudFormation stack that contains only an IAM role.
    RoleStack {
        /// The role's owner, such as `add-on vpc-cni` or `service account kube-system/x`.
        of: String,
    },
    /// Creates an EKS add-on.
    Addon {
        /// The add-on's name.
        name: String,
        /// Whether eksctl waits until the add-on is ACTIVE.
        is_awaited: bool,
    },
    /// Polls the API server until enough requests have succeeded for eksctl to consider the control plane ready.
    ControlPlaneReady,
    /// Creates the IAM OIDC provider of the cluster.
    OidcProvider,
    /// Creates a Fargate profile.
    FargateProfile {
        /// The profile's name.
        name: String,
    },
    /// Waits after the last Fargate profile has been created. Then moves CoreDNS to Fargate if a profile selects the
    /// CoreDNS pods.
    AfterProfiles {
        /// Whether a profile selects CoreDNS.
        moves_coredns: bool,
    },
    /// Deploys the CloudFormation stack of a node group.
    NodeGroupStack {
        /// Index in [`Cluster::node_groups`].
        group: usize,
    },
    /// Waits until a group's minimum number of nodes is Ready.
    NodesReady {
        /// Index in [`Cluster::node_groups`].
        group: usize,
    },
    /// Disables the public API endpoint. eksctl needs that endpoint while it creates a fully private cluster, and
    /// disables it afterwards.
    DisablePublicAccess,
    /// The final task: checks kubectl and reports that the cluster is ready.
    Ends,
}

/// The options in an eksctl config that affect only cluster creation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CreationOptions {
    /// Whether the cluster uses an existing VPC.
    pub vpc_is_given: bool,
    /// Whether the cluster is fully private. If so, eksctl disables the public endpoint at the end of the creation.
    pub ends_private: bool,
    /// Whether the cluster gets an IAM OIDC provider.
    pub with_oidc: bool,
    /// The service accounts that have an IAM role, each as `namespace/name`.
    pub service_accounts: Vec<String>,
    /// The configured add-ons. Each entry holds the add-on's name and whether the add-on needs an IAM role.
    pub addons: Vec<(String, bool)>,
    /// Whether the add-ons that eksctl installs by default are left out.
    pub no_default_addons: bool,
    /// Whether EKS Auto Mode manages the nodes.
    pub auto_mode: bool,
    /// Whether eksctl installs Karpenter.
    pub karpenter: bool,
    /// The simulator parameters that the add-on configuration sets. Each entry holds the parameter's path and its
    /// value.
    pub parameters: Vec<(String, String)>,
}

/// eksctl's default add-ons, and whether each is installed before the node groups.
const DEFAULT_ADDONS: [(&str, bool); 4] =
    [("vpc-cni", true), ("kube-proxy", true), ("coredns", true), (METRICS_SERVER, false)];
const METRICS_SERVER: &str = "metrics-server";
/// The EKS Pod Identity Agent add-on. eksctl does not install it by default. If the config lists it, it is installed
/// before the node groups.
const POD_IDENTITY_AGENT: &str = "eks-pod-identity-agent";

/// A task list under construction.
#[derive(Default)]
struct TaskList(Vec<CreationTask>);

impl TaskList {
    /// Adds a task that starts after the tasks in `after` have succeeded, and returns the new task's index.
    fn add(&mut self, work: CreationAction, after: &[usize]) -> usize {
        self.0.push(CreationTask { work, after: after.to_vec() });
        self.0.len() - 1
    }
}

impl Creation {
    /// Builds the tasks that create `cluster`.
    pub fn of(cluster: &Cluster, options: &CreationOptions) -> Creation {
        let mut tasks = TaskList::default();
        let addons = options.all_addons();
        let (before, after): (Vec<_>, Vec<_>) = addons.iter().partition(|(name, _)| is_installed_before_nodes(name));
        let mut last = vec![tasks.add(CreationAction::ClusterStack { makes_vpc: !options.vpc_is_given }, &[])];
        for (name, _) in &before {
            last = vec![tasks.add(CreationAction::Addon { name: name.clone(), is_awaited: false }, &last)];
        }
        last = vec![tasks.add(CreationAction::ControlPlaneReady, &last)];
        last = options.add_oidc_tasks(&mut tasks, last);
        // Once the OIDC provider exists, the VPC CNI gets its own IAM role.
        if let Some(cni) = before.iter().find(|(name, _)| options.with_oidc && name == "vpc-cni") {
            last = options.add_addon_tasks(&mut tasks, &(cni.0.clone(), true), true, &last);
        }
        last = add_fargate_profile_tasks(&mut tasks, cluster, last);
        last = add_node_group_tasks(&mut tasks, cluster, last);
        // eksctl waits for the remaining add-ons to become active, unless the cluster has no node group or
        // metrics-server is the only remaining add-on.
        let waits =
            eksctl_node_groups(cluster).next().is_some() && after.iter().any(|(name, _)| name != METRICS_SERVER);
        for addon in after {
            last = options.add_addon_tasks(&mut tasks, addon, waits, &last);
        }
        if options.ends_private {
            last = vec![tasks.add(CreationAction::DisablePublicAccess, &last)];
        }
        tasks.add(CreationAction::Ends, &last);
        Creation { tasks: tasks.0 }
    }
}

fn is_installed_before_nodes(name: &str) -> bool {
    name == POD_IDENTITY_AGENT || DEFAULT_ADDONS.contains(&(name, true))
}

/// Adds the tasks for the node groups. eksctl creates all node group stacks in parallel. It then waits for the nodes of
/// one group at a time, starting with the self-managed groups. Returns the tasks that the next task must wait for.
fn add_node_group_tasks(tasks: &mut TaskList, cluster: &Cluster, last: Vec<usize>) -> Vec<usize> {
    let groups = || eksctl_node_groups(cluster);
    let stacks: Vec<usize> = groups().map(|group| tasks.add(CreationAction::NodeGroupStack { group }, &last)).collect();
    let self_managed = groups().filter(|group| !cluster.node_groups[*group].managed);
    let wait_order = self_managed.chain(groups().filter(|group| cluster.node_groups[*group].managed));
    let final_tasks = wait_order
        .fold(stacks, |final_tasks, group| vec![tasks.add(CreationAction::NodesReady { group }, &final_tasks)]);
    if final_tasks.is_empty() { last } else { final_tasks }
}

/// Returns the indices of the node groups that eksctl creates. Karpenter NodePools are not among them.
fn eksctl_node_groups(cluster: &Cluster) -> impl Iterator<Item = usize> {
    (0..cluster.node_groups.len()).filter(|group| cluster.node_groups[*group].pool.is_none())
}

impl CreationOptions {
    /// Returns the configured add-ons and eksctl's default ones.
    fn all_addons(&self) -> Vec<(String, bool)> {
        let mut addons = self.addons.clone();
        for (name, _) in DEFAULT_ADDONS {
            if !self.no_default_addons && !addons.iter().any(|(known, _)| known.eq_ignore_ascii_case(name)) {
                addons.push((name.to_owned(), false));
            }
        }
        addons
    }

    fn add_addon_tasks(
        &self,
        tasks: &mut TaskList,
        addon: &(String, bool),
        is_awaited: bool,
        after: &[usize],
    ) -> Vec<usize> {
        let (name, needs_role) = addon;
        let mut last = after.to_vec();
        if *needs_role && self.with_oidc {
            last = vec![tasks.add(CreationAction::RoleStack { of: format!("add-on {name}") }, &last)];
        }
        vec![tasks.add(CreationAction::Addon { name: name.clone(), is_awaited }, &last)]
    }

    /// Adds the task for the OIDC provider, then parallel tasks for the service accounts' IAM roles. Returns the tasks
    /// that the next task must wait for.
    fn add_oidc_tasks(&self, tasks: &mut TaskList, last: Vec<usize>) -> Vec<usize> {
        if !self.with_oidc {
            return last;
        }
        let provider = vec![tasks.add(CreationAction::OidcProvider, &last)];
        let role = |name: &String| CreationAction::RoleStack { of: format!("service account {name}") };
        let role_tasks: Vec<usize> =
            self.service_accounts.iter().map(|name| tasks.add(role(name), &provider)).collect();
        if role_tasks.is_empty() { provider } else { role_tasks }
    }
}

/// Adds one task per Fargate profile. These tasks run in sequence, because EKS creates one profile at a time. A final
/// task moves CoreDNS to Fargate if a profile selects the CoreDNS pods. Returns the tasks that the next task must wait
/// for.
fn add_fargate_profile_tasks(tasks: &mut TaskList, cluster: &Cluster, mut last: Vec<usize>) -> Vec<usize> {
    for profile in &cluster.fargate_profiles {
        last = vec![tasks.add(CreationAction::FargateProfile { name: profile.name.clone() }, &last)];
    }
    if cluster.fargate_profiles.is_empty() {
        return last;
    }
    let moves_coredns = cluster.fargate_profiles.iter().any(selects_coredns);
    vec![tasks.add(CreationAction::AfterProfiles { moves_coredns }, &last)]
}

/// Returns whether eksctl moves CoreDNS to this Fargate profile. The profile needs a selector for `kube-system` that
/// either has no labels or has the CoreDNS label.
fn selects_coredns(profile: &FargateProfile) -> bool {
    profile.selectors.iter().any(|selector| {
        let component = selector.labels.get("eks.amazonaws.com/component");
        let labels_match = selector.labels.is_empty() || component.is_some_and(|component| component == "coredns");
        selector.namespace == "kube-system" && labels_match
    })
}

impl CreationAction {
    /// Describes the task, using eksctl's resource names.
    pub(crate) fn describe(&self, cluster: &Cluster) -> String {
        let group = |group: &usize| cluster.node_groups.get(*group).map_or("?", |group| group.name.as_str());
        let name = &cluster.name;
        match self {
            CreationAction::ClusterStack { .. } => format!("deploy stack eksctl-{name}-cluster"),
            CreationAction::RoleStack { of } => format!("deploy IAM role stack for {of}"),
            CreationAction::Addon { name, is_awaited: false } => format!("create add-on {name}"),
            CreationAction::Addon { name, is_awaited: true } => {
                format!("create add-on {name} and wait until it is active")
            }
            CreationAction::ControlPlaneReady => "wait for the control plane to become ready".to_owned(),
            CreationAction::OidcProvider => "associate IAM OIDC provider".to_owned(),
            CreationAction::FargateProfile { name } => format!("create Fargate profile {name}"),
            CreationAction::AfterProfiles { moves_coredns: true } => "move CoreDNS to Fargate".to_owned(),
            CreationAction::AfterProfiles { moves_coredns: false } => {
                "wait after creating the Fargate profiles".to_owned()
            }
            CreationAction::NodeGroupStack { group: index } => {
                format!("deploy stack eksctl-{name}-nodegroup-{}", group(index))
            }
            CreationAction::NodesReady { group: index } => {
                format!("wait for the nodes in {} to become Ready", group(index))
            }
            CreationAction::DisablePublicAccess => "disable public endpoint access".to_owned(),
            CreationAction::Ends => "check kubectl and the kubeconfig".to_owned(),
        }
    }
}

impl Network {
    /// Returns the name of a control plane subnet with fewer than `required` usable addresses, if there is one.
    pub(crate) fn too_small_for_control_plane(&self, required: u64) -> Option<&str> {
        let mut subnets = self.control_plane_subnets.iter().map(|subnet| &self.subnets[*subnet]);
        subnets.find(|subnet| u64::from(subnet.usable()) < required).map(|subnet| subnet.name.as_str())
    }
}

/// Returns the control plane creation time in a region, in seconds. Each region in [`REGIONS`] was measured once; other
/// regions get the mean of those measurements.
///
/// Source: measurements in 17 regions, published on easontechtalk.com.
pub(crate) fn regional_creation_s(region: &str) -> f64 {
    let known = REGIONS.iter().find(|(name, _)| *name == region);
    known.map_or_else(mean_creation_s, |(_, seconds)| *seconds)
}

/// Returns the mean control plane creation time over [`REGIONS`], in seconds.
pub fn mean_creation_s() -> f64 {
    REGIONS.iter().map(|(_, seconds)| seconds).sum::<f64>() / REGIONS.len() as f64
}

/// The measured control plane creation times by region, in seconds.
pub const REGIONS: [(&str, f64); 17] = [
    ("eu-west-2", 792.85),
    ("ap-northeast-2", 834.38),
    ("ap-southeast-2", 840.96),
    ("eu-west-3", 854.17),
    ("sa-east-1", 860.00),
    ("ap-northeast-1", 893.76),
    ("ap-southeast-1", 897.10),
    ("us-west-2", 899.90),
    ("us-east-2", 904.62),
    ("eu-west-1", 912.86),
    ("ca-central-1", 913.77),
    ("eu-central-1", 916.08),
    ("eu-north-1", 919.79),
    ("af-south-1", 936.71),
    ("ap-south-1", 965.44),
    ("ap-east-1", 968.06),
    ("us-west-1", 970.99),
];
