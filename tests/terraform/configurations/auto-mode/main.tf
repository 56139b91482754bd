# Auto Mode with a database, a cache and a load balancer, and two providers with different default tags.

terraform {
  required_providers {
    aws = { source = "hashicorp/aws", version = "~> 6.0" }
  }
}

provider "aws" {
  region = "us-east-2"
  default_tags {
    tags = { Cluster = var.name, Tier = "shared" }
  }
}

provider "aws" {
  alias  = "edge"
  region = "us-east-2"
  default_tags {
    tags = { Tier = "edge" }
  }
}

variable "name" {
  type    = string
  default = "orders"
}

resource "aws_eks_cluster" "main" {
  name                          = var.name
  role_arn                      = aws_iam_role.cluster.arn
  version                       = "1.34"
  bootstrap_self_managed_addons = false
  access_config { authentication_mode = "API" }
  zonal_shift_config { enabled = true }
  compute_config {
    enabled       = true
    node_pools    = ["system", "general-purpose"]
    node_role_arn = aws_iam_role.node.arn
  }
  kubernetes_network_config {
    elastic_load_balancing { enabled = true }
  }
  storage_config {
    block_storage { enabled = true }
  }
  vpc_config {
    subnet_ids              = values(aws_subnet.private)[*].id
    endpoint_private_access = true
  }
  depends_on = [aws_iam_role_policy_attachment.cluster]
}
