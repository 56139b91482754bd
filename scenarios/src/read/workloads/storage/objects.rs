//! Imports PersistentVolumeClaims, PersistentVolumes and StorageClasses. Determines whether a volume is zonal, which
//! means that only nodes in one zone can mount it. Also finds the zone of such a volume.

use super::super::field_cursor::FieldCursor;
use super::super::pod::{SourceLine, annotation};
use super::super::resources::to_scenario_units;
use super::super::selectors::{Labels, Selector};
use super::shared::{Backing, Driver};
use crate::tables::diagnostics::Diagnostics;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{SortedMap, SortedSet};

/// Words in a provisioner's name that identify volumes on a node's local disk.
const LOCAL_PROVISIONER_KEYWORDS: [&str; 4] = ["no-provisioner", "local", "lvm", "hostpath"];

/// Returns whether the name of a StorageClass or provisioner speaks against a disk. It says nothing about zones.
fn names_file_share(name: &str) -> bool {
    name.split(|letter: char| !letter.is_ascii_alphanumeric()).any(|word| word == "efs" || word == "nfs")
}

/// A PersistentVolumeClaim, or a claim template of a workload.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::read::workloads) struct Claim {
    pub source_line: SourceLine,
    pub size_bytes: u64,
    /// The StorageClass. `None` selects the default class, and an empty name selects no class.
    pub storage_class: Option<String>,
    /// Whether the claim's access modes let several nodes mount the volume.
    pub allows_multiple_nodes: bool,
    pub volume_name: Option<String>,
    pub selector: Option<Selector>,
    /// The node for which the claim's volume was provisioned.
    pub selected_node: Option<String>,
    /// Whether the claim will never be bound. Either its phase is Lost, or its phase is Pending and no volume will be
    /// provisioned for it.
    pub is_unbindable: bool,
}

impl Claim {
    /// Reads a PersistentVolumeClaim or a claim template.
    pub fn read(claim: FieldCursor<'_>) -> Claim {
        let modes: Vec<&str> = claim.items("spec.accessModes").filter_map(|mode| mode.text("")).collect();
        let class =
            claim.text("spec.storageClassName").or(annotation(claim, "volume.beta.kubernetes.io/storage-class"));
        let volume_name = claim.text("spec.volumeName").filter(|name| !name.is_empty()).map(str::to_owned);
        let phase = claim.text("status.phase");
        Claim {
            is_unbindable: phase == Some("Lost")
                || phase == Some("Pending") && (volume_name.is_some() || class == Some("")),
            source_line: SourceLine(claim.line()),
            size_bytes: claim
                .quantity("spec.resources.requests.storage")
                .map_or(0, |size| to_scenario_units("storage", size)),
            storage_class: class.map(str::to_owned),
            allows_multiple_nodes: modes.iter().any(|mode| mode.ends_with("Many")),
            volume_name,
            selector: claim.at("spec.selector").map(Selector::read),
            selected_node: annotation(claim, "volume.kubernetes.io/selected-node").map(str::to_owned),
        }
    }
}

#[derive(Debug)]
struct Volume {
    storage_class: String,
    labels: Labels,
    zone: Option<String>,
    driver: Driver,
    /// Whether its node affinity allows only one zone.
    is_bound_to_zone: bool,
    /// Whether the volume is local to one node.
    is_local: bool,
}

#[derive(Debug)]
struct StorageClass {
    driver: Driver,
    /// The zones of `allowedTopologies`.
    zones: Vec<String>,
}

/// The imported storage objects.
#[derive(Debug, Default)]
pub(in crate::read::workloads) struct StorageObjects {
    claims: SortedMap<(String, String), Claim>,
    volumes: SortedMap<String, Volume>,
    /// The names of pre-bound PersistentVolumes, keyed by the namespace and name in each volume's `claimRef`.
    prebound_volumes: SortedMap<(String, String), String>,
    classes: SortedMap<String, StorageClass>,
    default_classes: SortedSet<String>,
    /// The zone of each EFS file system that the input describes, by its ID. A Regional one has none.
    file_systems: SortedMap<String, Option<String>>,
}

