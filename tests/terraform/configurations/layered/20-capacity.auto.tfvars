nodes_per_zone = 2
labels         = { cost-center = 42 }
