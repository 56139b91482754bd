//! Lists what source does not tell about a cluster. Every unknown value matters, unless a rule here says why not.

use super::super::allow_list::schema_of_type;
use super::super::helm_releases::supported_chart;
use super::super::resources::{Resource, ResourceMode, without_root};
use super::super::routes::is_default_route;
use super::super::user_data::UserData;
use super::Places;
use super::attributes::{UnknownAttribute, without_markers};
use crate::text::source;
use ekssim_terraform::{
    Evaluation, Gap, NO_MODULE_SOURCE, REGION_VARIABLE, Reason, Sources, Unknown, is_configuration_file,
};
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::SettingGroup;
use sim_kernel::{SortedMap, SortedSet};

/// The modules of terraform-aws-modules that create nothing that is simulated.
const HARMLESS_MODULES: [&str; 10] = [
    "acm",
    "cloudwatch",
    "ecr",
    "eks-pod-identity",
    "iam",
    "key-pair",
    "kms",
    "route53",
    "s3-bucket",
    "secrets-manager",
];
/// The attributes that only name or version something, give access, or are about IPv6.
const HARMLESS_ATTRIBUTES: [&str; 21] = [
    "id",
    "role_arn",
    "node_role_arn",
    "remote_access",
    "access_config",
    "bootstrap_cluster_creator_admin_permissions",
    "service_ipv4_cidr",
    "image_id",
    "public_ip",
    "ec2_ssh_key",
    "cluster_name",
    "name_prefix",
    "node_group_name_prefix",
    "fargate_profile_name",
    "release_version",
    "vpc_id",
    "target_group_arns",
    "ipv6_cidr_block",
    "ipv6_cidr_blocks",
    "cidr_ipv6",
    "preserve",
];
/// What a message calls the resources whose type has a word.
const NOUNS: [(&str, &str); 13] = [
    ("eks_cluster", "cluster"),
    ("node_group", "node groups"),
    ("autoscaling", "node groups"),
    ("launch_", "node groups"),
    ("fargate", "Fargate profiles"),
    ("addon", "add-ons"),
    ("nat_gateway", "NAT gateways"),
    ("security_group", "security groups"),
    ("helm", "Helm releases"),
    ("kube", "manifests"),
    ("db_", "databases"),
    ("rds_", "databases"),
    ("elasticache", "databases"),
];
/// The attributes that place the control plane and the nodes in subnets.
const SUBNET_PATHS: [&str; 3] = ["vpc_config.subnet_ids", "subnet_ids", "vpc_zone_identifier"];

/// One cause of unknown values that matter.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct SourceGap {
    /// The name by which the user can accept it.
    pub object: String,
    pub place: String,
    /// The cause, what depends on it, and the remedy.
    pub text: String,
    pub may_hide_cluster: bool,
    /// Whether source is missing or invalid, as opposed to one value.
    pub is_unread: bool,
    /// What it leaves unknown. It is empty if that can be anything.
    pub settings: Vec<SettingGroup>,
    /// The command that closes it.
    pub command: Option<String>,
}

impl SourceGap {
    /// The gap of a tfvars file that is assumed to apply beneath the one that the user names.
    pub fn of_doubtful_file(name: &str) -> SourceGap {
        let text =
            format!("{name} is assumed to apply beneath --var-file. Name it too, or choose the environment with --env");
        SourceGap { object: "terraform/values".to_owned(), text, ..SourceGap::default() }
    }

    /// The gap of a sample, of a module that nothing calls, or of one that Terragrunt may call.
    pub fn of_unknown_caller(directory: &str) -> SourceGap {
        let text = format!(
            "nothing shows that {directory}/ is applied with these values. Add --var-file with the real ones, state them in ekssim-environments.toml, or pass a plan or state"
        );
        SourceGap { object: "terraform/values".to_owned(), text, ..SourceGap::default() }
    }
}

/// Whether the name of a variable is that of a secret.
pub(crate) fn suggests_secret(name: &str) -> bool {
    let endings = ["password", "passphrase", "secret", "token", "secret_key", "access_key", "api_key", "private_key"];
    endings.iter().any(|it| name.to_lowercase().replace('-', "_").ends_with(it))
}