/// Returns the zones that are listed in `In` expressions on a zone label.
fn zones_in_expressions<'a>(expressions: impl Iterator<Item = FieldCursor<'a>>) -> Vec<String> {
    let zone_expressions =
        expressions.filter(|expression| expression.text("key").is_some_and(|key| key.ends_with("/zone")));
    let listed =
        zone_expressions.filter(|expression| expression.text("operator").is_none_or(|operator| operator == "In"));
    listed
        .flat_map(|expression| expression.items("values"))
        .filter_map(|zone| zone.text(""))
        .map(str::to_owned)
        .collect()
}

impl StorageObjects {
    /// Imports a PersistentVolumeClaim.
    pub fn import_claim(&mut self, namespace: &str, name: &str, object: FieldCursor<'_>) {
        self.claims.insert((namespace.to_owned(), name.to_owned()), Claim::read(object));
    }

    /// Imports a PersistentVolume.
    pub fn import_volume(&mut self, name: &str, object: FieldCursor<'_>) {
        let terms = object.items("spec.nodeAffinity.required.nodeSelectorTerms");
        let zones = zones_in_expressions(terms.flat_map(|term| term.items("matchExpressions")));
        let labels = object.string_map("metadata.labels");
        let labelled = labels.iter().find(|(key, _)| key.ends_with("kubernetes.io/zone")).map(|(_, zone)| zone);
        let zone = if let [only] = &zones[..] { Some(only) } else { labelled }.cloned();
        let has = |source: &str| object.at(source).inspect(|source| source.mark_all_read()).is_some();
        let is_local = has("spec.local") || has("spec.hostPath");
        let driver = Driver::of_volume(object.get("spec").unwrap_or(object));
        // Only a block device has its zone in a label.
        let is_bound_to_zone = zones.len() == 1 || zone.is_some() && driver.is_unknown();
        if let Some(claim) = object.text("spec.claimRef.name") {
            let namespace = object.text("spec.claimRef.namespace").unwrap_or("default");
            self.prebound_volumes.insert((namespace.to_owned(), claim.to_owned()), name.to_owned());
        }
        let class = object.text("spec.storageClassName").unwrap_or_default().to_owned();
        self.volumes
            .insert(name.to_owned(), Volume { storage_class: class, labels, zone, driver, is_bound_to_zone, is_local });
    }

    /// Imports a StorageClass.
    pub fn import_storage_class(&mut self, name: &str, object: FieldCursor<'_>) {
        if annotation(object, "storageclass.kubernetes.io/is-default-class") == Some("true") {
            self.default_classes.insert(name.to_owned());
        }
        let zones = zones_in_expressions(
            object.items("allowedTopologies").flat_map(|term| term.items("matchLabelExpressions")),
        );
        self.classes.insert(name.to_owned(), StorageClass { driver: Driver::of_class(object), zones });
    }

    /// Imports the output of `aws efs describe-file-systems`. Returns false for any other response.
    pub fn import_response(&mut self, response: FieldCursor<'_>) -> bool {
        for system in response.items("FileSystems") {
            let zone = system.text("AvailabilityZoneName").filter(|it| !it.is_empty()).map(str::to_owned);
            self.file_systems.extend(system.text("FileSystemId").map(|id| (id.to_owned(), zone)));
        }
        response.get("FileSystems").is_some()
    }

    /// Returns what holds the data of a volume that a pod's own spec describes.
    pub(super) fn backing_of_inline(&self, driver: &Driver) -> Backing {
        driver.backing(&self.file_systems)
    }

    /// Looks up a claim by namespace and name.
    pub(super) fn claim(&self, namespace: &str, name: &str) -> Option<&Claim> {
        self.claims.get(&(namespace.to_owned(), name.to_owned()))
    }

