//! Reads what a Kubernetes object needs from other objects, and what it provides to them.
//!
//! No field is marked as read, so that the other importers still report the fields that they do not simulate.

use super::components::Component;
use super::pod_security::{ENFORCE_LABEL, Violations};
use super::validation::{Rejection, is_placeholder, rejections};
use crate::known::known_software::strip_image_tag;
use crate::read::workloads::is_template_label;
use crate::tables::object_references::Problem;
use crate::tables::tree::Line;
use crate::text::yaml::{Node, Value};
use std::fmt;

/// The cluster-scoped kinds that can be the source or the target of a reference.
const CLUSTER_SCOPED_KINDS: &str = "ClusterRole ClusterRoleBinding CustomResourceDefinition EC2NodeClass GatewayClass \
    IngressClass MutatingWebhookConfiguration Namespace NodeClass NodePool PriorityClass RuntimeClass StorageClass \
    ValidatingWebhookConfiguration";

/// The objects that a pod spec needs: the kind, the path of the reference, and the field with the name.
const POD_SPEC_REFERENCES: [(&str, &str, &str); 8] = [
    ("ServiceAccount", "", "serviceAccountName"),
    ("PriorityClass", "", "priorityClassName"),
    ("RuntimeClass", "", "runtimeClassName"),
    ("ConfigMap", "volumes.configMap", "name"),
    ("Secret", "volumes.secret", "secretName"),
    ("Secret", "imagePullSecrets", "name"),
    ("PersistentVolumeClaim", "volumes.persistentVolumeClaim", "claimName"),
    ("StorageClass", "volumes.ephemeral.volumeClaimTemplate.spec", "storageClassName"),
];
const CONTAINER_REFERENCES: [(&str, &str, &str); 4] = [
    ("ConfigMap", "envFrom.configMapRef", "name"),
    ("ConfigMap", "env.valueFrom.configMapKeyRef", "name"),
    ("Secret", "envFrom.secretRef", "name"),
    ("Secret", "env.valueFrom.secretKeyRef", "name"),
];
/// The objects that Kubernetes or EKS creates, by kind and name.
const BUILT_IN_OBJECTS: [(&str, &str); 7] = [
    ("Namespace", "default"),
    ("Namespace", "kube-system"),
    ("ServiceAccount", "default"),
    ("ConfigMap", "kube-root-ca.crt"),
    ("PriorityClass", "system-cluster-critical"),
    ("PriorityClass", "system-node-critical"),
    ("StorageClass", "gp2"),
];

/// The identity of an object. The namespace is empty for a cluster-scoped kind.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ObjectName {
    pub kind: String,
    pub namespace: String,
    pub name: String,
}

/// The dependencies of one object, and the objects, software and ports that it provides.
#[derive(Debug, Default)]
pub(super) struct Declaration {
    pub line: Line,
    pub needs: Vec<Need>,
    /// The other objects that exist because of this one, such as the Secret of a Certificate.
    pub provides: Vec<ObjectName>,
    /// The name and the images of a workload that has replicas.
    pub software: Vec<String>,
    /// The labels that a Service, a PodDisruptionBudget or an Istio Gateway selects.
    pub selector: Vec<(String, String)>,
    pub service_ports: Vec<ServicePort>,
    /// The names and numbers of a workload's container ports. `None` if they are unknown.
    pub container_ports: Option<Vec<String>>,
    /// Whether pods will be created from the object's template.
    pub creates_pods: bool,
    /// Whether a readiness or startup probe names an undeclared port. The kubelet discards the result of such a probe,
    /// which is harmless only for a liveness probe. Source: kubernetes/kubernetes, `pkg/kubelet/prober/worker.go`.
    pub lacks_port_for_readiness: bool,
    /// Whether a Service has a selector, even if only of labels that controllers add.
    pub has_selector: bool,
    /// Whether a Service's `externalName` is that of another Service.
    pub is_alias: bool,
    pub is_exposed: bool,
    /// Whether the object's manifest has no namespace.
    pub lacks_namespace: bool,
    pub rejections: Vec<Rejection>,
    pub violations: Violations,
    /// The level of the Pod Security Standards that a Namespace enforces.
    pub enforced_level: Option<String>,
    /// The minor version to which that level is pinned.
    pub enforced_minor: Option<u32>,
}

