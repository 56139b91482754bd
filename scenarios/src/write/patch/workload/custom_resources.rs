//! Edits the custom resources of PostgreSQL operators, from which the importer derives StatefulSets.

use super::super::editor::{EditRequest, EditResult, ManifestEditor, PatchError};
use crate::tables::manifests::value::{Value, map};
use sim_eks::objects::ZONE_LABEL;

/// The fields of a custom resource.
struct Fields {
    group: &'static str,
    kind: &'static str,
    replicas: &'static str,
    /// The pod label that has the resource's name.
    name_label: &'static str,
}

const RESOURCES: [Fields; 2] = [
    Fields { group: "postgresql.cnpg.io/", kind: "Cluster", replicas: "instances", name_label: "cnpg.io/cluster" },
    Fields { group: "acid.zalan.do/", kind: "postgresql", replicas: "numberOfInstances", name_label: "cluster-name" },
];

fn fields_of(object: &Value) -> Option<&'static Fields> {
    RESOURCES.iter().find(|it| object.kind() == it.kind && object.get("apiVersion").text().starts_with(it.group))
}

impl ManifestEditor<'_> {
    /// Applies a `--set` argument to the custom resource of a workload. Returns `None` if the workload has none.
    pub(super) fn edit_custom_resource(&mut self, target: &EditRequest<'_>) -> Option<EditResult> {
        let index = self.source_object_index(target.table_before, |object| fields_of(object).is_some()).ok()?;
        let (setting, resource) = (target.setting, &mut self.objects[index]);
        let fields = fields_of(resource)?;
        Some(match target.key_path {
            ["replicas"] => setting.parse_integer().map(|count| resource.set(&["spec", fields.replicas], count)),
            ["failsafe"] if fields.kind == "postgresql" => {
                resource.set(&["spec", "patroni", "failsafe_mode"], setting.value == "true");
                Ok(())
            }
            ["zone_skew"] => setting.parse_integer().map(|skew| {
                let selector = map([("matchLabels", map([(fields.name_label, resource.name().into())]))]);
                resource.list_mut(&["spec", "topologySpreadConstraints"]).push(map([
                    ("maxSkew", skew.into()),
                    ("topologyKey", ZONE_LABEL.into()),
                    ("whenUnsatisfiable", "DoNotSchedule".into()),
                    ("labelSelector", selector),
                ]));
            }),
            _ => Err(PatchError::Unsupported),
        })
    }
}
