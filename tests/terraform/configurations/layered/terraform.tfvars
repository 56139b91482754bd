region      = "ap-southeast-2"
environment = "test"
cidr        = "10.60.0.0/16"
labels      = { owner = "platform" }
