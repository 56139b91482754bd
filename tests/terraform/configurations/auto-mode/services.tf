resource "aws_db_subnet_group" "main" {
  name       = var.name
  subnet_ids = values(aws_subnet.private)[*].id
}

resource "aws_db_instance" "main" {
  identifier                  = var.name
  engine                      = "postgres"
  instance_class              = "db.m6g.large"
  allocated_storage           = 100
  username                    = "orders"
  manage_master_user_password = true
  db_subnet_group_name        = aws_db_subnet_group.main.name
  vpc_security_group_ids      = [aws_eks_cluster.main.vpc_config[0].cluster_security_group_id]
}

resource "aws_elasticache_subnet_group" "main" {
  name       = var.name
  subnet_ids = values(aws_subnet.private)[*].id
}

resource "aws_elasticache_replication_group" "main" {
  replication_group_id = "${var.name}-cache"
  description          = "Shopping carts"
  node_type            = "cache.m6g.large"
  num_cache_clusters   = 2
  subnet_group_name    = aws_elasticache_subnet_group.main.name
  security_group_ids   = [aws_eks_cluster.main.vpc_config[0].cluster_security_group_id]
}

resource "aws_lb" "web" {
  provider           = aws.edge
  load_balancer_type = "network"
  subnets            = aws_subnet.public[*].id
}

resource "aws_lb_target_group" "web" {
  vpc_id   = aws_vpc.main.id
  port     = 30443
  protocol = "TCP"
}

resource "aws_lb_listener" "web" {
  load_balancer_arn = aws_lb.web.arn
  port              = 443
  protocol          = "TCP"
  default_action {
    type             = "forward"
    target_group_arn = aws_lb_target_group.web.arn
  }
}
