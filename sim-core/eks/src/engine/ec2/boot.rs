//! The time from an instance's launch until its kubelet registers, by AMI family and instance family, and the
//! extra time that some instances take to terminate.
//!
//! Not modelled: custom AMIs and user data scripts. Set `node_group.boot_time` to account for them.

use crate::engine::cluster::ClusterState;
use crate::ids::NodeId;
use crate::model::Model;
use crate::parameters::NodeGroupParameters;
use crate::plan::AmiFamily;
use sim_kernel::{Draw, SimDuration};

/// Draws the boot time of an instance. `family` is an instance family such as `c6id`.
pub fn boot_time(parameters: &NodeGroupParameters, ami: AmiFamily, family: &str, draw: &mut Draw) -> SimDuration {
    let ami_factor = match ami {
        AmiFamily::Windows => return parameters.boot_time_windows.duration(draw),
        AmiFamily::AmazonLinux2 => parameters.boot_factor_amazon_linux_2,
        AmiFamily::Bottlerocket => parameters.boot_factor_bottlerocket,
        AmiFamily::AmazonLinux2023 | AmiFamily::Ubuntu => 1.0,
    };
    let family_factor =
        if matches!(category_of(family), "i" | "im" | "is") { parameters.boot_factor_storage } else { 1.0 };
    let time = parameters.boot_time.duration(draw).scaled(ami_factor * family_factor);
    let has_raid = parameters.instance_store_raid && has_instance_store(family);
    time + if has_raid { parameters.raid_time.duration(draw) } else { SimDuration::ZERO }
}

/// Returns the letters before the generation of a family, such as `inf` for `inf2`.
fn category_of(family: &str) -> &str {
    family.split(|c: char| c.is_ascii_digit()).next().unwrap_or(family)
}

/// Returns whether a family has instance store volumes: the storage-optimized families, and those with a `d` attribute.
fn has_instance_store(family: &str) -> bool {
    let category = category_of(family);
    let attributes = family[category.len()..].trim_start_matches(|c: char| c.is_ascii_digit());
    matches!(category, "d" | "h" | "i" | "im" | "is") || attributes.contains('d')
}

/// Returns how much longer than `node_group.terminate_time` a node's instance takes to terminate.
pub(crate) fn termination_delay_of(model: &Model, cluster: &ClusterState, node: NodeId) -> SimDuration {
    let offering = model.cluster.find_offering(cluster.nodes[node.index()].offering);
    offering.map_or(SimDuration::ZERO, |offering| model.objects.instances.termination_delay(offering))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::Parameters;
    use sim_kernel::{RunKey, StreamId};

    fn boot_seconds(parameters: &NodeGroupParameters, ami: AmiFamily, family: &str) -> f64 {
        let mut draw = RunKey::new(1, 0).draw(StreamId::new("test/boot"), 0, 0);
        boot_time(parameters, ami, family, &mut draw).as_secs_f64()
    }

    #[test]
    fn boot_time_depends_on_ami_instance_family_and_raid() {
        let mut parameters = Parameters::default().still().node_group;
        assert_eq!(boot_seconds(&parameters, AmiFamily::AmazonLinux2023, "m5"), 33.0);
        assert!((boot_seconds(&parameters, AmiFamily::AmazonLinux2, "c6i") - 24.09).abs() < 0.01);
        assert_eq!(boot_seconds(&parameters, AmiFamily::AmazonLinux2023, "i3"), 66.0);
        assert_eq!(boot_seconds(&parameters, AmiFamily::AmazonLinux2023, "inf2"), 33.0);
        assert_eq!(boot_seconds(&parameters, AmiFamily::Windows, "m5"), 290.0);
        parameters.instance_store_raid = true;
        assert_eq!(boot_seconds(&parameters, AmiFamily::AmazonLinux2023, "c6id"), 41.0);
        assert_eq!(boot_seconds(&parameters, AmiFamily::AmazonLinux2023, "c6i"), 33.0);
    }

    #[test]
    fn instance_store_is_detected_from_the_family_name() {
        let have = ["i3", "i4i", "im4gn", "d3en", "m5d", "r6gd", "g4dn", "c5ad"];
        assert!(have.iter().all(|family| has_instance_store(family)));
        assert!(!["m5", "c6i", "r6g", "t3", "m7i-flex"].iter().any(|family| has_instance_store(family)));
    }
}
