# Values from four tfvars files, an override file and YAML. Each file decides at least one value.

terraform {
  required_providers {
    aws = { source = "hashicorp/aws", version = "~> 6.0" }
  }
}

provider "aws" {
  region = var.region
}

locals {
  zones    = slice(formatlist("${var.region}%s", ["a", "b", "c"]), 0, var.zone_count)
  groups   = yamldecode(file("${path.module}/node-groups.yaml"))
  nodes    = var.zone_count * var.nodes_per_zone
  headroom = 1
}

resource "aws_eks_cluster" "main" {
  name     = "search-${var.environment}"
  role_arn = aws_iam_role.cluster.arn
  version  = var.kubernetes_version
  upgrade_policy {
    support_type = "STANDARD"
  }
  vpc_config {
    subnet_ids              = values(aws_subnet.private)[*].id
    endpoint_private_access = true
    endpoint_public_access  = false
  }
  depends_on = [aws_iam_role_policy_attachment.cluster]
}

resource "aws_eks_node_group" "main" {
  for_each               = { for name, group in local.groups : name => group if lookup(group, "enabled", true) }
  cluster_name           = aws_eks_cluster.main.name
  node_group_name_prefix = "${each.key}-"
  node_role_arn          = aws_iam_role.node.arn
  subnet_ids             = values(aws_subnet.private)[*].id
  capacity_type          = "SPOT"
  instance_types         = try(each.value.instance_types, null)
  disk_size              = lookup(each.value, "disk_size", null)
  labels                 = merge(var.labels, try(each.value.labels, {}))
  scaling_config {
    min_size     = var.zone_count
    desired_size = ceil(local.nodes * try(each.value.scale, 1))
    max_size     = local.nodes + local.headroom
  }
  depends_on = [aws_iam_role_policy_attachment.node, aws_route_table_association.private]
}