#[derive(Debug)]
pub(super) enum Need {
    /// Another object, referenced by name. The string is that object's kind.
    Object(&'static str, ObjectName),
    ConfigMapKey {
        config_map: ObjectName,
        key: ObjectName,
    },
    /// The workload that an autoscaler scales.
    Workload(ObjectName),
    /// The Service of a webhook.
    Backend {
        service: ObjectName,
        port: Option<String>,
    },
    Component(Component),
    /// A field, such as `the selector`, that must agree with another field of the same object.
    Internal {
        field: &'static str,
        problem: Option<Problem>,
    },
}

#[derive(Debug)]
pub(super) struct ServicePort {
    pub name: Option<String>,
    pub number: String,
    pub target: String,
}

pub(crate) fn is_cluster_scoped(kind: &str) -> bool {
    CLUSTER_SCOPED_KINDS.split_whitespace().any(|known| known == kind)
}

impl ObjectName {
    pub fn new(kind: &str, namespace: &str, name: &str) -> ObjectName {
        let namespace = if is_cluster_scoped(kind) { "" } else { namespace };
        ObjectName { kind: kind.to_owned(), namespace: namespace.to_owned(), name: name.to_owned() }
    }

    /// Returns `namespace/name`, or only the name for a cluster-scoped kind.
    pub fn short_name(&self) -> String {
        if self.namespace.is_empty() { self.name.clone() } else { format!("{}/{}", self.namespace, self.name) }
    }

    fn of_config_map_key(key: &str, namespace: &str, name: &str) -> ObjectName {
        ObjectName::new(&format!("key {key} of ConfigMap"), namespace, name)
    }
}

impl fmt::Display for ObjectName {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} {}", self.kind, self.short_name())
    }
}

/// Returns the values at a dotted path. A list on the path stands for each of its items.
pub(crate) fn nodes_at<'n>(node: &'n Node, path: &str) -> Vec<&'n Node> {
    let items = |node: &'n Node| match &node.value {
        Value::List(items) => items.as_slice(),
        _ => std::slice::from_ref(node),
    };
    path.split_terminator('.')
        .fold(vec![node], |nodes, key| nodes.into_iter().filter_map(|node| node.peek(key)).flat_map(items).collect())
}

/// Returns the first scalar at a dotted path, unless it is empty.
pub(crate) fn text_at<'n>(node: &'n Node, path: &str) -> Option<&'n str> {
    nodes_at(node, path).first().copied()?.text().filter(|text| !text.is_empty())
}

/// Returns whether clients outside the cluster can reach a Service, so that no manifest shows them.
pub(crate) fn is_exposed(service: &Node) -> bool {
    matches!(text_at(service, "spec.type"), Some("NodePort" | "LoadBalancer"))
        || text_at(service, "spec.externalIPs").is_some()
}

fn string_map<'n>(node: &'n Node, path: &str) -> Vec<(&'n String, &'n str)> {
    let entries = nodes_at(node, path).into_iter().flat_map(Node::peek_entries);
    entries.map(|entry| (&entry.key, entry.node.text().unwrap_or_default())).collect()
}

fn namespace_of(object: &Node) -> &str {
    text_at(object, "metadata.namespace").unwrap_or("default")
}

pub(super) fn eksctl_service_accounts(config: &Node) -> Vec<ObjectName> {
    let name =
        |account| Some(ObjectName::new("ServiceAccount", namespace_of(account), text_at(account, "metadata.name")?));
    nodes_at(config, "iam.serviceAccounts").into_iter().filter_map(name).collect()
}

impl Declaration {
    /// Reads a Kubernetes object. Returns `None` for other input. Also returns `None` for the pods and Jobs that a
    /// controller owns, because they may have been created from an outdated template.
    pub fn read(file: u32, object: &Node) -> Option<(ObjectName, Declaration)> {
        let (kind, name) = (text_at(object, "kind")?, text_at(object, "metadata.name")?);
        let is_owned = || !nodes_at(object, "metadata.ownerReferences").is_empty();
        if ["Node", "NodeClaim", "Event"].contains(&kind) || ["Pod", "ReplicaSet", "Job"].contains(&kind) && is_owned()
        {
            return None;
        }
        // Skip custom resources whose kind is also called Service, such as Knative's.
        if kind == "Service" && text_at(object, "apiVersion").is_some_and(|version| version.contains('/')) {
            return None;
        }
        let declaration = Declaration { line: Line { file, ..Line::from(object.line) }, ..Declaration::default() };
        let mut reader = Reader { object, namespace: namespace_of(object), name, declaration, pod_spec: None };
        reader.read(kind);
        reader.declaration.lacks_namespace = text_at(object, "metadata.namespace").is_none();
        reader.declaration.rejections = rejections(kind, object, reader.pod_spec);
        Some((ObjectName::new(kind, reader.namespace, name), reader.declaration))
    }
}

