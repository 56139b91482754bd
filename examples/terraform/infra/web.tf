data "aws_eks_cluster_auth" "main" {
  name = aws_eks_cluster.main.name
}

provider "helm" {
  kubernetes = {
    host                   = aws_eks_cluster.main.endpoint
    cluster_ca_certificate = base64decode(aws_eks_cluster.main.certificate_authority[0].data)
    token                  = data.aws_eks_cluster_auth.main.token
  }
}

resource "helm_release" "web" {
  name             = "web"
  namespace        = "shop"
  create_namespace = true
  chart            = "${path.module}/../charts/web"
  values           = [yamlencode({ replicaCount = 3 })]
  depends_on       = [aws_eks_node_group.general]
}