/// Ends a dotted path at the first key that names secrets, because the keys beneath it may be secrets themselves.
pub(crate) fn path_without_secrets(path: &str) -> String {
    let keys = Vec::from_iter(path.split('.'));
    let is_secret = |key: &&str| {
        let key = key.to_lowercase();
        suggests_secret(key.trim_end_matches('s')) || key.ends_with("keys") || key.contains("credential")
    };
    keys[..keys.iter().position(is_secret).map_or(keys.len(), |at| at + 1)].join(".")
}

pub(super) fn may_hide_add_ons(gap: &Gap) -> bool {
    let source = gap.module_source.as_ref().filter(|it| gap.type_names.is_none() && !is_harmless_module(it));
    source.is_some_and(|it| {
        ["eks", "karpenter", "autoscaler", "kubernetes", "k8s", "helm"].iter().any(|word| it.contains(word))
    })
}

/// Routes to other private networks are not simulated.
fn may_be_default_route(route: &Resource) -> bool {
    route.get("vpc_peering_connection_id").is_none()
        && route.text("destination_cidr_block").is_none_or(is_default_route)
}

fn is_harmless_module(source: &str) -> bool {
    let name = source.split_once("terraform-aws-modules/").and_then(|(_, rest)| rest.split(['/', '.', '?']).next());
    name.is_some() && source.contains("//modules/aws-auth")
        || name.is_some_and(|name| HARMLESS_MODULES.contains(&name.trim_start_matches("terraform-aws-")))
}

pub(super) fn may_hide_cluster(gap: &Gap, sources: &Sources) -> bool {
    if let Some(types) = &gap.type_names {
        return types.iter().any(|it| it == "aws_eks_cluster");
    }
    let address = without_root(&gap.address);
    let module = gap.module_source.as_deref().unwrap_or_default();
    // `eks-cluster` and `terraform-aws-eks`, but not `eks-csi` or `eks//modules/karpenter`
    let is_named_so = |name: &str| {
        let mut words = name.split('?').take(1).flat_map(|it| it.split(|it: char| !it.is_alphabetic()));
        words.any(|it| it == "eks")
            && words.all(|it| ["", "eks", "aws", "cluster", "blueprints", "module", "git"].contains(&it))
    };
    let is_damaged_cluster = || {
        let file = gap.cause.position.filter(|_| matches!(gap.cause.reason, Reason::Invalid(_)) && module.is_empty());
        let file = file.map(|it| sources.path(it)).filter(|it| is_configuration_file(it) && sources.may_read(it));
        let text = file.map(|it| source::read(it, super::FILE_MIB_MAX, ""));
        text.is_some_and(|text| {
            text.is_err()
                || text.is_ok_and(|it| {
                    ["resource \"aws_eks_cluster", "/eks", "module \"eks"].iter().any(|word| it.contains(word))
                })
        })
    };
    let is_own_cluster = address == "module.cluster" && !module.contains("terraform-aws-modules/");
    is_own_cluster
        || is_named_so(module)
        || !is_harmless_module(module) && !module.contains("eks/aws//") && is_named_so(address)
        || is_damaged_cluster()
}

/// A load balancer matters only through the ARN of a target group, which source does not have.
fn is_read_type(type_name: &str) -> bool {
    schema_of_type(ResourceMode::Managed, type_name).is_some()
        && !["aws_lb", "aws_alb", "_attachment"].iter().any(|it| type_name.contains(it))
}

fn noun(type_name: &str) -> &'static str {
    NOUNS.iter().find(|(word, _)| type_name.contains(word)).map_or("network", |(_, noun)| noun)
}

fn is_of_karpenter(resource: &Resource) -> bool {
    resource.address.contains("karpenter") || resource.text("chart").is_some_and(|it| it.contains("karpenter"))
}