struct Reader<'n> {
    object: &'n Node,
    namespace: &'n str,
    name: &'n str,
    declaration: Declaration,
    pod_spec: Option<&'n Node>,
}

impl Reader<'_> {
    fn read(&mut self, kind: &str) {
        let object = self.object;
        match kind {
            "Deployment" | "StatefulSet" | "DaemonSet" | "ReplicaSet" | "Rollout" => {
                self.read_pod_spec("spec.template.spec");
                self.need_all(object, &[("StorageClass", "spec.volumeClaimTemplates.spec", "storageClassName")]);
                self.need_all(object, &[("Service", "spec", "serviceName")]);
                self.read_own_selector();
                if text_at(object, "spec.replicas") != Some("0") {
                    let images = nodes_at(object, "spec.template.spec.containers.image").into_iter();
                    let names = images.filter_map(Node::text).map(strip_image_tag).chain([self.name]);
                    self.declaration.software = names.map(str::to_owned).collect();
                }
            }
            "Job" => self.read_pod_spec("spec.template.spec"),
            "CronJob" => self.read_pod_spec("spec.jobTemplate.spec.template.spec"),
            "Pod" => self.read_pod_spec("spec"),
            "Namespace" => {
                let level = string_map(object, "metadata.labels").into_iter().find(|(key, _)| *key == ENFORCE_LABEL);
                self.declaration.enforced_level = level.map(|(_, level)| level.to_owned());
                let version = string_map(object, "metadata.labels")
                    .into_iter()
                    .find(|(key, _)| key.strip_prefix(ENFORCE_LABEL) == Some("-version"));
                self.declaration.enforced_minor = version.and_then(|(_, it)| it.strip_prefix("v1.")?.parse().ok());
            }
            "Service" => self.read_service(),
            "PodDisruptionBudget" => self.read_selector("spec.selector.matchLabels"),
            "HorizontalPodAutoscaler" | "ScaledObject" => self.read_autoscaler(),
            "Ingress" => self.read_ingress(),
            "DestinationRule" => {
                if let Some((namespace, name)) =
                    text_at(object, "spec.host").and_then(|it| service_of(it, self.namespace))
                {
                    self.need_object("Service", namespace, name);
                }
            }
            "Gateway" => {
                self.need_all(object, &[("GatewayClass", "spec", "gatewayClassName")]);
                // Istio's Gateway has no class, and selects its proxies instead.
                self.read_selector("spec.selector");
            }
            "TargetGroupBinding" => self.need_component(Component::LoadBalancerController),
            "MutatingWebhookConfiguration" | "ValidatingWebhookConfiguration" => {
                nodes_at(object, "webhooks").into_iter().for_each(|webhook| self.read_webhook(webhook));
            }
            // A bound claim no longer needs its StorageClass.
            "PersistentVolumeClaim" if text_at(object, "spec.volumeName").is_none() => {
                self.need_all(object, &[("StorageClass", "spec", "storageClassName")]);
            }
            "StorageClass" => match text_at(object, "provisioner") {
                Some("ebs.csi.aws.com" | "kubernetes.io/aws-ebs") => self.need_component(Component::EbsDriver),
                Some("efs.csi.aws.com") => self.need_component(Component::EfsDriver),
                _ => {}
            },
            "NodePool" => self.read_node_pool(),
            "ConfigMap" => {
                let keys = string_map(object, "data").into_iter().chain(string_map(object, "binaryData"));
                self.declaration.provides =
                    keys.map(|(key, _)| ObjectName::of_config_map_key(key, self.namespace, self.name)).collect();
            }
            "ExternalSecret" | "SealedSecret" | "Certificate" => {
                let name = text_at(object, "spec.target.name").or(text_at(object, "spec.secretName"));
                self.declaration.provides.push(ObjectName::new("Secret", self.namespace, name.unwrap_or(self.name)));
            }
            _ => {}
        }
    }

    fn need_object(&mut self, kind: &'static str, namespace: &str, name: &str) {
        if !BUILT_IN_OBJECTS.contains(&(kind, name)) {
            self.declaration.needs.push(Need::Object(kind, ObjectName::new(kind, namespace, name)));
        }
    }

    fn need_all(&mut self, parent: &Node, references: &[(&'static str, &str, &str)]) {
        for &(kind, path, field) in references {
            for name in required_references(parent, path).filter_map(|reference| text_at(reference, field)) {
                self.need_object(kind, self.namespace, name);
            }
        }
    }

    fn need_component(&mut self, component: Component) {
        self.declaration.needs.push(Need::Component(component));
    }

    fn read_webhook(&mut self, webhook: &Node) {
        let text = |field: &str| text_at(webhook, &format!("clientConfig.service.{field}"));
        if let Some(name) = text("name").filter(|_| text_at(webhook, "failurePolicy") != Some("Ignore")) {
            let service = ObjectName::new("Service", text("namespace").unwrap_or(self.namespace), name);
            self.declaration.needs.push(Need::Backend { service, port: text("port").map(str::to_owned) });
        }
    }

    fn read_pod_spec(&mut self, path: &str) {
        let Some(&spec) = nodes_at(self.object, path).first() else { return };
        let has = |path, value| text_at(self.object, path) == Some(value);
        let has_run = ["status.phase", "status.startTime"].into_iter().any(|path| text_at(self.object, path).is_some());
        let has_no_nodes =
            has("status.desiredNumberScheduled", "0") && text_at(self.object, "status.observedGeneration").is_some();
        let is_idle = has("spec.replicas", "0") || has("spec.suspend", "true") || has_no_nodes;
        let is_test = self.annotation("helm.sh/hook").is_some_and(|hooks| hooks.starts_with("test"));
        self.declaration.creates_pods = !is_idle && !is_test && !has_run;
        (self.pod_spec, self.declaration.violations) = (Some(spec), Violations::of(spec));
        self.need_object("Namespace", "", self.namespace);
        for volume in required_references(spec, "volumes.configMap") {
            nodes_at(volume, "items").into_iter().for_each(|item| self.need_config_map_key(volume, item));
        }
        self.need_all(spec, &POD_SPEC_REFERENCES);
        let (mut ports, mut lacks_probe_port) = (Vec::new(), false);
        for container in [nodes_at(spec, "containers"), nodes_at(spec, "initContainers")].concat() {
            self.need_all(container, &CONTAINER_REFERENCES);
            for reference in required_references(container, "env.valueFrom.configMapKeyRef") {
                self.need_config_map_key(reference, reference);
            }
            let declared = [nodes_at(container, "ports.name"), nodes_at(container, "ports.containerPort")].concat();
            let declared: Vec<&str> = declared.into_iter().filter_map(Node::text).collect();
            let lacks_port = |probe| named_probe_port(container, probe).is_some_and(|port| !declared.contains(&port));
            self.declaration.lacks_port_for_readiness |= lacks_port("readinessProbe") || lacks_port("startupProbe");
            lacks_probe_port |= self.declaration.lacks_port_for_readiness || lacks_port("livenessProbe");
            ports.extend(declared.into_iter().map(str::to_owned));
        }
        // Istio replaces a container whose image is `auto`, and gives it ports.
        let is_injected = nodes_at(spec, "containers.image").iter().any(|image| image.text() == Some("auto"));
        self.declaration.container_ports = (!is_injected).then_some(ports);
        let problem = lacks_probe_port.then_some(Problem::NoProbePort);
        self.declaration.needs.push(Need::Internal { field: "a probe", problem });
    }

    fn need_config_map_key(&mut self, config_map: &Node, item: &Node) {
        let Some((name, key)) = text_at(config_map, "name").zip(text_at(item, "key")) else { return };
        let key = ObjectName::of_config_map_key(key, self.namespace, name);
        let config_map = ObjectName::new("ConfigMap", self.namespace, name);
        self.declaration.needs.push(Need::ConfigMapKey { config_map, key });
    }

    fn read_own_selector(&mut self) {
        let labels = string_map(self.object, "spec.template.metadata.labels");
        let selector = string_map(self.object, "spec.selector.matchLabels");
        // Missing template labels are not a mismatch, because an Argo Rollout can take its template from a Deployment.
        let is_mismatch = !labels.is_empty() && selector.iter().any(|label| !labels.contains(label));
        let problem = is_mismatch.then_some(Problem::SelectorMismatch);
        self.declaration.needs.push(Need::Internal { field: "the selector", problem });
    }

    fn read_selector(&mut self, path: &str) {
        let labels = string_map(self.object, path);
        let of_template = labels.iter().filter(|(key, _)| is_template_label(key, labels.iter().map(|(key, _)| *key)));
        self.declaration.selector = of_template.map(|&(key, value)| (key.clone(), value.to_owned())).collect();
    }

    fn read_service(&mut self) {
        let object = self.object;
        if let Some(host) = text_at(object, "spec.externalName") {
            self.declaration.is_alias = host.split('.').nth(2) == Some("svc");
            return;
        }
        self.declaration.is_exposed = is_exposed(object);
        self.declaration.has_selector = !string_map(object, "spec.selector").is_empty();
        self.read_selector("spec.selector");
        let read_port = |port| {
            let number = text_at(port, "port")?;
            let target = text_at(port, "targetPort").unwrap_or(number).to_owned();
            Some(ServicePort { name: text_at(port, "name").map(str::to_owned), number: number.to_owned(), target })
        };
        self.declaration.service_ports = nodes_at(object, "spec.ports").into_iter().filter_map(read_port).collect();
        if text_at(object, "spec.type") == Some("LoadBalancer") {
            let balancer_type = self.annotation("service.beta.kubernetes.io/aws-load-balancer-type");
            if matches!(balancer_type, Some("external" | "nlb-ip"))
                || text_at(object, "spec.loadBalancerClass") == Some("service.k8s.aws/nlb")
            {
                self.need_component(Component::LoadBalancerController);
            }
        }
    }

    fn annotation(&self, key: &str) -> Option<&str> {
        self.object.peek("metadata")?.peek("annotations")?.peek(key)?.text()
    }

    fn read_autoscaler(&mut self) {
        let Some(name) = text_at(self.object, "spec.scaleTargetRef.name") else { return };
        // The importer treats every workload without ordinals as a Deployment.
        let kind = match text_at(self.object, "spec.scaleTargetRef.kind") {
            None | Some("Rollout" | "ReplicaSet") => "Deployment",
            Some(kind) => kind,
        };
        self.declaration.needs.push(Need::Workload(ObjectName::new(kind, self.namespace, name)));
        let paths = ["spec.metrics.resource", "spec.metrics.containerResource", "spec.targetCPUUtilizationPercentage"];
        if paths.into_iter().any(|path| !nodes_at(self.object, path).is_empty()) {
            self.need_component(Component::MetricsServer);
        }
    }

    fn read_ingress(&mut self) {
        let object = self.object;
        self.need_all(object, &[("IngressClass", "spec", "ingressClassName")]);
        let class = text_at(object, "spec.ingressClassName").or(self.annotation("kubernetes.io/ingress.class"));
        let controller = class.and_then(Component::of_ingress_class);
        self.declaration.needs.extend(controller.map(Need::Component));
    }

    fn read_node_pool(&mut self) {
        const CLASS: &str = "spec.template.spec.nodeClassRef";
        if text_at(self.object, &format!("{CLASS}.kind")) == Some("NodeClass") {
            self.need_all(self.object, &[("NodeClass", CLASS, "name")]);
        } else {
            self.need_all(self.object, &[("EC2NodeClass", CLASS, "name")]);
            self.need_component(Component::Karpenter);
        }
    }
}

fn required_references<'n>(parent: &'n Node, path: &str) -> impl Iterator<Item = &'n Node> + use<'n> {
    nodes_at(parent, path).into_iter().filter(|reference| text_at(reference, "optional") != Some("true"))
}

/// Returns the namespace and the name of the Service that an Istio host stands for.
fn service_of<'n>(host: &'n str, own_namespace: &'n str) -> Option<(&'n str, &'n str)> {
    match host.split('.').collect::<Vec<_>>()[..] {
        ["*", ..] => None,
        [name] => Some((own_namespace, name)),
        [name, namespace, "svc", ..] => Some((namespace, name)),
        _ => None,
    }
}

fn named_probe_port<'n>(container: &'n Node, probe: &str) -> Option<&'n str> {
    let probe = container.peek(probe)?;
    let port = text_at(probe, "httpGet.port").or(text_at(probe, "tcpSocket.port"))?;
    (port.parse::<u16>().is_err() && !is_placeholder(port)).then_some(port)
}
