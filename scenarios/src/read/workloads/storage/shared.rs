//! Finds what holds a volume's data, and makes a workload need storage that can fail while its pods run.
//!
//! That pods in every zone can mount a volume does not mean that it survives a zone. Only the drivers here are known.
//! Sources: the user guides of Amazon EFS ("Availability and durability"), FSx for Lustre, FSx for OpenZFS, File Cache and S3.

use super::super::addresses::AddressResolver;
use super::super::field_cursor::FieldCursor;
use super::super::pod::SourceLine;
use super::super::registry::{Workload, WorkloadKey};
use super::super::scenario_tables::BackendIndex;
use super::super::traffic::Routes;
use crate::known::aws_hosts::ONE_ZONE_BUCKET_SUFFIX;
use crate::resolve::scenario::defects::MOUNTED;
use crate::tables::account::Fate;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use crate::text::yaml::truncate_for_message;
use sim_eks::objects::{Defect, DefectKind, Severity};
use sim_eks::platform::Need;
use sim_kernel::SortedMap;

const EBS_DRIVERS: [&str; 3] = ["ebs.csi.aws.com", "ebs.csi.eks.amazonaws.com", "kubernetes.io/aws-ebs"];
const NFS_DRIVER: &str = "nfs.csi.k8s.io";

/// What holds a volume's data.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::read::workloads) enum Backing {
    /// A disk that keeps its pods in its zone.
    Disk,
    /// A service of AWS in several zones, by its name.
    Regional(&'static str),
    /// A file system that pods in any zone mount, and that fails with its own zone. That zone may be unknown.
    OneZone(&'static str, Option<String>),
    /// An NFS server, by its name or address.
    Server(String),
    /// The string says why it is unknown.
    Unknown(String),
}

/// A volume of a workload.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::read::workloads) struct Mount {
    /// The name of the claim, or of the volume in the pod's spec.
    pub name: String,
    pub line: SourceLine,
    pub backing: Backing,
}

/// A storage driver, with the settings that show where it keeps the data.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::read::workloads) struct Driver {
    pub name: String,
    /// The NFS server, the ID of an EFS file system, the name of a bucket or the deployment type of FSx.
    location: Option<String>,
    /// The type of its volumes, if a platform that has the driver may still lack them, or the other way round.
    special_type: Option<&'static str>,
}

impl Driver {
    /// Returns the name under which a platform's description has its volumes.
    pub fn volume_type(&self) -> &str {
        self.special_type.unwrap_or(&self.name)
    }

    pub fn of_class(class: FieldCursor<'_>) -> Driver {
        let location =
            ["server", "fileSystemId", "DeploymentType"].iter().find_map(|key| class.at("parameters")?.text(key));
        let name = class.text("provisioner").unwrap_or_default().to_owned();
        let is_dynamic_efs = name == "efs.csi.aws.com" && class.text("parameters.provisioningMode").is_some();
        let special_type = is_dynamic_efs.then_some(Need::DYNAMIC_EFS_VOLUME);
        Driver { name, location: location.map(str::to_owned), special_type }
    }

    /// Reads the spec of a PersistentVolume, or an entry of a pod's `volumes`.
    pub fn of_volume(volume: FieldCursor<'_>) -> Driver {
        let attribute = |key: &str| volume.at("csi.volumeAttributes")?.text(key);
        let (name, location) = match volume.text("csi.driver") {
            _ if volume.get("nfs").is_some() => (NFS_DRIVER, volume.text("nfs.server")),
            _ if volume.get("awsElasticBlockStore").is_some() => (EBS_DRIVERS[0], None),
            Some(name @ "efs.csi.aws.com") => (
                name,
                volume.text("csi.volumeHandle").and_then(|it| it.split(':').find(|part| part.starts_with("fs-"))),
            ),
            name => (name.unwrap_or_default(), attribute("server").or_else(|| attribute("bucketName"))),
        };
        Driver {
            name: name.to_owned(),
            location: location.map(str::to_owned),
            special_type: volume.get("nfs").map(|_| "nfs"),
        }
    }

    pub fn with_defaults_of(&self, class: Option<&Driver>) -> Driver {
        let of_class = class.filter(|class| class.name == self.name).and_then(|class| class.location.clone());
        Driver { location: self.location.clone().or(of_class), ..self.clone() }
    }

    pub fn is_unknown(&self) -> bool {
        matches!(self.backing(&SortedMap::new()), Backing::Unknown(_))
    }

