variable "name" {
  type    = string
  default = "shop"
}

variable "region" {
  type    = string
  default = "us-east-1"
}

variable "single_nat_gateway" {
  type    = bool
  default = false
}

variable "endpoint_private_access" {
  type    = bool
  default = true
}

variable "endpoint_public_access" {
  type    = bool
  default = true
}

variable "instance_type" {
  type    = string
  default = "m6i.xlarge"
}

variable "min_size" {
  type    = number
  default = 6
}

variable "desired_size" {
  type    = number
  default = 6
}

variable "max_size" {
  type    = number
  default = 12
}
