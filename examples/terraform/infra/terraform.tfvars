region                  = "eu-west-1"
single_nat_gateway      = false
endpoint_private_access = true
