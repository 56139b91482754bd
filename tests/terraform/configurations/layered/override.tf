variable "kubernetes_version" {
  default = "1.34"
}

locals {
  headroom = 4
}

# A nested block replaces the original whole, so endpoint_public_access returns to its default.
resource "aws_eks_cluster" "main" {
  vpc_config {
    subnet_ids              = values(aws_subnet.private)[*].id
    endpoint_private_access = true
    public_access_cidrs     = ["203.0.113.0/24"]
  }
}

resource "aws_eks_node_group" "main" {
  capacity_type = "ON_DEMAND"
  update_config {
    max_unavailable_percentage = 25
  }
}
