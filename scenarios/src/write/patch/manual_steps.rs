//! Converts a `--set` argument to instructions that the user can follow by hand, with a CLI command where one exists.
//!
//! Uppercase words in a command, such as `SUBNET`, are placeholders for AWS identifiers that the user has to fill in.

use super::ManualStep;
use super::editor::SetArgument;
use super::eksctl::{api_tier_name, node_group_scenario_key};
use sim_eks::Model;
use sim_eks::plan::WorkloadKind;
use sim_eks::spec::Spec;

/// The instructions for the user, and a command line that carries out the instructions. The command line is empty if
/// there is no such command.
type Instructions = (String, Vec<String>);

/// Returns the manual step for one `--set` argument. `change` is the name of the change that contains the argument.
/// `model` is the model with all changes applied.
pub(super) fn manual_step(change: &str, setting: &SetArgument<'_>, model: &Model) -> ManualStep {
    let (path, value) = (setting.path(), setting.value);
    let known = match path[..] {
        ["cluster", "node_groups", group, "tags", tag] => Some(tag_step(group, tag, value, model)),
        ["cluster", "node_groups", group, ref key @ ..] => {
            node_group_scenario_key(key).and_then(|key| node_group_step(group, key, setting, model))
        }
        ["node_group", "rebalance"] => Some(az_rebalance_step("each node group", value, model)),
        ["changes", _, key @ ("access" | "public_access_cidrs")] => cluster_step(key, setting, model),
        ["load_balancers", name, key] => load_balancer_step(name, key, setting, model),
        ["cluster" | "network" | "control_plane" | "vpc_cni" | "zonal_shift", key, ..] => {
            cluster_step(key, setting, model)
        }
        ["deployments", name, "topology_spread", index, ..] => {
            let has_name = |at: &usize| model.workload_full_name(*at) == name || model.workload_name(*at) == name;
            (0..model.deployments.len()).find(has_name).and_then(|workload| spread_step(workload, index, model))
        }
        [table @ ("autoscaler" | "second_autoscaler"), "topology_spread", index, ..] => {
            let second = &model.objects.node_autoscaling.second;
            let autoscaler = if table == "autoscaler" { &model.autoscaler } else { second };
            autoscaler.as_ref().and_then(|autoscaler| spread_step(autoscaler.deployment?, index, model))
        }
        ["deployments", "kube-system/coredns", key, ..] => coredns_step(key, value, model),
        ["deployments" | "daemon_sets" | "jobs", workload, key] => {
            application_instruction(workload, key, value).map(text_only_instructions)
        }
        ["traffic", name, key] => app_client_instruction(key, value)
            .map(|description| text_only_instructions(format!("In the clients of {name}, {description}."))),
        ["calls", name, key] => app_client_instruction(key, value)
            .map(|description| text_only_instructions(format!("For the call {name}, {description}."))),
        ["routes", name, key] => app_client_instruction(key, value)
            .map(|description| text_only_instructions(format!("In the proxy's route {name}, {description}."))),
        ["dependencies", name, key] => dependency_step(name, key, value, model),
        ["clients", name, "place"] => Some(text_only_instructions(format!(
            "Give the API client \"{name}\" a bastion host, a Client VPN endpoint or a CI runner in {value}, and check that kubectl works from there."
        ))),
        ["clients", name, key] => api_client_instruction(key, value)
            .map(|description| text_only_instructions(format!("Make the API client {name} {description}."))),
        _ => add_on_instruction(&path, value).map(text_only_instructions),
    };
    let (text, command) = known.unwrap_or_else(|| text_only_instructions(generic_instruction(&path, value)));
    ManualStep { change: change.to_owned(), text, command, sets: vec![setting.text.to_owned()] }
}