/// Returns the group of an attribute. An empty `path` stands for the number of such resources. `may_be_pool` says that
/// the resource may define a NodePool, or the subnets that one selects.
fn group_of(type_name: &str, path: &str, may_be_pool: bool) -> SettingGroup {
    let is_subnet = type_name.ends_with("_subnet");
    match (noun(type_name), path.rsplit('.').next().unwrap_or(path)) {
        ("databases", _) => SettingGroup::Databases,
        _ if type_name.contains("_efs_") => SettingGroup::Databases,
        ("Helm releases" | "manifests", _) if may_be_pool => SettingGroup::Topology,
        ("Helm releases" | "manifests" | "add-ons", _) => SettingGroup::Manifests,
        ("security groups", "cidr_blocks" | "cidr_ipv4") => SettingGroup::AllowedAddresses,
        ("network", "tags") if !may_be_pool => SettingGroup::Network,
        ("network", _) if is_subnet || type_name == "aws_vpc" || type_name.contains("cidr") => SettingGroup::Topology,
        ("network" | "NAT gateways" | "security groups", _) => SettingGroup::Network,
        // The tags of an Auto Scaling group say whether it belongs to the cluster.
        _ if SUBNET_PATHS.contains(&path) || path.starts_with("tag") => SettingGroup::Topology,
        ("cluster", "public_access_cidrs") => SettingGroup::ApiAddresses,
        ("cluster", "name" | "arn") => SettingGroup::Names,
        _ if ["vpc_", "network_interfaces", "security_groups"].iter().any(|it| path.starts_with(it)) => {
            SettingGroup::Network
        }
        ("cluster", "version") => SettingGroup::Version,
        ("node groups", name) if !["", "availability_zones"].contains(&name) => SettingGroup::Nodes,
        _ => SettingGroup::Topology,
    }
}

/// `groups` has the security groups of the control plane, the nodes and the VPC endpoints.
fn matters(resource: &Resource, path: &str, groups: &SortedSet<&str>, has_zones: bool) -> bool {
    let is_used = |attribute: &str| resource.text(attribute).is_none_or(|id| groups.contains(&id));
    match (resource.type_name.as_str(), path.rsplit('.').next().unwrap_or(path)) {
        (type_name, _) if !is_read_type(type_name) => false,
        _ if path == "launch_template.id" => true,
        (_, name) if HARMLESS_ATTRIBUTES.contains(&name) || path.starts_with("remote_access.") => false,
        ("aws_eks_cluster", "region") => !has_zones,
        ("aws_eks_cluster", _) => true,
        (_, "version") | ("aws_launch_template", "name") => false,
        ("aws_eks_addon", _) => resource.text("addon_name").is_none_or(|it| ["coredns", "vpc-cni"].contains(&it)),
        ("helm_release", _) => supported_chart(resource).is_some() || resource.get("chart").is_none(),
        ("aws_route", _) => may_be_default_route(resource),
        ("aws_security_group" | "aws_default_security_group", _) => is_used("id"),
        (type_name, _) if type_name.contains("security_group") && type_name.ends_with("_rule") => {
            is_used("security_group_id")
        }
        _ => true,
    }
}

fn security_groups_in_use(resources: &[Resource]) -> SortedSet<&str> {
    let lists = [
        "vpc_config.security_group_ids",
        "vpc_security_group_ids",
        "network_interfaces.security_groups",
        "security_groups",
        "security_group_ids",
    ];
    let mut ids = SortedSet::new();
    for resource in resources {
        ids.extend(lists.iter().flat_map(|path| resource.texts(path)));
        ids.extend(resource.text("vpc_config.cluster_security_group_id"));
        ids.extend(resource.text("security_group_id").filter(|_| resource.type_name.ends_with("_association")));
    }
    ids
}

/// Returns the Auto Scaling groups whose tags are known and are not those of a cluster, and the templates that only they use.
fn groups_outside_cluster(resources: &[Resource]) -> SortedSet<&str> {
    let template_of = |group: &Resource| {
        let specification = "mixed_instances_policy.launch_template.launch_template_specification.launch_template_id";
        let id = group.text("launch_template.id").or(group.text(specification))?;
        resources.iter().find(|it| it.type_name == "aws_launch_template" && it.text("id") == Some(id))
    };
    let (mut outside, mut inside) = (SortedSet::new(), SortedSet::new());
    for group in resources.iter().filter(|it| ["aws_autoscaling_group", "aws_eks_node_group"].contains(&&*it.type_name))
    {
        let template = template_of(group);
        let has_tag = ["tag", "tags"].iter().any(|it| {
            group.contains_unknown_value(it)
                || group.get(it).is_some_and(|tags| tags.to_string().contains("kubernetes.io/"))
        });
        let may_join = template
            .is_none_or(|it| it.text("user_data").is_some_and(|it| UserData::read(it).ami_type_prefix.is_some()));
        let is_inside =
            group.type_name == "aws_eks_node_group" || group.address.contains("node") || has_tag || may_join;
        (if is_inside { &mut inside } else { &mut outside })
            .extend(template.into_iter().chain([group]).map(|it| &*it.address));
    }
    outside.retain(|it| !inside.contains(it));
    outside
}

