//! Reads the span and resource attributes that the import needs. Each attribute is recognized by its OpenTelemetry,
//! OpenTracing and Istio names. All other attributes are skipped.

use super::json::{JsonReader, Result};
use super::names::{self, Host, Peer, TracedProcess};
use super::spans::{ProxyRole, Span, SpanKind};
use super::{ServiceKind, health_checks, span_fields};

/// The meaning of an attribute's key.
#[derive(Clone, Copy, PartialEq)]
enum Attribute {
    ServiceName,
    Namespace,
    Workload,
    Pod,
    HostName,
    Kind,
    Error,
    HttpStatus,
    Path,
    Url,
    UserAgent,
    PeerService,
    PeerHost,
    DatabaseSystem,
    MessagingSystem,
    SamplerType,
    SamplerParameter,
    SampleRate,
    TraceState,
    Component,
    EnvoyNode,
    EnvoyCluster,
    IstioService,
    IstioNamespace,
}

impl Attribute {
    fn from_key(key: &str) -> Option<Attribute> {
        Some(match key {
            "service.name" => Attribute::ServiceName,
            "k8s.namespace.name" => Attribute::Namespace,
            "k8s.deployment.name" | "k8s.statefulset.name" | "k8s.daemonset.name" | "k8s.cronjob.name" => {
                Attribute::Workload
            }
            "k8s.pod.name" => Attribute::Pod,
            "host.name" | "hostname" => Attribute::HostName,
            "span.kind" => Attribute::Kind,
            "error" | "otel.status_code" => Attribute::Error,
            "http.response.status_code" | "http.status_code" => Attribute::HttpStatus,
            "url.path" | "http.target" | "http.route" => Attribute::Path,
            "url.full" | "http.url" => Attribute::Url,
            "user_agent.original" | "http.user_agent" | "user_agent" => Attribute::UserAgent,
            "peer.service" | "service.peer.name" => Attribute::PeerService,
            "server.address" | "net.peer.name" | "peer.hostname" => Attribute::PeerHost,
            "db.system.name" | "db.system" | "db.type" => Attribute::DatabaseSystem,
            "messaging.system" => Attribute::MessagingSystem,
            "sampler.type" => Attribute::SamplerType,
            "sampler.param" => Attribute::SamplerParameter,
            "SampleRate" | "sampleRate" => Attribute::SampleRate,
            "w3c.tracestate" => Attribute::TraceState,
            "component" => Attribute::Component,
            "node_id" => Attribute::EnvoyNode,
            "upstream_cluster" | "upstream_cluster.name" => Attribute::EnvoyCluster,
            "istio.canonical_service" => Attribute::IstioService,
            "istio.namespace" => Attribute::IstioNamespace,
            _ => return None,
        })
    }
}

/// Reads OTLP attributes or Jaeger tags, and calls `on_attribute` for each known attribute that has a value.
fn read_known_attributes(json: &mut JsonReader<'_>, mut on_attribute: impl FnMut(Attribute, &str)) -> Result<()> {
    let mut value = String::new();
    json.read_array(|json| {
        // `None` means that the key has not been read yet, and `Some(None)` means that the key is unknown.
        let mut attribute = None;
        value.clear();
        json.read_object(|json, key| match key {
            "key" => json.read_scalar("a string").map(|key| attribute = Some(Attribute::from_key(key))),
            "value" if attribute != Some(None) => read_value(json, &mut value),
            _ => json.skip(),
        })?;
        if let Some(attribute) = attribute.flatten().filter(|_| !value.is_empty()) {
            on_attribute(attribute, &value);
        }
        Ok(())
    })
}

/// Reads an attribute value into `value`. Jaeger writes a plain JSON value, and OTLP writes a wrapper such as
/// `{"stringValue": ...}`. Arrays and maps leave `value` empty.
fn read_value(json: &mut JsonReader<'_>, value: &mut String) -> Result<()> {
    match json.peek()? {
        b'[' => json.skip(),
        b'{' => json.read_object(|json, key| match key {
            "stringValue" | "intValue" | "doubleValue" | "boolValue" => read_value(json, value),
            _ => json.skip(),
        }),
        _ => json.read_scalar("a value").map(|text| text.clone_into(value)),
    }
}

/// Reads the attributes of an OTLP resource or the tags of a Jaeger process.
pub(super) fn read_resource(json: &mut JsonReader<'_>, reporter: &mut TracedProcess) -> Result<()> {
    read_known_attributes(json, |attribute, value| match attribute {
        Attribute::ServiceName => reporter.service_name = names::sanitize_name(value),
        Attribute::Namespace => reporter.namespace = Some(names::sanitize_name(value)),
        Attribute::Workload => reporter.workload = Some(names::sanitize_name(value)),
        Attribute::Pod => reporter.pod = Some(names::sanitize_name(value)),
        Attribute::HostName => reporter.host = Some(names::sanitize_name(value)),
        Attribute::SampleRate => reporter.sample_one_in = value.parse().ok(),
        _ => {}
    })
}