/// Returns the step that must precede the manual step for `setting`, if there is one. It changes nothing in the model.
///
/// Source: <https://docs.aws.amazon.com/r53recovery/latest/dg/getting-started-cli-zonal-autoshift.html>.
pub(super) fn prerequisite(change: &str, setting: &SetArgument<'_>, model: &Model) -> Option<ManualStep> {
    if setting.path() != ["zonal_shift", "autoshift"] || setting.value != "true" {
        return None;
    }
    let text = "Once the cluster (CLUSTER_ARN) has zonal shift, configure the practice runs that autoshift requires, with a \
                CloudWatch alarm (ALARM_ARN) on your application's health. ARC then shifts traffic away from a zone every week.";
    let alarm = ["--outcome-alarms", "type=CLOUDWATCH,alarmIdentifier=ALARM_ARN"];
    let command = arc_command("create-practice-run-configuration", alarm, model);
    Some(ManualStep { change: change.to_owned(), text: text.to_owned(), command, sets: Vec::new() })
}

fn arc_command(command: &str, option: [&str; 2], model: &Model) -> Vec<String> {
    let start = ["aws", "arc-zonal-shift", command, "--region", &model.cluster.region];
    to_command_line(&[&start[..], &["--resource-identifier", "CLUSTER_ARN"], &option].concat())
}

fn text_only_instructions(text: String) -> Instructions {
    (text, Vec::new())
}

fn generic_instruction(path: &[&str], value: &str) -> String {
    let description = match path {
        ["autoscaler" | "second_autoscaler", key @ ..] if !key.is_empty() => {
            format!("{} of the node autoscaler's Deployment", key.join("."))
        }
        [_, name, key @ ..] if !key.is_empty() => format!("{} of {name}", key.join(".")),
        _ => path.join("."),
    };
    if value == "null" { format!("Remove {description}.") } else { format!("Set {description} to {value}.") }
}

fn to_command_line(parts: &[&str]) -> Vec<String> {
    parts.iter().map(|word| (*word).to_owned()).collect()
}

/// Builds the command line `aws eks COMMAND` for the model's cluster. `name_flag` is the flag that takes the cluster's
/// name: `--name` or `--cluster-name`.
fn aws_eks_command(command: &str, name_flag: &str, rest: &[&str], model: &Model) -> Vec<String> {
    let cluster = &model.cluster;
    to_command_line(&[&["aws", "eks", command, "--region", &cluster.region, name_flag, &cluster.name], rest].concat())
}

fn node_group_step(name: &str, key: &str, setting: &SetArgument<'_>, model: &Model) -> Option<Instructions> {
    let group = model.cluster.node_groups.iter().find(|group| group.name == name)?;
    let update = |flag: &str, value: &str| match group.managed {
        true => aws_eks_command(
            "update-nodegroup-config",
            "--cluster-name",
            &["--nodegroup-name", name, flag, value],
            model,
        ),
        false => Vec::new(),
    };
    let replace = |description: &str| {
        text_only_instructions(format!("Replace the node group {name} with a new one that has {description}."))
    };
    let (min, desired, max) = (group.min, group.desired, group.max);
    Some(match key {
        "version" => (
            format!("Update the node group {name} to Kubernetes {}.", setting.value.trim_matches('"')),
            aws_eks_command("update-nodegroup-version", "--cluster-name", &["--nodegroup-name", name], model),
        ),
        "ami_family" | "amiFamily" => replace(&format!("the AMI family {}", setting.value)),
        "min" | "desired" | "max" => {
            let text = format!(
                "Scale the node group {name} to {desired} nodes, with a minimum of {min} and a maximum of {max}."
            );
            if group.managed {
                return Some((
                    text,
                    update("--scaling-config", &format!("minSize={min},maxSize={max},desiredSize={desired}")),
                ));
            }
            let (cluster, [min, desired, max]) = (&model.cluster, [min, desired, max].map(|size| size.to_string()));
            let base_command = [
                "eksctl",
                "scale",
                "nodegroup",
                "--region",
                &cluster.region,
                "--cluster",
                &cluster.name,
                "--name",
                name,
            ];
            (
                text,
                to_command_line(
                    &[&base_command[..], &["--nodes", &desired, "--nodes-min", &min, "--nodes-max", &max]].concat(),
                ),
            )
        }
        "max_unavailable" => (
            format!("Allow updates of the node group {name} to replace {} nodes at a time.", setting.value),
            update("--update-config", &format!("maxUnavailable={}", setting.value)),
        ),
        "instance_type" | "instance_types" => {
            let types: Vec<&str> = group.offerings.iter().map(|offering| offering.instance_type.as_str()).collect();
            replace(&format!("the instance types {}", types.join(", ")))
        }
        "zones" if setting.is_null() => replace("subnets in all zones"),
        "zones" => replace(&format!("subnets in the zones {}", setting.list_items().join(", "))),
        "spot" => replace(if setting.value == "true" { "Spot instances" } else { "On-Demand instances" }),
        "rebalance" => az_rebalance_step(&format!("the node group {name}"), setting.value, model),
        "auto_repair" => (
            format!("Enable node auto repair for the node group {name}."),
            update("--node-repair-config", &format!("enabled={}", setting.value)),
        ),
        "maxPodsPerNode" | "allocatable" => replace(&format!("a maxPods of {}", group.preferred().max_pods)),
        "volume_gib" => replace(&format!("volumes of {} GiB", setting.value)),
        "cpu_credits" => text_only_instructions(format!(
            "Set the CPU credits to {} in the launch template of the node group {name}.",
            setting.value
        )),
        _ => return None,
    })
}

