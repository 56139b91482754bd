variable "zone" {
  type = object({ name = string, vpc_id = string, cidr = string })
}

resource "aws_subnet" "tier" {
  for_each          = zipmap(["private", "public"], cidrsubnets(var.zone.cidr, 1, 6))
  vpc_id            = var.zone.vpc_id
  availability_zone = var.zone.name
  cidr_block        = each.value
}

resource "aws_eip" "nat" {
  domain = "vpc"
}

resource "aws_nat_gateway" "main" {
  allocation_id = aws_eip.nat.id
  subnet_id     = aws_subnet.tier["public"].id
}

resource "aws_route_table" "private" {
  vpc_id = var.zone.vpc_id
  route {
    cidr_block     = "0.0.0.0/0"
    nat_gateway_id = aws_nat_gateway.main.id
  }
}

resource "aws_route_table_association" "private" {
  subnet_id      = aws_subnet.tier["private"].id
  route_table_id = aws_route_table.private.id
}

output "subnet_id" {
  value = aws_route_table_association.private.subnet_id
}
