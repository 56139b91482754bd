//! The Pod Security Standards, as Pod Security Admission enforces them in a labeled Namespace.
//!
//! Source: Kubernetes, "Pod Security Standards". The rules on sysctls, SELinux and AppArmor are left out, because they
//! differ between versions.

use super::declarations::{nodes_at, text_at};
use crate::text::yaml::Node;

pub(super) const ENFORCE_LABEL: &str = "pod-security.kubernetes.io/enforce";
/// The capabilities that the baseline level allows a container to add.
const BASELINE_CAPABILITIES: &str =
    "AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD NET_BIND_SERVICE SETFCAP SETGID SETPCAP SETUID SYS_CHROOT";

/// A forbidden setting, with the first minor version of Kubernetes whose standards forbid it.
type Violation = (&'static str, u32);

/// The settings of a pod spec that each level forbids.
#[derive(Debug, Default)]
pub(super) struct Violations {
    baseline: Option<&'static str>,
    restricted: Vec<Violation>,
    /// The settings that the restricted level requires, and that a mutating webhook may still add.
    missing: Vec<Violation>,
}

impl Violations {
    pub fn of(spec: &Node) -> Violations {
        let containers = [nodes_at(spec, "containers"), nodes_at(spec, "initContainers")].concat();
        let values =
            |path: &str| Vec::from_iter(containers.iter().flat_map(|it| nodes_at(it, path)).filter_map(Node::text));
        // A container's setting overrides that of its pod.
        let setting =
            |path: &str| Vec::from_iter(containers.iter().map(|it| text_at(it, path).or(text_at(spec, path))));
        let added = values("securityContext.capabilities.add");
        let (non_root, seccomp) =
            (setting("securityContext.runAsNonRoot"), setting("securityContext.seccompProfile.type"));
        let escalation = setting("securityContext.allowPrivilegeEscalation");
        let drops_all =
            |it: &&Node| nodes_at(it, "securityContext.capabilities.drop").iter().any(|it| it.text() == Some("ALL"));
        let first = |rules: &[(bool, &'static str)]| rules.iter().find(|(is_broken, _)| *is_broken).map(|(_, it)| *it);
        let broken =
            |rules: &[(bool, &'static str, u32)]| Vec::from_iter(rules.iter().filter(|it| it.0).map(|it| (it.1, it.2)));
        let mut violations = Violations {
            baseline: first(&[
                (values("securityContext.privileged").contains(&"true"), "a privileged container"),
                (
                    ["hostNetwork", "hostPID", "hostIPC"].iter().any(|it| text_at(spec, it) == Some("true")),
                    "a host namespace",
                ),
                (nodes_at(spec, "volumes.hostPath").iter().any(|it| !it.is_null()), "a hostPath volume"),
                (values("ports.hostPort").iter().any(|port| *port != "0"), "a hostPort"),
                (
                    added.iter().any(|it| BASELINE_CAPABILITIES.split(' ').all(|known| known != *it)),
                    "an added capability",
                ),
                (seccomp.contains(&Some("Unconfined")), "the seccomp profile Unconfined"),
            ]),
            restricted: broken(&[
                (escalation.contains(&Some("true")), "privilege escalation", 8),
                (non_root.contains(&Some("false")), "the user root", 0),
                (setting("securityContext.runAsUser").contains(&Some("0")), "the user root", 23),
                (added.iter().any(|it| *it != "NET_BIND_SERVICE"), "an added capability", 22),
                (nodes_at(spec, "volumes.nfs").iter().any(|it| !it.is_null()), "an NFS volume", 0),
            ]),
            missing: broken(&[
                (non_root.contains(&None), "a container without runAsNonRoot", 0),
                (escalation.contains(&None), "a container without allowPrivilegeEscalation: false", 8),
                (!containers.iter().all(drops_all), "a container that does not drop all capabilities", 22),
                (seccomp.contains(&None), "a container without a seccomp profile", 19),
            ]),
        };
        if text_at(spec, "os.name") == Some("windows") {
            violations.missing.clear();
        }
        violations
    }

    /// Returns what `level` forbids in the version `minor`, or else in the latest.
    /// `is_complete` says that the pods will have no settings beyond their template's.
    pub fn at_level(&self, level: &str, minor: Option<u32>, is_complete: bool) -> Option<&'static str> {
        match level {
            "baseline" => self.baseline,
            "restricted" => {
                let mut all = self.restricted.iter().chain(if is_complete { &self.missing[..] } else { &[] });
                self.baseline.or(all.find(|(_, since)| minor.is_none_or(|minor| minor >= *since)).map(|it| it.0))
            }
            _ => None,
        }
    }
}