fn tag_step(group: &str, key: &str, value: &str, model: &Model) -> Instructions {
    let tag =
        format!("ResourceId=GROUP,ResourceType=auto-scaling-group,Key={key},Value={value},PropagateAtLaunch=false");
    (
        format!(
            "Add the tag {key} with the value {value} to the Auto Scaling group (GROUP) of the node group {group}."
        ),
        to_command_line(&[
            "aws",
            "autoscaling",
            "create-or-update-tags",
            "--region",
            &model.cluster.region,
            "--tags",
            &tag,
        ]),
    )
}

fn az_rebalance_step(groups: &str, value: &str, model: &Model) -> Instructions {
    let verb = if value == "false" { "suspend" } else { "resume" };
    let command = ["aws", "autoscaling", &format!("{verb}-processes"), "--region", &model.cluster.region];
    let rest = ["--scaling-processes", "AZRebalance", "--auto-scaling-group-name", "GROUP"];
    (
        format!("In the Auto Scaling group (GROUP) of {groups}, {verb} AZRebalance."),
        to_command_line(&[&command[..], &rest].concat()),
    )
}

fn cluster_step(key: &str, setting: &SetArgument<'_>, model: &Model) -> Option<Instructions> {
    let (value, listed) = (setting.value, setting.list_items().join(", "));
    let update = |flag: &str, value: &str| aws_eks_command("update-cluster-config", "--name", &[flag, value], model);
    let region = model.cluster.region.as_str();
    let cni = |variable: &str| {
        let assignment = format!("{variable}={value}");
        let command =
            to_command_line(&["kubectl", "set", "env", "daemonset", "aws-node", "-n", "kube-system", &assignment]);
        (
            format!("Set {assignment} in the VPC CNI. If it is an EKS add-on, use the add-on's configuration values."),
            command,
        )
    };
    Some(match key {
        "zonal_shift" => (
            "Enable zonal shift for the cluster.".to_owned(),
            update("--zonal-shift-config", &format!("enabled={value}")),
        ),
        "autoshift" => {
            let (state, status) = if value == "false" { ("off", "DISABLED") } else { ("on", "ENABLED") };
            (
                format!("Turn {state} zonal autoshift for the cluster (CLUSTER_ARN) in ARC."),
                arc_command("update-zonal-autoshift-configuration", ["--zonal-autoshift-status", status], model),
            )
        }
        "tier" => (
            format!("Move the control plane to the tier {value}."),
            update("--control-plane-scaling-config", &format!("tier={}", api_tier_name(value))),
        ),
        "access" => {
            let (public, private) = (value.contains("public"), value.contains("private"));
            let config = format!("endpointPublicAccess={public},endpointPrivateAccess={private}");
            (format!("Set the API endpoint access to {value}."), update("--resources-vpc-config", &config))
        }
        "public_access_cidrs" => {
            let text = format!("Allow {listed} on the public API endpoint.");
            let are_ranges = setting.list_items().iter().all(|range| range.contains('/'));
            let config = format!("publicAccessCidrs={}", setting.list_items().join(","));
            (text, if are_ranges { update("--resources-vpc-config", &config) } else { Vec::new() })
        }
        "nat" => (
            "Create a NAT gateway with an Elastic IP address in a public subnet (SUBNET) of each zone, and route the \
             zone's private subnets to it."
                .to_owned(),
            to_command_line(&[
                "aws",
                "ec2",
                "create-nat-gateway",
                "--region",
                region,
                "--subnet-id",
                "SUBNET",
                "--allocation-id",
                "ADDRESS",
            ]),
        ),
        "vpc_endpoints" => {
            let service = format!("com.amazonaws.{region}.SERVICE");
            let command = [
                "aws",
                "ec2",
                "create-vpc-endpoint",
                "--region",
                region,
                "--vpc-id",
                "VPC",
                "--service-name",
                &service,
            ];
            let rest = ["--vpc-endpoint-type", "Interface", "--private-dns-enabled", "--subnet-ids", "SUBNETS"];
            (
                format!(
                    "Create a VPC endpoint for each of these services (SERVICE): {listed}. For s3, use a gateway endpoint."
                ),
                to_command_line(&[&command[..], &rest].concat()),
            )
        }
        "zones" => text_only_instructions(format!(
            "Add subnets in the zones {listed} to the cluster and its node groups. If the cluster does not use one \
             of these zones yet, you need a new cluster."
        )),
        "cidr" => text_only_instructions(format!(
            "Extend the VPC to {value}. A running cluster needs a secondary CIDR block and new subnets."
        )),
        "extra_cidrs" => {
            text_only_instructions(format!("Allow port 443 from {listed} in the control plane's security group."))
        }
        "security_groups" => text_only_instructions(format!(
            "Set these rules in the security group {}: {listed}.",
            setting.path().get(2)?
        )),
        "warm_ip_target" => cni("WARM_IP_TARGET"),
        "minimum_ip_target" => cni("MINIMUM_IP_TARGET"),
        "prefix_delegation" => cni("ENABLE_PREFIX_DELEGATION"),
        _ => return None,
    })
}