/// Collects the fields and attributes of a span, which may appear in any order.
#[derive(Default)]
pub(super) struct SpanBuilder {
    pub span: Span,
    http_status: Option<u16>,
    /// Whether the span has an HTTP request path.
    is_http: bool,
    peer_service: Option<Host>,
    /// The called host, from an attribute such as `server.address` or from Envoy's upstream cluster name.
    host: Option<Host>,
    url_host: Option<Host>,
    database_or_messaging_system: Option<(ServiceKind, String)>,
    /// Converts Jaeger's `sampler.param` to a sampling probability. `sampler.type` selects the function.
    sampler_parameter_to_probability: Option<fn(f64) -> f64>,
    sampler_parameter: Option<f64>,
    is_envoy: bool,
    /// Whether an Envoy span is for inbound traffic. `None` if the upstream cluster name does not show the direction.
    is_inbound: Option<bool>,
    /// The workload that reported the span, according to Istio's tags.
    istio_workload: TracedProcess,
}

/// A parsed span, with the names of its callee and its workload still as strings. They are interned later.
pub(super) struct ParsedSpan {
    pub span: Span,
    pub peer: Option<Peer>,
    /// The workload that a proxy span belongs to, from Istio's tags. It takes precedence over the span's resource
    /// attributes.
    pub reporter: Option<TracedProcess>,
}

impl SpanBuilder {
    pub fn set_name(&mut self, name: &str) {
        self.span.name_hash = hash(name);
        self.span.is_probe |= health_checks::is_probe_span_name(name);
    }

    pub fn set_trace_state(&mut self, state: &str) {
        self.record_sampling_probability(span_fields::parse_sampling_probability(state));
    }

    pub fn read_attributes(&mut self, json: &mut JsonReader<'_>) -> Result<()> {
        read_known_attributes(json, |attribute, value| self.apply_attribute(attribute, value))
    }

    fn apply_attribute(&mut self, attribute: Attribute, value: &str) {
        let is = |word: &str| value.eq_ignore_ascii_case(word);
        match attribute {
            Attribute::Kind => self.span.kind = SpanKind::from_name(value).unwrap_or(self.span.kind),
            Attribute::Error => self.span.failed |= is("true") || is("error"),
            Attribute::HttpStatus => self.http_status = value.parse().ok(),
            Attribute::Path => {
                self.is_http = true;
                self.span.is_probe |= health_checks::is_probe_path(value);
            }
            Attribute::Url => {
                let (authority, path) = names::split_url(value);
                self.url_host = Host::parse(authority);
                self.span.is_probe |= health_checks::is_probe_path(path);
            }
            Attribute::UserAgent => self.span.is_probe |= health_checks::is_probe_user_agent(value),
            Attribute::PeerService => self.peer_service = Host::parse(value),
            Attribute::PeerHost => self.host = Host::parse(value),
            Attribute::DatabaseSystem => {
                self.database_or_messaging_system = Some((ServiceKind::Database, names::sanitize_name(value)))
            }
            Attribute::MessagingSystem => {
                self.database_or_messaging_system = Some((ServiceKind::Queue, names::sanitize_name(value)))
            }
            // Other sampler types are ignored. Their parameter is either a number of traces per second, or a
            // probability that did not apply to this trace.
            Attribute::SamplerType if is("probabilistic") => {
                self.sampler_parameter_to_probability = Some(|parameter| parameter)
            }
            Attribute::SamplerType if is("const") => self.sampler_parameter_to_probability = Some(|_| 1.0),
            Attribute::SamplerParameter => self.sampler_parameter = value.parse().ok().or(is("true").then_some(1.0)),
            Attribute::SampleRate => self.record_sampling_probability(value.parse().ok().map(f64::recip)),
            Attribute::TraceState => self.set_trace_state(value),
            Attribute::Component => self.is_envoy = is("proxy"),
            Attribute::EnvoyNode => self.set_envoy_node(value),
            Attribute::EnvoyCluster => self.set_envoy_cluster(value),
            Attribute::IstioService if !is("unknown") => self.istio_workload.service_name = names::sanitize_name(value),
            Attribute::IstioNamespace => self.istio_workload.namespace = Some(names::sanitize_name(value)),
            _ => {}
        }
    }

    /// Records a sampling probability, and keeps the lowest if there are several. A collector that samples traces a
    /// second time reports the product of both probabilities, so the lowest value is the overall probability.
    fn record_sampling_probability(&mut self, probability: Option<f64>) {
        if let Some(probability) = probability.filter(|probability| (1e-12..=1.0).contains(probability)) {
            self.span.sampling_probability =
                Some(self.span.sampling_probability.map_or(probability, |known| known.min(probability)));
        }
    }