    /// `file_systems` has the zone of each EFS file system that the input describes.
    pub fn backing(&self, file_systems: &SortedMap<String, Option<String>>) -> Backing {
        let location = self.location.as_deref().unwrap_or_default();
        let efs = |id: &str| match file_systems.get(id) {
            Some(Some(zone)) => Backing::OneZone("One Zone EFS", Some(zone.clone())),
            Some(None) => Backing::Regional("EFS"),
            None => Backing::Regional("EFS, assumed to be Regional"),
        };
        match self.name.as_str() {
            name if EBS_DRIVERS.contains(&name) => Backing::Disk,
            "efs.csi.aws.com" => efs(location),
            NFS_DRIVER if location.starts_with("fs-") && location.contains(".efs.") => {
                efs(location.split('.').next().unwrap_or_default())
            }
            NFS_DRIVER if !location.is_empty() => Backing::Server(location.to_ascii_lowercase()),
            "s3.csi.aws.com" if location.ends_with(ONE_ZONE_BUCKET_SUFFIX) => {
                Backing::OneZone("S3 Express One Zone", None)
            }
            "s3.csi.aws.com" => Backing::Regional("S3"),
            "fsx.csi.aws.com" => Backing::OneZone("FSx for Lustre", None),
            "filecache.csi.aws.com" => Backing::OneZone("File Cache", None),
            "fsx.openzfs.csi.aws.com" if location.contains("MULTI_AZ") => Backing::Regional("Multi-AZ FSx for OpenZFS"),
            "fsx.openzfs.csi.aws.com" if location.contains("SINGLE_AZ") => {
                Backing::OneZone("Single-AZ FSx for OpenZFS", None)
            }
            name => Backing::Unknown(format!("the zones of its driver {} are unknown", truncate_for_message(name))),
        }
    }
}

/// Gives each volume its fate. Returns the entries of the scenario's `dependencies` and `calls` for those that can fail.
pub(in crate::read::workloads) fn link(
    workloads: &[(WorkloadKey, Workload)],
    backends: &BackendIndex,
    (resolver, routes): (&AddressResolver, &Routes),
    diagnostics: &mut Diagnostics,
) -> [(&'static str, Vec<Table>); 2] {
    let (mut dependencies, mut calls) = (SortedMap::new(), SortedMap::new());
    for (index, (key, workload)) in workloads.iter().enumerate() {
        for Mount { name, line: SourceLine(line), backing } in &workload.pod.volumes.mounts {
            let (line, caller) = (*line, backends.get(index).map(|it| &it.name));
            let mut needed = None;
            let (fate, reason) = match backing {
                Backing::Disk => (Fate::Simulated, "a disk in one zone".to_owned()),
                Backing::Regional(service) => (Fate::RunByAws, (*service).to_owned()),
                Backing::OneZone(service, zone) => {
                    let (name, mut table) = (format!("{}-{name}-storage", key.namespace), Table::new(line));
                    table.set_text("name", line, &name).set_text("type", line, "zonal");
                    zone.iter().for_each(|zone| _ = table.set_text("zone", line, zone));
                    dependencies.extend(caller.map(|_| (name.clone(), table)));
                    needed = Some(name);
                    (Fate::Simulated, format!("{service}, which fails with its zone"))
                }
                Backing::Server(host) => {
                    let service =
                        resolver.service_at(host, &key.namespace).filter(|it| routes.simulated_services.contains(*it));
                    needed = service.map(|(namespace, name)| format!("{namespace}/{name}"));
                    match &needed {
                        Some(service) => (Fate::Simulated, format!("NFS from the Service {service}")),
                        None => (Fate::Unresolved, "its NFS server is not in the input".to_owned()),
                    }
                }
                Backing::Unknown(reason) => (Fate::Unresolved, reason.clone()),
            };
            if let Some((from, to)) = caller.zip(needed) {
                let (name, mut table) = (format!("{from}-mounts-{name}"), Table::new(line));
                table.set_text("name", line, &name).set_text("from", line, from).set_text("to", line, to);
                table.set_text("connections", line, "pooled");
                calls.insert(name, table);
            }
            if let Some(caller) = caller.filter(|_| fate == Fate::Unresolved) {
                let object = format!("{}/{}", key.namespace, caller.rsplit('/').next().unwrap_or(caller));
                let text =
                    format!("{object} mounts the volume {name}, which is assumed never to fail, because {reason}");
                let mut defect = Defect::new(DefectKind::UnknownDependency, object, Severity::Named, text);
                defect.reason = MOUNTED.to_owned();
                diagnostics.add_defect(line, defect);
            }
            diagnostics.account.add(format!("the volume {}/{name}", key.namespace), line, fate, reason);
        }
    }
    [("dependencies", dependencies.into_values().collect()), ("calls", calls.into_values().collect())]
}
