//! Detects the pods that run the AWS Load Balancer Controller, ingress-nginx or istiod, and reads their settings.

use super::settings::Settings;
use crate::known::known_software::strip_image_tag;
use crate::read::workloads::field_cursor::FieldCursor;

/// A controller or proxy that affects how requests enter the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TrafficControllerKind {
    LoadBalancerController,
    IngressNginx,
    Istiod,
}

/// The traffic controller that a pod runs, if any, with its version and settings. A traffic controller is the AWS Load
/// Balancer Controller, ingress-nginx or istiod.
#[derive(Clone, Debug, Default)]
pub(in crate::read::workloads) struct TrafficControllerInfo {
    pub(super) kind: Option<TrafficControllerKind>,
    /// The major and minor version from the image tag.
    pub(super) version: Option<(u32, u32)>,
    /// The command-line flags, without their leading dashes. For istiod, this holds the environment variables instead.
    pub(super) settings: Settings,
    /// The pod's annotations that configure Istio's proxy.
    pub(super) istio_annotations: Settings,
}

pub(super) const PROXY_CONFIG_ANNOTATION: &str = "proxy.istio.io/config";
pub(super) const NATIVE_SIDECAR_ANNOTATION: &str = "sidecar.istio.io/nativeSidecar";

impl TrafficControllerInfo {
    /// Detects the program from the containers in `spec`, and reads the Istio proxy annotations of `pod`.
    pub fn read(pod: FieldCursor<'_>, spec: FieldCursor<'_>) -> TrafficControllerInfo {
        let mut program = TrafficControllerInfo::default();
        for name in [PROXY_CONFIG_ANNOTATION, NATIVE_SIDECAR_ANNOTATION] {
            // Look up only these two annotations. Iterating over all annotations would mark them as read, and
            // unsupported annotations would then not be reported.
            let Some(part) = pod.at("metadata.annotations").and_then(|all| all.get(name)) else { continue };
            let value = part.node.text().unwrap_or_default().to_owned();
            program.istio_annotations.insert(name.to_owned(), (value, part.line()));
        }
        let known =
            spec.items("containers").find_map(|container| Some((container, detect_controller_kind(container)?)));
        if let Some((container, software)) = known {
            program.kind = Some(software);
            program.version = container.text("image").and_then(parse_image_version);
            program.settings = if software == TrafficControllerKind::Istiod {
                environment_variables(container)
            } else {
                parse_flags(container)
            };
        }
        program
    }
}

fn detect_controller_kind(container: FieldCursor<'_>) -> Option<TrafficControllerKind> {
    let image = strip_image_tag(container.text("image").unwrap_or_default());
    let name = image.rsplit('/').next().unwrap_or(image);
    // A registry mirror may rename the image but not the executable, so check the command too. Use `peek`, which does
    // not mark the arguments of unrelated programs as read.
    let runs = |program: &str| {
        let lists = ["command", "args"].into_iter().filter_map(|key| container.node.peek(key));
        lists.filter_map(first_list_item_text).any(|word| word.ends_with(program))
    };
    if name.contains("aws-load-balancer-controller") || name == "aws-alb-ingress-controller" {
        Some(TrafficControllerKind::LoadBalancerController)
    } else if ["ingress-nginx/controller", "ingress-nginx-controller", "nginx-ingress-controller"]
        .iter()
        .any(|known| image.contains(known))
        || runs("/nginx-ingress-controller")
    {
        Some(TrafficControllerKind::IngressNginx)
    } else if name == "pilot" || name == "istio-pilot" || name == "istiod" {
        Some(TrafficControllerKind::Istiod)
    } else {
        None
    }
}

fn first_list_item_text(list: &crate::text::yaml::Node) -> Option<&str> {
    match &list.value {
        crate::text::yaml::Value::List(items) => items.first()?.text(),
        _ => None,
    }
}

/// Parses the major and minor version of an image: `(2, 13)` for `controller:v2.13.0@sha256:...`.
fn parse_image_version(image: &str) -> Option<(u32, u32)> {
    let tag = image[strip_image_tag(image).len()..].strip_prefix(':')?;
    let mut numbers = tag.trim_start_matches('v').split(['.', '-', '@']);
    Some((numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?))
}

/// Parses a container's flags in the forms `--name=value`, `--name value` and `--name`.
fn parse_flags(container: FieldCursor<'_>) -> Settings {
    let (mut flags, mut without_value) = (Settings::new(), None);
    for item in container.items("command").chain(container.items("args")) {
        for word in item.node.text().unwrap_or_default().split_whitespace() {
            let previous = without_value.take();
            let (name, value) = match (word.strip_prefix("--"), previous) {
                (Some(flag), _) => flag.split_once('=').unwrap_or_else(|| (*without_value.insert(flag), "true")),
                (None, Some(name)) => (name, word),
                (None, None) => continue,
            };
            flags.insert(name.to_owned(), (value.trim_matches(['"', '\'']).to_owned(), item.line()));
        }
    }
    flags
}

fn environment_variables(container: FieldCursor<'_>) -> Settings {
    let variable =
        |item: FieldCursor<'_>| Some((item.text("name")?.to_owned(), (item.text("value")?.to_owned(), item.line())));
    container.items("env").filter_map(variable).collect()
}
