# Fargate only, in a VPC without a route to the internet.

terraform {
  required_providers {
    aws = { source = "hashicorp/aws", version = "~> 6.0" }
  }
}

provider "aws" {
  region = var.region
}

variable "name" {
  type    = string
  default = "payments"
}

variable "region" {
  type    = string
  default = "eu-central-1"
}

variable "extra_endpoints" {
  type    = set(string)
  default = ["logs", "sts"]
}

variable "selectors" {
  type = any
  default = [
    { profile = "system", namespace = "kube-system" },
    { profile = "apps", namespace = "payments-*" },
    { profile = "apps", namespace = "default", labels = { fargate = true } },
  ]
}

resource "aws_eks_cluster" "main" {
  name     = var.name
  role_arn = aws_iam_role.cluster.arn
  version  = "1.34"
  vpc_config {
    subnet_ids              = values(aws_subnet.private)[*].id
    endpoint_private_access = true
    endpoint_public_access  = false
  }
  depends_on = [aws_iam_role_policy_attachment.cluster]
}

resource "aws_eks_fargate_profile" "main" {
  for_each               = { for selector in var.selectors : selector.profile => selector... }
  cluster_name           = aws_eks_cluster.main.name
  fargate_profile_name   = each.key
  pod_execution_role_arn = aws_iam_role.pod.arn
  subnet_ids             = values(aws_subnet.private)[*].id
  dynamic "selector" {
    for_each = each.value
    content {
      namespace = selector.value.namespace
      labels    = try(selector.value.labels, null)
    }
  }
}

locals {
  addons = {
    kube-proxy = null
    coredns = {
      computeType  = "Fargate"
      replicaCount = length(aws_subnet.private)
      resources    = { requests = { cpu = "250m", memory = "256M" }, limits = { memory = "256M" } }
    }
  }
}

resource "aws_eks_addon" "main" {
  for_each                    = local.addons
  cluster_name                = aws_eks_cluster.main.name
  addon_name                  = each.key
  configuration_values        = each.value == null ? null : jsonencode(each.value)
  resolve_conflicts_on_create = "OVERWRITE"
  depends_on                  = [aws_eks_fargate_profile.main, aws_vpc_endpoint.interface, aws_vpc_endpoint.s3]
}