    /// Parses Istio's node ID, `sidecar~IP~POD.NAMESPACE~DOMAIN`. Instead of `sidecar`, gateways have `router` and
    /// waypoints have `waypoint`.
    fn set_envoy_node(&mut self, node: &str) {
        let mut parts = node.split('~');
        self.span.proxy_role = match parts.next() {
            Some("sidecar") => Some(ProxyRole::Sidecar),
            Some("router" | "waypoint") => Some(ProxyRole::Gateway),
            _ => return,
        };
        if let Some((pod, namespace)) = parts.nth(1).and_then(|name| name.rsplit_once('.')) {
            self.istio_workload.pod = Some(names::sanitize_name(pod));
            self.istio_workload.namespace = Some(names::sanitize_name(namespace));
        }
    }

    /// Parses the name of an Envoy upstream cluster in Istio's format, `DIRECTION|PORT|SUBSET|HOST`.
    fn set_envoy_cluster(&mut self, cluster: &str) {
        if cluster.starts_with("outbound|") {
            self.is_inbound = Some(false);
            self.host = cluster.rsplit('|').next().and_then(|host| Host::parse(host.trim_end_matches(';')));
        } else if cluster.starts_with("inbound|") {
            self.is_inbound = Some(true);
        }
    }

    pub fn finish(mut self) -> ParsedSpan {
        self.record_sampling_probability(
            self.sampler_parameter_to_probability
                .zip(self.sampler_parameter)
                .map(|(sampler, parameter)| sampler(parameter)),
        );
        // Client libraries mark a 4xx response as an error, but such a response does not mean that the called service
        // failed.
        self.span.failed = match self.http_status {
            Some(400..500) => false,
            Some(500..) => true,
            _ => self.span.failed,
        };
        self.correct_kind();
        let peer = self.take_peer();
        let is_named = self.span.proxy_role.is_some() && !self.istio_workload.service_name.is_empty();
        ParsedSpan { span: self.span, peer, reporter: is_named.then_some(self.istio_workload) }
    }

    /// Corrects the span kind (client, server or internal) of proxy spans. Also infers the kind of database and HTTP
    /// spans that do not state it.
    fn correct_kind(&mut self) {
        let span = &mut self.span;
        if self.is_envoy && span.proxy_role.is_none() {
            let is_in_mesh = self.is_inbound.is_some() || self.istio_workload.namespace.is_some();
            span.proxy_role = Some(if is_in_mesh { ProxyRole::Sidecar } else { ProxyRole::Gateway });
        }
        let is_database = matches!(self.database_or_messaging_system, Some((ServiceKind::Database, _)));
        // Envoy can report both a server span and a client span for one inbound or outbound request. Set the kind from
        // the direction of the traffic, to avoid counting the request twice.
        span.kind = match (span.proxy_role, self.is_inbound, span.kind) {
            (Some(ProxyRole::Gateway), ..) | (Some(ProxyRole::Sidecar), Some(false), _) => SpanKind::Client,
            (Some(ProxyRole::Sidecar), Some(true), SpanKind::Client) => SpanKind::Internal,
            (None, _, SpanKind::Unspecified | SpanKind::Internal) if is_database => SpanKind::Client,
            // Treat an internal root span with an HTTP path as a server span. `Internal` is the default kind, and
            // manual instrumentation often does not change it.
            (None, _, SpanKind::Internal) if span.is_root() && self.is_http => SpanKind::Server,
            (.., kind) => kind,
        };
    }

    /// Returns the callee that an outgoing span names. Returns `None` for other spans, because on a server span the
    /// same attributes name the server itself or its caller.
    fn take_peer(&mut self) -> Option<Peer> {
        if !self.span.kind.is_outgoing() {
            return None;
        }
        let (kind, system) = self.database_or_messaging_system.take().unzip();
        let mut hosts = [self.peer_service.take(), self.host.take(), self.url_host.take()].into_iter().flatten();
        let named = hosts.find_map(|host| match host {
            Host::DnsName { name, namespace } => Some((name, namespace)),
            // Mix the IP address into the span name hash. Otherwise, calls to different addresses would be treated as
            // calls to one service.
            Host::HashedAddress(hash) => {
                self.span.name_hash = self.span.name_hash.rotate_left(1) ^ hash;
                None
            }
        });
        let (name, namespace) = named.or_else(|| Some((system.clone()?, None)))?;
        Some(Peer { name, namespace, kind: kind.unwrap_or(ServiceKind::Untraced), system })
    }
}

/// Returns the FNV-1a hash of a text. Hashing allows texts to be compared without storing them.
pub(super) fn hash(text: &str) -> u32 {
    text.bytes().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193))
}