#[derive(Default)]
struct Effects {
    nouns: SortedSet<&'static str>,
    settings: SortedSet<SettingGroup>,
    may_hide_cluster: bool,
}

/// `unknowns` has the unknown attributes of each resource.
pub(super) fn list(
    evaluation: &Evaluation,
    resources: &[Resource],
    unknowns: &[Vec<UnknownAttribute>],
    places: Places<'_>,
) -> Vec<SourceGap> {
    let mut by_reason: SortedMap<Reason, (Unknown, Effects)> = SortedMap::new();
    let mut add = |cause: &Unknown, noun: Option<&'static str>, settings: SettingGroup, may_hide_cluster: bool| {
        // One command installs all modules of a root module.
        let key = if let Reason::MissingModule(_, root) = &cause.reason {
            Reason::MissingModule(String::new(), root.clone())
        } else {
            cause.reason.clone()
        };
        let (first, effects) = by_reason.entry(key).or_insert_with(|| (cause.clone(), Effects::default()));
        if may_hide_cluster && !effects.may_hide_cluster {
            (*first, effects.may_hide_cluster) = (cause.clone(), true);
        }
        effects.nouns.extend(noun);
        effects.settings.insert(settings);
    };
    let has_pools = resources.iter().any(|it| is_of_karpenter(it) || it.get("compute_config").is_some());
    let has_cluster = resources.iter().any(|it| it.type_name == "aws_eks_cluster");
    for gap in evaluation.gaps.iter().filter(|gap| !gap.module_source.as_deref().is_some_and(is_harmless_module)) {
        let hides_cluster = !has_cluster && !gap.is_joined && may_hide_cluster(gap, places.sources);
        match &gap.type_names {
            None => add(&gap.cause, None, SettingGroup::Topology, hides_cluster),
            Some(types) => {
                let may_be_pool = has_pools || gap.address.contains("karpenter");
                for name in types.iter().filter(|it| is_read_type(it)) {
                    add(&gap.cause, Some(noun(name)), group_of(name, "", may_be_pool), hides_cluster);
                }
            }
        }
    }
    let (groups, has_zones) =
        (security_groups_in_use(resources), resources.iter().any(|it| it.get("availability_zone").is_some()));
    let outsiders = groups_outside_cluster(resources);
    for (resource, unknowns) in resources.iter().zip(unknowns).filter(|it| !outsiders.contains(&&*it.0.address)) {
        for unknown in unknowns.iter().filter(|it| matters(resource, &it.path, &groups, has_zones)) {
            let is_placement = SUBNET_PATHS.contains(&unknown.path.as_str());
            let may_be_pool = is_of_karpenter(resource) || has_pools && resource.type_name != "helm_release";
            let settings = group_of(&resource.type_name, &unknown.path, unknown.is_of_pool.unwrap_or(may_be_pool));
            add(
                &unknown.cause,
                Some(if is_placement { "subnets" } else { noun(&resource.type_name) }),
                settings,
                false,
            );
        }
    }
    if let Some(cause) = evaluation.unknown_region.as_ref().filter(|_| has_zones) {
        add(cause, Some("zones"), SettingGroup::Topology, false);
    }
    let mut gaps = Vec::from_iter(by_reason.values().map(|(cause, effects)| describe(cause, effects, places)));
    gaps.extend(outside_references(resources, evaluation));
    gaps
}