    /// Returns the claim names in `namespace` that start with `prefix`.
    pub(super) fn claim_names_with_prefix<'a>(
        &'a self,
        namespace: &'a str,
        prefix: &'a str,
    ) -> impl Iterator<Item = &'a str> {
        let from = self.claims.range((namespace.to_owned(), prefix.to_owned())..).map(|(key, _)| key);
        from.take_while(move |(other, name)| other == namespace && name.starts_with(prefix))
            .map(|(_, name)| name.as_str())
    }

    fn bound_volume(&self, namespace: &str, name: &str, claim: &Claim) -> Option<&Volume> {
        let reserved = || self.prebound_volumes.get(&(namespace.to_owned(), name.to_owned()));
        self.volumes.get(claim.volume_name.as_ref().or_else(reserved)?)
    }

    fn class_name<'a>(&'a self, claim: &'a Claim) -> &'a str {
        claim.storage_class.as_ref().or(self.default_classes.first()).map_or("", String::as_str)
    }

    /// Returns the zone of the volume that a claim is bound to.
    pub(super) fn bound_volume_zone(&self, namespace: &str, name: &str, claim: &Claim) -> Option<String> {
        self.bound_volume(namespace, name, claim)?.zone.clone()
    }

    /// Returns the zones in which a claim's StorageClass creates volumes. Empty means all zones.
    pub(super) fn allowed_zones(&self, claim: &Claim) -> Vec<String> {
        self.classes.get(self.class_name(claim)).map(|class| class.zones.clone()).unwrap_or_default()
    }

    /// Returns the type of a claim's volume, or else that of the volumes that its StorageClass creates.
    pub(super) fn volume_type(&self, namespace: &str, name: &str, claim: &Claim) -> Option<&str> {
        let volume = self.bound_volume(namespace, name, claim).or_else(|| self.shared_candidate(claim));
        let driver = self.classes.get(self.class_name(claim)).map(|class| &class.driver);
        // A claim that names its volume has one already.
        let of_class = driver.map(|it| if claim.volume_name.is_some() { &it.name } else { it.volume_type() });
        volume.map(|it| it.driver.volume_type()).into_iter().chain(of_class).find(|name| !name.is_empty())
    }

    /// Returns what holds the data of a claim. Its volume knows best, then its StorageClass, and then its access modes.
    pub(super) fn backing(
        &self,
        namespace: &str,
        name: &str,
        claim: &Claim,
        object_name: &str,
        notes: &mut Diagnostics,
    ) -> Backing {
        let (line, class_name) = (claim.source_line.0, self.class_name(claim));
        let volume = self.bound_volume(namespace, name, claim).or_else(|| self.shared_candidate(claim));
        let class = self.classes.get(class_name).map(|class| &class.driver);
        let is_local_class = class.is_some_and(|it| {
            // Many provisioners of NFS shares are called cluster.local/NAME.
            LOCAL_PROVISIONER_KEYWORDS.iter().any(|word| it.name.trim_start_matches("cluster.local/").contains(word))
        });
        if volume.map_or(is_local_class, |volume| volume.is_local) {
            let text = "the volume is local to one node; the simulation only keeps its pods in that node's zone";
            notes.warn(DiagnosticKind::UnsimulatedHarm, line, object_name, text);
            return Backing::Disk;
        }
        if volume.is_some_and(|volume| volume.is_bound_to_zone) {
            return Backing::Disk;
        }
        let of_volume = volume.map(|it| &it.driver).filter(|driver| !driver.name.is_empty());
        let is_shared = claim.allows_multiple_nodes || names_file_share(class_name);
        // A volume without node affinity shows that any node can mount it. A StorageClass does not.
        let is_telling = |driver: &&Driver| !driver.is_unknown() || is_shared || names_file_share(&driver.name);
        if let Some(driver) = of_volume.or(class.filter(is_telling)) {
            return driver.with_defaults_of(class).backing(&self.file_systems);
        } else if is_shared {
            return Backing::Unknown("its StorageClass is not in the input".to_owned());
        }
        if !["ebs", "gp2", "gp3", "io1", "io2"].iter().any(|it| class_name.contains(it)) {
            let text = "the storage driver is unknown, so the volume is assumed to be zonal, like an EBS volume";
            notes.note_assumption(line, object_name, text);
        }
        Backing::Disk
    }

    /// Returns a volume to which an unbound claim can be bound, if none of those volumes is tied to a zone.
    fn shared_candidate(&self, claim: &Claim) -> Option<&Volume> {
        let class = claim.storage_class.as_ref().filter(|_| claim.volume_name.is_none())?;
        let is_selected =
            |volume: &&Volume| claim.selector.as_ref().is_none_or(|selector| selector.matches(&volume.labels));
        let mut candidates = self.volumes.values().filter(|volume| volume.storage_class == *class).filter(is_selected);
        let is_shared =
            |it: &Volume| !it.is_local && !it.is_bound_to_zone && self.backing_of_inline(&it.driver) != Backing::Disk;
        candidates.clone().all(is_shared).then(|| candidates.next()).flatten()
    }
}
