//! Imports the volumes of pods. A zonal volume, such as an EBS volume, restricts its pod to one zone.
//!
//! Volume names decide whether a pod has an identity key or shared files. Any Secret volume may be a key, unless it is
//! named for certificates, settings or credentials. A volume that is named only for logs, sockets, caches or temporary
//! files does not count as shared.
//!
//! # The zone of a volume
//!
//! - Is the volume zonal? In order of precedence: the PersistentVolume's driver and node affinity; the StorageClass's
//!   provisioner; the access modes; otherwise EBS is assumed.
//! - In which zone? In order of precedence: the PersistentVolume's node affinity or zone label; the node of a pod that
//!   mounts it; the claim's `selected-node` annotation.
//!
//! For a StatefulSet, `volume` sets the size of each pod's own volumes. Its existing claims are listed with
//! `stateful_set` and `ordinal`.
//!
//! Shared storage ties no pod to a zone, even with `ReadWriteOnce`. Generic ephemeral volumes are replaced with their
//! pod. A class's `allowedTopologies` become a node affinity.

mod objects;
pub(super) mod shared;

use super::field_cursor::FieldCursor;
use super::pod::{Pod, SourceLine, annotation};
use super::registry::{Workload, WorkloadKey, WorkloadKind};
use super::resources::format_bytes;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
pub(super) use objects::{Claim, StorageObjects};
use shared::{Backing, Driver, Mount};
use sim_eks::objects::{Diagnostic, DiagnosticKind, ZONE_LABEL};
use sim_eks::plan::{NodeRequirement, Operator};
use sim_kernel::{CompactSort, SortedMap};

/// The warning for a PersistentVolumeClaim that will never be bound. kube-scheduler leaves the claim's pod Pending, and
/// Karpenter launches no node for the pod (`ValidatePersistentVolumeClaims`).
const UNBOUND_CLAIM_WARNING: &str = "a volume claim is not bound and no volume is provisioned for it. Real pods stay Pending and \
                              get no node, but the simulated ones run";

/// The most pods that are assumed to share one node for the sake of an EBS volume.
const PODS_ON_ONE_VOLUME_MAX: u64 = 2;

// The words in the names of volumes that several replicas can safely have. All are assumed.
const SOCKET_AND_LOG_WORDS: &str = "run sock socket log shm";
const SCRATCH_WORDS: &str = "tmp temp cache";
const FILLER_WORDS: &str = "app var dir vol volume shared";
const SHAREABLE_SECRET_WORDS: &str =
    "tls ssl cert certificate ca truststore config conf setting env credential cred token password auth";

/// The volumes of a pod that affect scheduling or node scale-down.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Volumes {
    /// The names of the mounted PersistentVolumeClaims.
    pub claims: Vec<(String, SourceLine)>,
    /// The StatefulSet's `volumeClaimTemplates`, by name.
    pub claim_templates: SortedMap<String, Claim>,
    /// The ordinal in the name of the StatefulSet's first pod.
    pub first_ordinal: u64,
    /// Whether the pod has a volume that the Cluster Autoscaler treats as local storage.
    pub has_local_storage: bool,
    /// Whether two containers may write to the same `emptyDir`, so that each replica has files of its own.
    pub has_shared_files: bool,
    /// Whether a Secret volume may hold the key by which peers know the pod.
    pub has_identity: bool,
    /// The sum of the `sizeLimit` of the `emptyDir` volumes on disk, in bytes, if there are some and all have one.
    pub empty_dir_limit: Option<u64>,
    /// Whether the pod template itself names a volume that outlives the pod, such as an NFS share.
    pub has_inline_storage: bool,
    /// The NFS shares among those, by name.
    inline_shares: Vec<(String, SourceLine, Driver)>,
    /// The volumes that outlive the pod, once they are bound.
    pub mounts: Vec<Mount>,
    /// The source line of a generic ephemeral volume with `storageClassName: ""`. No volume is provisioned for such a
    /// claim.
    pub classless_ephemeral_volume_line: Option<SourceLine>,
}

fn has_word(name: &str, words: &str) -> bool {
    name.split('-').any(|word| {
        words.split(' ').any(|known| word.strip_prefix(known).is_some_and(|rest| ["", "s"].contains(&rest)))
    })
}