/// Returns the step for any field of a workload's topology spread constraint. The step describes the whole constraint,
/// so the steps for its fields merge into one.
fn spread_step(workload: usize, index: &str, model: &Model) -> Option<Instructions> {
    let (path, spec) = (format!("topology_spread.{index}"), Spec::of(model).workload(workload));
    let spread = spec.topology_spread().find(|spread| spread.setting_path() == path)?;
    let object = match model.workload_full_name(workload) {
        name if name == "kube-system/coredns" => "the CoreDNS add-on, in its configuration values,".to_owned(),
        name => name,
    };
    let stored = model.objects.workloads.get(&model.workload_full_name(workload));
    let constraint = stored.and_then(|it| it.template.scheduling.topology_spread.get(index.parse::<usize>().ok()?));
    let keys = match model.deployments[workload].control.kind {
        _ if constraint.is_none_or(|it| !it.same_revision) => "",
        WorkloadKind::StatefulSet => " Set its matchLabelKeys to [controller-revision-hash].",
        _ if model.deployments[workload].namespace == "kube-system" => {
            " Set its matchLabelKeys to [pod-template-hash]."
        }
        _ => " Set its matchLabelKeys to [pod-template-hash], or to [rollouts-pod-template-hash] in an Argo Rollout.",
    };
    Some(text_only_instructions(format!(
        "Give {object} a topology spread constraint for its own pods with topologyKey {}, maxSkew {}, \
         whenUnsatisfiable {} and nodeTaintsPolicy {}.{keys}",
        spread.topology_key(),
        spread.max_skew(),
        if spread.is_required() { "DoNotSchedule" } else { "ScheduleAnyway" },
        if spread.honors_taints() { "Honor" } else { "Ignore" },
    )))
}

/// Returns the step for a setting of the CoreDNS EKS add-on.
fn coredns_step(key: &str, value: &str, model: &Model) -> Option<Instructions> {
    let field = match key {
        "replicas" => {
            let values = format!("{{\"replicaCount\":{value}}}");
            let command = aws_eks_command(
                "update-addon",
                "--cluster-name",
                &["--addon-name", "coredns", "--configuration-values", &values],
                model,
            );
            return Some((
                format!(
                    "Run {value} CoreDNS replicas. The command replaces all configuration values of the add-on, so \
                     include your existing ones."
                ),
                command,
            ));
        }
        "toleration_seconds" => {
            let unit = if value.parse::<u64>().is_ok() { "s" } else { "" };
            format!("tolerations of {value}{unit} for not-ready and unreachable nodes")
        }
        "spread_zones" => format!("a topology spread constraint over topology.kubernetes.io/zone with maxSkew {value}"),
        _ => return None,
    };
    Some(text_only_instructions(format!("Add {field} to the configuration values of the CoreDNS add-on.")))
}

