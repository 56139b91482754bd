# Auto Scaling groups in public subnets, with labels and taints in their user data.

terraform {
  required_providers {
    aws = { source = "hashicorp/aws", version = "~> 6.0" }
  }
}

provider "aws" {
  region = "us-west-2"
}

variable "name" {
  type    = string
  default = "workers"
}

variable "pools" {
  type = map(object({ types = list(string), size = number, on_demand = number, taints = list(string) }))
  default = {
    web   = { types = ["m6i.xlarge", "m5.xlarge"], size = 6, on_demand = 100, taints = [] }
    batch = { types = ["c6i.2xlarge", "c5.2xlarge"], size = 3, on_demand = 0, taints = ["dedicated=batch:NoSchedule"] }
  }
}

resource "aws_eks_cluster" "main" {
  name     = var.name
  role_arn = aws_iam_role.cluster.arn
  version  = "1.32"
  access_config {
    authentication_mode = "API"
  }
  vpc_config {
    subnet_ids              = aws_subnet.public.*.id
    security_group_ids      = [aws_security_group.cluster.id]
    endpoint_private_access = true
  }
  depends_on = [aws_iam_role_policy_attachment.cluster]
}

resource "aws_launch_template" "pool" {
  for_each               = var.pools
  name                   = "${var.name}-${each.key}"
  image_id               = "resolve:ssm:/aws/service/eks/optimized-ami/${aws_eks_cluster.main.version}/amazon-linux-2/recommended/image_id"
  vpc_security_group_ids = [aws_security_group.node.id]
  user_data = base64encode(templatefile("${path.module}/user-data.sh.tftpl", {
    cluster = aws_eks_cluster.main.name
    labels  = { pool = each.key, spot = each.value.on_demand < 100 }
    taints  = each.value.taints
  }))
  iam_instance_profile {
    arn = aws_iam_instance_profile.node.arn
  }
  block_device_mappings {
    device_name = "/dev/xvda"
    ebs {
      volume_size = 80
    }
  }
}

resource "aws_autoscaling_group" "pool" {
  for_each            = var.pools
  name                = "${var.name}-${each.key}"
  min_size            = each.value.size
  max_size            = ceil(each.value.size * 1.5)
  desired_capacity    = each.key == "web" ? each.value.size : null
  vpc_zone_identifier = aws_subnet.public[*].id
  mixed_instances_policy {
    instances_distribution {
      on_demand_percentage_above_base_capacity = each.value.on_demand
    }
    launch_template {
      launch_template_specification {
        launch_template_id = aws_launch_template.pool[each.key].id
      }
      dynamic "override" {
        for_each = each.value.types
        content {
          instance_type = override.value
        }
      }
    }
  }
  instance_refresh {
    strategy = "Rolling"
    preferences {
      instance_warmup = 120
    }
  }
  tag {
    key                 = "kubernetes.io/cluster/${var.name}"
    value               = "owned"
    propagate_at_launch = true
  }
}