/// Returns whether two containers mount a volume writably. Its name tells one for sockets, logs or temporary files.
fn is_written_by_two_containers(spec: FieldCursor<'_>, volume: &str) -> bool {
    let writes = |mount: FieldCursor<'_>| mount.text("name") == Some(volume) && mount.flag("readOnly") != Some(true);
    let is_container = |word: &str| spec.items("containers").any(|container| container.text("name") == Some(word));
    // A further word, as in `upload-cache`, says that the files matter to someone.
    let is_scratch = has_word(volume, SCRATCH_WORDS)
        && volume
            .split('-')
            .all(|word| has_word(word, SCRATCH_WORDS) || has_word(word, FILLER_WORDS) || is_container(word));
    !(is_scratch || has_word(volume, SOCKET_AND_LOG_WORDS))
        && spec.items("containers").filter(|container| container.items("volumeMounts").any(writes)).count() > 1
}

/// Returns the `sizeLimit` of an `emptyDir` volume, in bytes.
fn empty_dir_size_limit(volume: FieldCursor<'_>) -> Option<u64> {
    u64::try_from(volume.quantity("emptyDir.sizeLimit")? / 1_000).ok().filter(|bytes| *bytes > 0)
}

impl Volumes {
    /// Reads the volumes of a pod.
    pub fn read(pod: FieldCursor<'_>, spec: FieldCursor<'_>) -> Volumes {
        let exempt =
            annotation(pod, "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes").unwrap_or_default();
        let mut volumes = Volumes::default();
        let mut size_limits = Vec::new();
        for volume in spec.items("volumes") {
            let name = volume.text("name").unwrap_or_default();
            if let Some(claim) = volume.text("persistentVolumeClaim.claimName") {
                if claim.is_empty() {
                    volume.node.reject_with_message("persistentVolumeClaim.claimName is empty".to_owned());
                }
                volumes.claims.push((claim.to_owned(), SourceLine(volume.line())));
            }
            volumes.has_inline_storage |=
                ["nfs", "awsElasticBlockStore"].iter().any(|it| volume.node.peek(it).is_some());
            // Most inline CSI volumes hold secrets or certificates, and no data.
            let driver = ["nfs", "csi"].iter().find_map(|it| volume.node.peek(it)).map(|_| Driver::of_volume(volume));
            if let Some(driver) = driver.filter(|it| volume.node.peek("nfs").is_some() || !it.is_unknown()) {
                volumes.inline_shares.push((name.to_owned(), SourceLine(volume.line()), driver));
            }
            // A generic ephemeral volume is recreated with its pod, so it does not restrict the zone.
            volume.get("ephemeral").into_iter().for_each(FieldCursor::mark_all_read);
            if volume.text("ephemeral.volumeClaimTemplate.spec.storageClassName") == Some("") {
                volumes.classless_ephemeral_volume_line = Some(SourceLine(volume.line()));
            }
            // A `hostPath` volume and a disk-backed `emptyDir` count as local storage. Follows `isLocalVolume` in the
            // Cluster Autoscaler's utils/drain.
            let is_on_disk = volume.get("emptyDir").is_some_and(|dir| dir.text("medium") != Some("Memory"));
            volumes.has_shared_files |= volume.get("emptyDir").is_some() && is_written_by_two_containers(spec, name);
            volumes.has_identity |= (has_word(name, "identity key") || !has_word(name, SHAREABLE_SECRET_WORDS))
                && volume.node.peek("secret").is_some();
            size_limits.extend(is_on_disk.then(|| empty_dir_size_limit(volume)));
            let is_local = volume.get("hostPath").inspect(|path| path.mark_all_read()).is_some() || is_on_disk;
            volumes.has_local_storage |= is_local && !exempt.split(',').any(|listed| listed == name);
        }
        volumes.empty_dir_limit = size_limits.into_iter().reduce(|sum, limit| sum?.checked_add(limit?)).flatten();
        volumes.claims.compact_sort_by(|a, b| a.0.cmp(&b.0));
        volumes.claims.dedup();
        volumes
    }