/// Returns the instructions for a workload setting that has no manifest field. The user has to change the application's
/// code, configuration or image.
fn application_instruction(workload: &str, key: &str, value: &str) -> Option<String> {
    Some(match key {
        "failsafe" => format!("Set failsafe_mode to {value} in the dynamic configuration of Patroni in {workload}."),
        "max_unavailable" => format!("Give the rolling update of {workload} a maxUnavailable of {value}."),
        "keep_alive" => format!("Make the server in {workload} keep idle connections for {value}."),
        "on_sigterm" if value == "drain" => {
            format!("Make the server in {workload} finish its in-flight requests after SIGTERM.")
        }
        "on_sigterm" if value == "ignore" => {
            format!("Make the server in {workload} keep accepting requests after SIGTERM.")
        }
        "workers" => format!("Allow the server in {workload} to handle {value} concurrent requests per pod."),
        "max_connection_age" => format!("Make the server in {workload} close connections after {value}."),
        "drops_abandoned" => format!("Make the server in {workload} drop requests whose clients have timed out."),
        "do_not_disrupt" => format!("Annotate the pods of {workload} with karpenter.sh/do-not-disrupt: \"{value}\"."),
        "safe_to_evict" => {
            format!("Annotate the pods of {workload} with cluster-autoscaler.kubernetes.io/safe-to-evict: \"{value}\".")
        }
        "ignores_disruptions" => format!(
            "Give {workload} restartPolicy Never, and a podFailurePolicy whose first rule ignores the condition DisruptionTarget."
        ),
        "no_readiness_probe" => format!("Give {workload} a readinessProbe that passes only once it can answer."),
        "image_size" => format!("Shrink the image of {workload} to {value}."),
        "registry" => {
            format!("Copy the images of {workload} to ECR, or use its pull-through cache, and change the image names.")
        }
        _ => return None,
    })
}

fn app_client_instruction(key: &str, value: &str) -> Option<String> {
    Some(match key {
        "retries" => format!("set the number of retries to {value}"),
        "timeout" => format!("set the timeout of each attempt to {value}"),
        "retry_budget" => format!("limit retries to {value} of the requests"),
        "balancing" => format!("use {value} load balancing in the client, with a headless Service"),
        _ => return None,
    })
}

fn dependency_step(name: &str, key: &str, value: &str, model: &Model) -> Option<Instructions> {
    Some(text_only_instructions(match (key, value) {
        ("type", "rds-multi-az") => {
            let command = ["aws", "rds", "modify-db-instance", "--region", &model.cluster.region, "--multi-az"];
            let command = to_command_line(&[&command[..], &["--db-instance-identifier", name]].concat());
            return Some((format!("Make the database {name} Multi-AZ."), command));
        }
        // The cluster brings its own standbys.
        ("type", "rds-multi-az-cluster") | ("standbys" | "standby_zones", "null") => {
            format!("Migrate the database {name} to a Multi-AZ DB cluster.")
        }
        ("standbys" | "standby_zones" | "zones", _) => format!("Add a standby for {name} in another zone (Multi-AZ)."),
        ("client_dead_after", _) => format!(
            "Make the clients of {name} close an unresponsive connection after {value}, using a socket timeout or \
             TCP keep-alive."
        ),
        ("client_dns_cache", _) => format!("Make the clients of {name} cache its address for at most {value}."),
        _ => return None,
    }))
}

