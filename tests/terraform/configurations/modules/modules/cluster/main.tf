variable "name" {
  type     = string
  default  = "platform"
  nullable = false
}

variable "subnet_ids" {
  type = list(string)
}

variable "node_groups" {
  type = map(object({
    instance_types = optional(list(string), ["m6i.large"])
    capacity_type  = optional(string)
    size           = optional(object({ min = optional(number, 3), max = optional(number) }), {})
    taints         = optional(map(object({ value = optional(string), effect = optional(string, "NO_SCHEDULE") })), {})
  }))
}

resource "aws_iam_role" "cluster" {
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { Service = "eks.amazonaws.com" } }]
  })
}

resource "aws_iam_role_policy_attachment" "cluster" {
  role       = aws_iam_role.cluster.name
  policy_arn = "arn:aws:iam::aws:policy/AmazonEKSClusterPolicy"
}

resource "aws_iam_role" "node" {
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { Service = "ec2.amazonaws.com" } }]
  })
}

resource "aws_iam_role_policy_attachment" "node" {
  for_each   = toset(["AmazonEKSWorkerNodePolicy", "AmazonEKS_CNI_Policy", "AmazonEC2ContainerRegistryPullOnly"])
  role       = aws_iam_role.node.name
  policy_arn = "arn:aws:iam::aws:policy/${each.key}"
}

resource "aws_eks_cluster" "main" {
  name     = var.name
  role_arn = aws_iam_role.cluster.arn
  vpc_config {
    subnet_ids = var.subnet_ids
  }
  depends_on = [aws_iam_role_policy_attachment.cluster]
}

module "node_group" {
  source     = "../node-group"
  for_each   = var.node_groups
  cluster    = aws_eks_cluster.main
  group      = merge(each.value, { name = each.key, role_arn = aws_iam_role.node.arn })
  depends_on = [aws_iam_role_policy_attachment.node]
}

output "node_groups" {
  value = { for key, group in module.node_group : key => group.name }
}