    /// Reads a StatefulSet's `volumeClaimTemplates` and first ordinal.
    pub fn read_claim_templates(&mut self, stateful_set: FieldCursor<'_>) {
        for template in stateful_set.items("spec.volumeClaimTemplates") {
            self.claim_templates
                .insert(template.text("metadata.name").unwrap_or_default().to_owned(), Claim::read(template));
        }
        // An entry of `volumeClaimTemplates` replaces the volume with the same name in the pod template.
        for volume in stateful_set.items("spec.template.spec.volumes") {
            if volume.text("name").is_some_and(|name| self.claim_templates.contains_key(name)) {
                self.claims.retain(|(claim, _)| Some(claim.as_str()) != volume.text("persistentVolumeClaim.claimName"));
            }
        }
        self.first_ordinal = stateful_set.count("spec.ordinals.start").unwrap_or(0);
    }
}

/// A PersistentVolumeClaim whose volume is confined to one zone. It becomes an entry of the scenario's `volume_claims`.
struct ZonalClaim {
    line: Line,
    bytes: u64,
    zone: Option<String>,
    /// The name of the StatefulSet and the ordinal of the pod, if the claim belongs to one StatefulSet pod.
    stateful_set_pod: Option<(String, u64)>,
}

/// Finds the volumes that restrict a workload's pods to one zone, and collects the PersistentVolumeClaims of those
/// volumes.
pub(super) struct VolumeBinder<'a> {
    storage: &'a StorageObjects,
    /// The zone of each imported node, by name.
    node_zones: &'a SortedMap<String, Option<String>>,
    notes: &'a mut Diagnostics,
    claims: SortedMap<(String, String), ZonalClaim>,
    /// The number of long-running pods that mount each claim, by namespace and name.
    mounting_pods: SortedMap<(String, String), u64>,
}

