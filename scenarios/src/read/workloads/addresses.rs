//! Finds the host names in a workload's configuration, and resolves them to Services.

mod finder;
mod host_names;
mod pod_configuration;

pub use finder::AddressFinder;
pub(crate) use pod_configuration::is_data_mount;
pub(super) use pod_configuration::{ConfigurationText, PodConfiguration};

pub(crate) use host_names::names_a_host;

use super::field_cursor::FieldCursor;
use crate::tables::tree::Line;
use pod_configuration::ConfigMaps;
use sim_kernel::{CompactSort, SortedMap};

/// The longest chain of ExternalName Services that is followed.
pub(super) const EXTERNAL_NAME_CHAIN_MAX: usize = 4;

/// The usual ports of MySQL, PostgreSQL, SQL Server, Redis and its Sentinel, Memcached, MongoDB, Cassandra, Elasticsearch,
/// RabbitMQ, Kafka and NATS.
pub(super) const DATA_STORE_PORTS: [u16; 12] =
    [3306, 5432, 1433, 6379, 26379, 11211, 27017, 9042, 9200, 5672, 9092, 4222];

/// A namespace and a name.
type NamespacedName = (String, String);

/// A host name that appears in a workload's environment variables, arguments or mounted ConfigMaps.
#[derive(Clone, Debug)]
pub(crate) struct Address {
    /// The lowercase host name. An ExternalName Service is replaced with its external name.
    ///
    /// This value may be a secret, because any word after a key such as `DB_HOST` counts as a host name. Print the
    /// value only if it is known to be a real host name.
    pub host: String,
    /// The namespace and name of the Service that the host resolves to, if that Service is in the input.
    pub service: Option<NamespacedName>,
    /// The host name in the configuration, and the ExternalName Service that resolves it to `host`.
    pub external_name_service: Option<(String, NamespacedName)>,
    /// The port in the address, or the default port of HTTP or HTTPS.
    pub port: Option<u16>,
    /// Whether the address is a gRPC DNS target, such as `dns:///cart:7070`.
    pub is_grpc_dns_target: bool,
    pub is_headless: bool,
    /// Whether the Service exposes the usual port of a database, a cache or a message broker.
    pub is_data_store: bool,
    pub line: Line,
}

/// The ConfigMaps and Services that are needed to resolve addresses.
#[derive(Debug, Default)]
pub(super) struct AddressResolver {
    /// The ConfigMaps, by namespace.
    config_maps: SortedMap<String, ConfigMaps>,
    services: SortedMap<NamespacedName, Service>,
}

#[derive(Debug)]
struct Service {
    external_name: Option<String>,
    cluster_ip: Option<String>,
    is_headless: bool,
    is_data_store: bool,
}

impl AddressResolver {
    /// Records a ConfigMap or a Service. Other importers may read the same object.
    pub fn record(&mut self, kind: &str, object: FieldCursor<'_>) {
        let text = |path: &str| object.at(path)?.node.text();
        let Some(name) = text("metadata.name").map(str::to_owned) else { return };
        let namespace = text("metadata.namespace").filter(|name| !name.is_empty()).unwrap_or("default").to_owned();
        if kind == "ConfigMap" {
            self.config_maps
                .entry(namespace)
                .or_default()
                .insert(name, pod_configuration::read_config_map_data(object));
            return;
        }
        let mut ports = object.items("spec.ports").filter_map(|port| port.get("port")?.node.text()?.parse().ok());
        let service = Service {
            external_name: text("spec.externalName").map(|name| name.trim_end_matches('.').to_ascii_lowercase()),
            cluster_ip: text("spec.clusterIP").map(str::to_owned),
            is_headless: text("spec.clusterIP") == Some("None"),
            is_data_store: ports.any(|port| DATA_STORE_PORTS.contains(&port)),
        };
        self.services.insert((namespace, name), service);
    }

    /// Returns the hosts that appear in a pod's configuration, sorted by name and without duplicates.
    pub fn addresses(&self, namespace: &str, configuration: &PodConfiguration) -> Vec<Address> {
        let hosts = configuration.hosts(namespace, self.config_maps_of(namespace));
        let mut all: Vec<Address> = hosts.into_iter().map(|(host, line)| self.resolve(host, namespace, line)).collect();
        all.compact_sort_by(|one, other| {
            (&one.host, !one.is_grpc_dns_target).cmp(&(&other.host, !other.is_grpc_dns_target))
        });
        all.dedup_by(|next, first| next.host == first.host);
        all
    }

    /// Returns the line at which a pod's `envFrom` refers to a ConfigMap that is not in the input.
    pub fn missing_config_map_line(&self, namespace: &str, configuration: &PodConfiguration) -> Option<Line> {
        configuration.missing_config_map_line(self.config_maps_of(namespace))
    }

    /// Returns the environment variables, command lines and mounted files of a pod.
    pub fn configuration_text(&self, namespace: &str, configuration: &PodConfiguration) -> ConfigurationText {
        configuration.text(namespace, self.config_maps_of(namespace))
    }

    /// Returns the Service that has a host name or an address.
    pub fn service_at(&self, host: &str, namespace: &str) -> Option<&NamespacedName> {
        let with_address = || self.services.iter().find(|(_, service)| service.cluster_ip.as_deref() == Some(host));
        self.find_service(host, namespace).or_else(with_address).map(|(name, _)| name)
    }

    fn config_maps_of(&self, namespace: &str) -> &ConfigMaps {
        static NONE: ConfigMaps = ConfigMaps::new();
        self.config_maps.get(namespace).unwrap_or(&NONE)
    }

    fn resolve(&self, found: host_names::Host, namespace: &str, line: Line) -> Address {
        let mut host = found.name;
        let mut service = self.find_service(&host, namespace);
        let alias = service.filter(|(_, service)| service.external_name.is_some());
        let external_name_service = alias.map(|(name, _)| (host.clone(), name.clone()));
        for _ in 0..EXTERNAL_NAME_CHAIN_MAX {
            let Some(name) = service.and_then(|(_, service)| service.external_name.as_ref()) else { break };
            host.clone_from(name);
            // An external name is a CNAME target, to which no DNS search domain is added. It can therefore refer to a
            // Service only by the fully qualified name.
            service = self.find_service(name, namespace).filter(|_| name.contains(".svc."));
        }
        Address {
            host,
            service: service.map(|(name, _)| name.clone()),
            external_name_service,
            port: found.port,
            is_grpc_dns_target: found.is_grpc_dns_target,
            is_headless: service.is_some_and(|(_, service)| service.is_headless),
            is_data_store: service.is_some_and(|(_, service)| service.is_data_store),
            line,
        }
    }

    /// Resolves a host such as `cart`, `cart.shop` or `cart.shop.svc.cluster.local` to its Service. A pod host such as
    /// `db-0.db` resolves to its headless Service.
    fn find_service(&self, host: &str, namespace: &str) -> Option<(&NamespacedName, &Service)> {
        let named = |host: &str| {
            let mut labels = host.split('.');
            let name = labels.next()?.to_owned();
            let found = self.services.get_key_value(&(labels.next().unwrap_or(namespace).to_owned(), name));
            found.filter(|_| labels.next().is_none_or(|label| label == "svc"))
        };
        named(host).or_else(|| named(host.split_once('.')?.1).filter(|(_, service)| service.is_headless))
    }
}
