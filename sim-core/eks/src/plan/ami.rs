//! Node AMI families.

use serde::{Deserialize, Serialize};

/// The family of a node's AMI (eksctl's `amiFamily`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AmiFamily {
    /// Amazon Linux 2023, the EKS default.
    #[default]
    AmazonLinux2023,
    /// Amazon Linux 2.
    AmazonLinux2,
    /// Bottlerocket.
    Bottlerocket,
    /// Ubuntu for EKS.
    Ubuntu,
    /// Windows Server.
    Windows,
}

impl AmiFamily {
    /// Parses an eksctl `amiFamily`, such as `Ubuntu2404` or `BottlerocketFips`. Unknown names give the default.
    pub fn named(name: &str) -> Self {
        match name {
            "AmazonLinux2" => AmiFamily::AmazonLinux2,
            other if other.starts_with("Bottlerocket") => AmiFamily::Bottlerocket,
            other if other.starts_with("Ubuntu") => AmiFamily::Ubuntu,
            other if other.starts_with("Windows") => AmiFamily::Windows,
            _ => AmiFamily::AmazonLinux2023,
        }
    }

    /// Returns whether EKS publishes AMIs of this family for a minor version of Kubernetes. Source:
    /// <https://docs.aws.amazon.com/eks/latest/userguide/eks-ami-deprecation-faqs.html>.
    pub fn is_published_for(self, minor: u32) -> bool {
        self != AmiFamily::AmazonLinux2 || minor <= 32
    }

    /// Whether this is the default family.
    pub(crate) fn is_default(&self) -> bool {
        *self == AmiFamily::default()
    }
}