impl<'a> VolumeBinder<'a> {
    pub fn new(
        storage: &'a StorageObjects,
        node_zones: &'a SortedMap<String, Option<String>>,
        notes: &'a mut Diagnostics,
    ) -> VolumeBinder<'a> {
        VolumeBinder { storage, node_zones, notes, claims: SortedMap::new(), mounting_pods: SortedMap::new() }
    }

    /// Counts the pods of a workload that mount each claim. All workloads must be counted before the first is bound.
    pub fn count_mounts(&mut self, key: &WorkloadKey, workload: &Workload) {
        for (name, _) in workload.pod.volumes.claims.iter().filter(|_| key.kind.scenario_list_key() == "deployments") {
            let pods = self.mounting_pods.entry((key.namespace.clone(), name.clone())).or_default();
            *pods = pods.saturating_add(workload.replicas.unwrap_or(1));
        }
    }

    /// Writes a workload's volumes to its scenario table, and records their claims. `name` is the workload's name in
    /// the scenario.
    pub fn bind(&mut self, key: &WorkloadKey, name: &str, workload: &mut Workload) {
        let pod = &mut workload.pod;
        if let Some(SourceLine(line)) = pod.volumes.classless_ephemeral_volume_line {
            self.notes.warn(DiagnosticKind::UnboundClaim, line, &pod.diagnostics.display_name, UNBOUND_CLAIM_WARNING);
        }
        for (name, line, driver) in pod.volumes.inline_shares.clone() {
            pod.volumes.mounts.push(Mount { name, line, backing: self.storage.backing_of_inline(&driver) });
        }
        if key.kind == WorkloadKind::StatefulSet {
            self.bind_stateful_set_claims(key, name, pod);
        }
        for (name, SourceLine(line)) in &pod.volumes.claims.clone() {
            let Some(claim) = self.resolve_zonal_claim(key, name, None, *line, pod) else { continue };
            if key.kind == WorkloadKind::DaemonSet {
                pod.diagnostics.add_unmodelled_feature("DaemonSet: the zone of its PersistentVolumeClaim", *line);
                continue;
            }
            if workload.replicas.unwrap_or(1) > 1 && self.storage.claim(&key.namespace, name).is_some() {
                let text = "the replicas share one EBS volume, which can attach to only one node; the simulation only keeps \
                     them in the volume's zone";
                self.notes.warn(DiagnosticKind::SharedClaim, *line, &pod.diagnostics.display_name, text);
            }
            pod.scenario_table.append_to_text_list("volume_claims", *line, name);
            let zone = claim.zone.clone();
            let listed = self.claims.entry((key.namespace.clone(), name.clone())).or_insert(claim);
            listed.zone = listed.zone.take().or(zone);
        }
    }

    /// Writes the volume size per pod to a StatefulSet's table. Also records each per-pod claim whose zone is known.
    fn bind_stateful_set_claims(&mut self, key: &WorkloadKey, name: &str, pod: &mut Pod) {
        let volumes = pod.volumes.clone();
        // Collect the claims that belong to a single pod, keyed by the pod's ordinal. Such a claim was created from
        // `volumeClaimTemplates`, or a running pod mounts it although the pod template does not.
        let mut owned: SortedMap<(u64, String), Option<&Claim>> = SortedMap::new();
        for observed_pod in &pod.observed_pods {
            let exclusive = observed_pod
                .volume_claims
                .iter()
                .filter(|claim| volumes.claims.iter().all(|(shared, _)| shared != *claim));
            owned.extend(exclusive.filter_map(|claim| Some(((observed_pod.ordinal?, claim.clone()), None))));
        }
        let mut declared_bytes = None;
        for (template_name, template) in &volumes.claim_templates {
            let prefix = format!("{template_name}-{}-", key.name);
            let existing = self.storage.claim_names_with_prefix(&key.namespace, &prefix);
            let observed: Vec<String> = owned.keys().map(|(_, claim)| claim.clone()).collect();
            for claim in existing.chain(observed.iter().map(String::as_str)) {
                let ordinal = claim.strip_prefix(&prefix).and_then(|suffix| suffix.parse::<u64>().ok());
                let ordinal = ordinal.and_then(|ordinal| ordinal.checked_sub(volumes.first_ordinal));
                owned.extend(ordinal.map(|ordinal| ((ordinal, claim.to_owned()), Some(template))));
            }
            if self.mount(key, &format!("{template_name}-{}", key.name), template, pod) {
                declared_bytes = Some(template.size_bytes.saturating_add(declared_bytes.unwrap_or(0)));
                self.restrict_to_storage_class_zones(template, pod);
            }
        }
        let line = volumes
            .claim_templates
            .values()
            .next()
            .map_or(pod.scenario_table.line(), |template| template.source_line.0);
        let mut bytes_by_ordinal: SortedMap<u64, u64> = SortedMap::new();
        let has_existing = !owned.is_empty();
        for ((ordinal, claim_name), template) in owned {
            let Some(claim) = self.resolve_zonal_claim(key, &claim_name, template, line, pod) else { continue };
            let bytes = bytes_by_ordinal.entry(ordinal).or_default();
            *bytes = bytes.saturating_add(claim.bytes);
            if claim.zone.is_some() {
                let stateful_pod = Some((name.to_owned(), ordinal));
                self.claims.insert(
                    (key.namespace.clone(), claim_name),
                    ZonalClaim { stateful_set_pod: stateful_pod, ..claim },
                );
            }
        }
        // If claims already exist, use their size instead of the size in `volumeClaimTemplates`.
        let bytes = if has_existing { bytes_by_ordinal.into_values().max() } else { declared_bytes };
        if let Some(bytes) = bytes {
            pod.scenario_table.set_text("volume", line, format_bytes(bytes));
        }
    }

    /// Returns the PersistentVolumeClaim `name` if its volume is confined to one zone. For a claim that is not in the
    /// input, the claim template `template` is used instead. Without a template, an EBS volume is assumed, unless
    /// many pods mount the claim.
    fn resolve_zonal_claim(
        &mut self,
        key: &WorkloadKey,
        name: &str,
        template: Option<&Claim>,
        line: Line,
        pod: &mut Pod,
    ) -> Option<ZonalClaim> {
        let mounting = pod
            .observed_pods
            .iter()
            .filter(|observed_pod| observed_pod.volume_claims.iter().any(|claim| claim == name));
        let zone_of_pod = mounting.filter_map(|observed_pod| self.zone_of_node(observed_pod.node.as_ref()?)).min();
        if let Some(claim) = self.storage.claim(&key.namespace, name).filter(|claim| claim.is_unbindable) {
            self.notes.warn(
                DiagnosticKind::IncompleteObject,
                claim.source_line.0,
                &pod.diagnostics.display_name,
                UNBOUND_CLAIM_WARNING,
            );
        }
        let Some(claim) = self.storage.claim(&key.namespace, name).or(template) else {
            let object_name = format!("PersistentVolumeClaim {}/{name}", key.namespace);
            if self.mounting_pods.get(&(key.namespace.clone(), name.to_owned())) > Some(&PODS_ON_ONE_VOLUME_MAX) {
                let text = "the claim is not in the input, and so many pods mount it that it is assumed to be a shared \
                            file system such as EFS";
                self.notes.warn(DiagnosticKind::Assumption, line, &object_name, text);
                let backing = Backing::Unknown("its claim is not in the input".to_owned());
                pod.volumes.mounts.push(Mount { name: name.to_owned(), line: SourceLine(line), backing });
                return None;
            }
            let text = "the claim is mounted but not in the input, so it is assumed to be an EBS volume, which keeps its \
                 pods in one zone. Add the claim and its StorageClass";
            let assumption = Diagnostic::new(DiagnosticKind::AssumedVolume, "", object_name, text);
            self.notes.warnings.push((line, assumption.about(format!("{}/{}", key.namespace, key.name))));
            pod.volumes.mounts.push(Mount { name: name.to_owned(), line: SourceLine(line), backing: Backing::Disk });
            return Some(ZonalClaim { line, bytes: 1 << 30, zone: zone_of_pod, stateful_set_pod: None });
        };
        if !self.mount(key, name, claim, pod) {
            return None;
        }
        let selected = claim.selected_node.as_ref().and_then(|node| self.zone_of_node(node));
        let zone = self.storage.bound_volume_zone(&key.namespace, name, claim).or(zone_of_pod).or(selected);
        if zone.is_none() {
            self.restrict_to_storage_class_zones(claim, pod);
        }
        Some(ZonalClaim { line: claim.source_line.0, bytes: claim.size_bytes, zone, stateful_set_pod: None })
    }

    /// Records that a pod mounts a claim, and returns whether its volume keeps the pod in one zone.
    fn mount(&mut self, key: &WorkloadKey, name: &str, claim: &Claim, pod: &mut Pod) -> bool {
        let backing = self.storage.backing(&key.namespace, name, claim, &pod.diagnostics.display_name, self.notes);
        pod.node_features.volume_types.extend(self.storage.volume_type(&key.namespace, name, claim).map(str::to_owned));
        let is_disk = backing == Backing::Disk;
        pod.volumes.mounts.push(Mount { name: name.to_owned(), line: claim.source_line, backing });
        is_disk
    }

    fn zone_of_node(&self, node: &String) -> Option<String> {
        self.node_zones.get(node).cloned().flatten()
    }

    /// Restricts a pod to the zones in which the claim's StorageClass may create a volume.
    fn restrict_to_storage_class_zones(&self, claim: &Claim, pod: &mut Pod) {
        let values = self.storage.allowed_zones(claim);
        let requirement = NodeRequirement { key: ZONE_LABEL.to_owned(), operator: Operator::In, values };
        if !requirement.values.is_empty() && !pod.node_constraints.extra_requirements.contains(&requirement) {
            pod.node_constraints.extra_requirements.push(requirement);
        }
    }

    /// Returns the `volume_claims` tables.
    pub fn into_tables(self) -> Vec<Table> {
        let table = |((namespace, name), claim): ((String, String), ZonalClaim)| {
            let (line, mut table) = (claim.line, Table::new(claim.line));
            table.set_text("name", line, name).set_text("namespace", line, namespace).set_text(
                "size",
                line,
                format_bytes(claim.bytes),
            );
            if let Some(zone) = claim.zone {
                table.set_text("zone", line, zone);
            }
            if let Some((stateful_set, ordinal)) = claim.stateful_set_pod {
                table.set_text("stateful_set", line, stateful_set).set_integer("ordinal", line, ordinal);
            }
            table.normalize_for_list("volume_claims").0
        };
        self.claims.into_iter().map(table).collect()
    }
}