fn describe(cause: &Unknown, effects: &Effects, places: Places<'_>) -> SourceGap {
    let request = places.request;
    let root = if let Reason::MissingModule(_, root) = &cause.reason { root } else { &request.root.directory };
    let command = format!("terraform -chdir={} get", (request.word)(root));
    let submodules = format!("git -C {} submodule update --init", (request.word)(root));
    let has_submodules = root.ancestors().any(|it| places.sources.may_read(&it.join(".gitmodules")));
    let lacks_submodule = has_submodules && cause.reason == Reason::Invalid(NO_MODULE_SOURCE.to_owned());
    let (object, remedy) = match &cause.reason {
        _ if lacks_submodule => ("submodules".to_owned(), format!("Run {submodules}")),
        Reason::Invalid(_) => ("source".to_owned(), "Correct it, or pass a plan or state".to_owned()),
        Reason::MissingModule(..) => ("modules".to_owned(), format!("Run {command}, which needs no account")),
        Reason::Variable(name) if name == REGION_VARIABLE => (name.clone(), format!("Add --var {name}=REGION")),
        Reason::Variable(name) if suggests_secret(name) => (name.clone(), "Set it with --var-file".to_owned()),
        Reason::Variable(name) => {
            let examples = ["example", "sample"].map(|it| root.join(format!("terraform.tfvars.{it}")));
            let example =
                examples.iter().find(|it| it.is_file() && request.root.assignments.is_empty() && !name.contains('.'));
            let file = example.map_or_else(String::new, |it| format!(" {}", (request.word)(it)));
            (name.clone(), format!("Add --var {name}=VALUE, or --var-file{file}"))
        }
        Reason::Sensitive(name)
        | Reason::DataSource(name)
        | Reason::Computed(name)
        | Reason::Function(name)
        | Reason::Unmatched(name) => (name.clone(), "Pass a plan, a state or a snapshot".to_owned()),
    };
    let effect = match effects.nouns.is_empty() {
        _ if effects.may_hide_cluster => ", so the cluster is not known".to_owned(),
        true => ", so resources may be missing".to_owned(),
        false => format!(", so settings of the {} are not known", short_list(effects.nouns.iter(), 3, ListStyle::And)),
    };
    SourceGap {
        object: format!("terraform/{}", without_markers(&object)),
        place: cause.position.map(|it| places.of(it)).unwrap_or_default(),
        text: without_markers(&format!("{}{effect}. {remedy}", cause.reason)),
        may_hide_cluster: effects.may_hide_cluster,
        settings: effects.settings.iter().copied().collect(),
        is_unread: matches!(cause.reason, Reason::Invalid(_) | Reason::MissingModule(..)),
        command: matches!(cause.reason, Reason::MissingModule(..))
            .then_some(command)
            .or(lacks_submodule.then_some(submodules)),
    }
}

/// Returns the gaps of a cluster that needs a subnet, zone, gateway or launch template that the source only names.
fn outside_references(resources: &[Resource], evaluation: &Evaluation) -> Vec<SourceGap> {
    let mut gaps = SortedMap::new();
    let known = SortedSet::from_iter(resources.iter().flat_map(|it| [it.text("id"), it.text("name")]).flatten());
    // A root module of add-ons leaves the network to that of the cluster.
    let is_foreign = |id: &str| evaluation.joined.is_empty() && evaluation.foreign_ids.contains(id);
    let lacks = |id: &str| !known.contains(&id) && !id.ends_with(".default_route_table_id") && !is_foreign(id);
    for resource in resources {
        let is_outside = |path: &&str| resource.texts(path).into_iter().chain(resource.text(path)).any(lacks);
        let has_foreign_gateway =
            || resource.items("route").iter().filter_map(|it| it["nat_gateway_id"].as_str()).any(lacks);
        let path = match resource.type_name.as_str() {
            "aws_subnet" if resource.get("availability_zone").is_none() => Some("availability_zone"),
            "aws_route" | "aws_route_table_association" if may_be_default_route(resource) => {
                ["nat_gateway_id", "route_table_id"].into_iter().find(is_outside)
            }
            "aws_route_table" if has_foreign_gateway() => Some("route.nat_gateway_id"),
            "aws_eks_cluster" | "aws_eks_node_group" | "aws_eks_fargate_profile" | "aws_autoscaling_group" => {
                SUBNET_PATHS.into_iter().chain(["launch_template.id", "launch_template.name"]).find(is_outside)
            }
            _ => None,
        };
        if let Some((path, lines)) = path.filter(|it| !resource.is_unknown(it)).zip(resource.source.as_ref()) {
            let problem = if path == "availability_zone" {
                "is left to AWS"
            } else {
                "refers to something outside this root module"
            };
            gaps.entry(path).or_insert_with(|| SourceGap {
                object: format!("terraform/{path}"),
                place: lines.place_of(&[path]).to_owned(),
                text: format!("{path} of {} {problem}. Pass the states, or a snapshot", resource.type_name),
                settings: vec![group_of(&resource.type_name, path, false)],
                ..SourceGap::default()
            });
        }
    }
    gaps.into_values().collect()
}