/// Returns the instructions for a load balancer setting that cannot be patched. Either the load balancer is managed
/// outside the cluster, or no annotation exists for the setting.
fn load_balancer_step(name: &str, key: &str, setting: &SetArgument<'_>, model: &Model) -> Option<Instructions> {
    let (flag, description, value) = match key {
        "check_interval" => ("--health-check-interval-seconds", "health check interval", setting.parse_seconds()),
        "check_timeout" => ("--health-check-timeout-seconds", "health check timeout", setting.parse_seconds()),
        "unhealthy_threshold" => ("--unhealthy-threshold-count", "unhealthy threshold", setting.parse_integer()),
        "type" if setting.value == "nlb" => {
            return Some(text_only_instructions(format!(
                "Replace the load balancer {name} with a Network Load Balancer."
            )));
        }
        "target_type" if setting.value == "ip" => {
            return Some(text_only_instructions(format!("Give the load balancer {name} the target type ip.")));
        }
        "capacity" => {
            return Some(text_only_instructions(format!(
                "Reserve capacity units of the load balancer {name} for {}.",
                setting.value
            )));
        }
        _ => return None,
    };
    let value = value.ok()?.to_string();
    let command = [
        "aws",
        "elbv2",
        "modify-target-group",
        "--region",
        &model.cluster.region,
        "--target-group-arn",
        "ARN",
        flag,
        &value,
    ];
    Some((
        format!("In the target group of {name}, set the {description} to {}.", setting.value),
        to_command_line(&command),
    ))
}

fn api_client_instruction(key: &str, value: &str) -> Option<String> {
    Some(match key {
        "own_node" => "list only the pods of its own node".to_owned(),
        "address" if value == "null" => "stop using its public address".to_owned(),
        "back_off" => "back off after failures".to_owned(),
        "qps" => format!("send at most {value} requests per second"),
        "burst" => format!("send bursts of at most {value} requests"),
        "does" => format!("use {value} requests"),
        _ => return None,
    })
}

fn add_on_instruction(path: &[&str], value: &str) -> Option<String> {
    Some(match path {
        ["autoscaler"] | ["autoscaler", "kind"] if value.contains("karpenter") => {
            "Install Karpenter with a NodePool, instead of any other node autoscaler.".to_owned()
        }
        ["karpenter", "zonal_shift"] => format!("Run Karpenter 1.12 or later with ENABLE_ZONAL_SHIFT={value}."),
        ["autoscaler", "kind"] if value == "cluster-autoscaler" => "Install the Cluster Autoscaler.".to_owned(),
        ["autoscaler" | "second_autoscaler", key @ ("max_nodes_total" | "cores_total" | "memory_total")]
            if value == "null" =>
        {
            format!("Run the Cluster Autoscaler without --{}.", key.replace('_', "-"))
        }
        ["autoscaler" | "second_autoscaler", key @ ("cores_total" | "memory_total")] => {
            format!("Run the Cluster Autoscaler with --{}={value}.", key.replace('_', "-"))
        }
        ["autoscaler" | "second_autoscaler", "nodes"] => {
            format!(
                "Give the node groups these sizes in the Cluster Autoscaler's --nodes flags: {value}. Keep each flag's \
                 Auto Scaling group name, and keep the other flags."
            )
        }
        ["autoscaler" | "second_autoscaler", "dns_policy"] => {
            format!("Give the node autoscaler's pods the dnsPolicy {value}.")
        }
        ["node_pools", pool, "max_pods"] if value == "null" => {
            format!("Delete kubelet.maxPods from the EC2NodeClass of the NodePool {pool}.")
        }
        ["autoscaler", "interruption_queue"] => {
            "Configure an SQS interruption queue for Karpenter (settings.interruptionQueue).".to_owned()
        }
        ["changes", _, "max_unavailable"] => format!("Allow the planned update to replace {value} nodes at a time."),
        ["coredns", "memory_limit_mib"] => {
            format!("Raise the memory limit of CoreDNS to {value}Mi, in the add-on's configuration values.")
        }
        ["coredns", "node_cache_hits"] => "Install NodeLocal DNSCache.".to_owned(),
        ["karpenter", "node_repair"] => "Enable Karpenter's feature gate NodeRepair.".to_owned(),
        ["capacity_buffers"] => format!("Create these CapacityBuffers for Karpenter: {value}."),
        ["app_client", "dead_after"] => {
            format!("Make gRPC clients send keep-alive pings and close a connection that does not respond for {value}.")
        }
        ["node_lifecycle", "toleration"] => {
            format!("Limit all pods' tolerations for not-ready and unreachable nodes to {value}.")
        }
        _ => return None,
    })
}
