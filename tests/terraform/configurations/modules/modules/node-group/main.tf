variable "cluster" {}

variable "group" {}

resource "aws_eks_node_group" "this" {
  cluster_name    = var.cluster.name
  node_group_name = "${var.cluster.name}-${var.group.name}"
  node_role_arn   = var.group.role_arn
  subnet_ids      = var.cluster.vpc_config[0].subnet_ids
  instance_types  = var.group.instance_types
  capacity_type   = var.group.capacity_type
  scaling_config {
    min_size     = var.group.size.min
    desired_size = var.group.size.min
    max_size     = coalesce(var.group.size.max, var.group.size.min * 2)
  }
  dynamic "taint" {
    for_each = var.group.taints
    content {
      key    = taint.key
      value  = taint.value.value
      effect = taint.value.effect
    }
  }
}

output "name" {
  value = aws_eks_node_group.this.node_group_name
}
