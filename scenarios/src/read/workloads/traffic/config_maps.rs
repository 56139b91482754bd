//! Stores the values of all ConfigMaps. Only the ConfigMaps of ingress-nginx and Istio are needed, but they cannot be
//! identified until all objects have been read.

use super::{FieldCursor, Line, NamespacedName};
use sim_kernel::SortedMap;

/// The maximum length in bytes of a stored value. Longer values are dropped, because they are typically dashboards,
/// scripts or certificates. The limit does not apply to Istio's `mesh` key.
const VALUE_BYTES_MAX: usize = 256;

/// The values of one ConfigMap by their keys.
pub(super) type ConfigMapData = SortedMap<String, (String, Line)>;

/// The imported ConfigMaps.
#[derive(Debug, Default)]
pub(super) struct ConfigMaps(SortedMap<NamespacedName, ConfigMapData>);

impl ConfigMaps {
    pub fn import(&mut self, name: NamespacedName, object: FieldCursor<'_>) {
        let entries = object.get("data").into_iter().flat_map(FieldCursor::entries);
        let values = entries.filter_map(|(key, part)| {
            let value = part.node.text().filter(|value| key == "mesh" || value.len() <= VALUE_BYTES_MAX)?;
            Some((key.to_owned(), (value.to_owned(), part.line())))
        });
        // Merge instead of replacing, because a cluster snapshot can split the keys of one ConfigMap over two files.
        self.0.entry(name).or_default().extend(values);
    }

    pub fn get(&self, name: &NamespacedName) -> Option<&ConfigMapData> {
        self.0.get(name)
    }
}
