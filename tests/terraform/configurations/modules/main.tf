# Nested local modules with for_each, optional attributes and dynamic blocks.

terraform {
  required_providers {
    aws = { source = "hashicorp/aws", version = "~> 6.0" }
  }
}

provider "aws" {
  region = "eu-west-1"
}

variable "zones" {
  type    = map(number)
  default = { eu-west-1a = 0, eu-west-1b = 1, eu-west-1c = 2 }
}

variable "name" {
  type    = string
  default = null
}

resource "aws_vpc" "main" {
  cidr_block           = "10.20.0.0/16"
  enable_dns_hostnames = true
}

resource "aws_internet_gateway" "main" {
  vpc_id = aws_vpc.main.id
}

resource "aws_default_route_table" "public" {
  default_route_table_id = aws_vpc.main.default_route_table_id
  route {
    cidr_block = "0.0.0.0/0"
    gateway_id = aws_internet_gateway.main.id
  }
}

module "zone" {
  source     = "./modules/zone"
  for_each   = var.zones
  zone       = { name = each.key, vpc_id = aws_vpc.main.id, cidr = cidrsubnet(aws_vpc.main.cidr_block, 2, each.value) }
  depends_on = [aws_default_route_table.public]
}

module "cluster" {
  source     = "./modules/cluster"
  name       = var.name
  subnet_ids = [for zone in module.zone : zone.subnet_id]
  node_groups = {
    system = { instance_types = null, taints = { CriticalAddonsOnly = {} } }
    web    = { instance_types = ["c6i.xlarge"], size = { min = "6", max = 12 } }
    batch  = { capacity_type = "SPOT", size = { min = 1 }, taints = { dedicated = { value = "batch", effect = "NO_EXECUTE" } } }
  }
}

output "node_groups" {
  value = module.cluster.node_groups
}
