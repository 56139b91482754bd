environment    = "prod"
nodes_per_zone = 3
