//! What the account pays.

use super::*;

groups! {
    /// What the account pays. Prices are those of us-east-1; other regions have their own, from AWS's price lists.
    cost: CostParameters {
        date: Date = "2026-12-18", "", Documented, "awsdocs/amazon-eks-user-guide latest/ug/versioning/kubernetes-versions.adoc: the day of this release, on which the release calendar was read", "The day of the run, all of it: it decides whether the Kubernetes version is in standard or in extended support.";
        month: SimDuration = "730h", "1h..744h", Documented, "https://calculator.aws/: 8,760 hours in twelve months", "The length of the month to which costs are scaled.";
        other_regions: Override = "auto", "0..10", Documented, "lamngockhuong/aws-price lib/data/pricing (AWS's public price lists): the prices of each region; where it has none, the median of 16 regions beside us-east-1", "Prices of every region but us-east-1, as a multiple of what that asks; auto: each region's own list prices. 0: nothing is assumed where the list has no price.";
        spot_share: Override = "auto", "0..1", Documented, "alexei-led/spotinfo internal/spot/data/spot-advisor-data.json (the AWS Spot advisor of 2025-06-28), by instance type and region; 0.4 where it has none (skypilot-org/skypilot-catalog catalogs/v8/aws/vms.csv: mostly 53 to 67 % off)", "Price of a Spot instance as a share of its On-Demand price; auto: what is typical of its type in the region.";
        instance_prices: InstancePrices = "none", "", Inferred, "assumed: no prices of one's own", "On-Demand prices of your own for an hour, by instance type, such as `m5.large 0.081`; `--prices FILE` reads them from a CSV. They take the place of AWS's list prices.";
        discount: f64 = "0", "0..1", Inferred, "assumed: no agreement with AWS", "What an agreement with AWS takes off the On-Demand price of instances, Savings Plans included; not off Spot instances.";
        savings_plans: SavingsPlans = "none", "", Inferred, "assumed: no commitment", "Share of the On-Demand instances that each Savings Plan covers, such as `compute-1y 60%, instance-3y 20%`. It follows the number of instances: a commitment that is not used up is not billed.";
        compute_plan_1y: f64 = "0.27", "0..1", Inferred, "yeo/ec2.shop data/ec2 (April 2025): convertible reservations of a year, nothing upfront, of m, c and r instances cost 24 to 28 % less", "What a Compute Savings Plan of 1 year takes off the On-Demand price.";
        compute_plan_3y: f64 = "0.48", "0..1", Inferred, "yeo/ec2.shop data/ec2 (April 2025): convertible reservations of three years, nothing upfront, of m, c and r instances cost 48 to 52 % less", "What a Compute Savings Plan of 3 years takes off the On-Demand price.";
        instance_plan_1y: f64 = "0.34", "0..1", Inferred, "yeo/ec2.shop data/ec2 (April 2025): standard reservations of a year, nothing upfront, of m, c and r instances cost 34 to 38 % less", "What an EC2 Instance Savings Plan of 1 year takes off the On-Demand price.";
        instance_plan_3y: f64 = "0.55", "0..1", Inferred, "yeo/ec2.shop data/ec2 (April 2025): standard reservations of three years, nothing upfront, of m, c and r instances cost 55 to 57 % less", "What an EC2 Instance Savings Plan of 3 years takes off the On-Demand price.";
        auto_mode_share: f64 = "0.12", "0..1", Measured, "lamngockhuong/aws-price lib/data/pricing (AWS's public price list for EKS): 12 % of the On-Demand price for each of 2,170 m, c and r types in five regions", "EKS Auto Mode's fee for an instance as a share of its On-Demand price, also where it is a Spot instance.";
        instance_minimum: SimDuration = "60s", "0s..1h", Documented, "https://aws.amazon.com/ec2/pricing/on-demand/: Linux by the second, a minute at least", "Time that an instance is billed for at least.";
        volume_gib: u64 = "80", "0..16384", Documented, "eksctl-io/eksctl pkg/apis/eksctl.io/v1alpha5/defaults.go: volumeSize", "Size of a node's root volume where the cluster's file has none.";
        volume_gb_month: Price = "us-east-1 0.08", "0..1000", Documented, "yeo/ec2.shop data/ebs/ebs.json (AWS's price list for EBS): gp3 with 3,000 IOPS and 125 MiB/s", "Price of a GiB of root volume for a month.";
        nat_gateway_hour: Price = "us-east-1 0.045", "0..1000", Documented, "https://aws.amazon.com/vpc/pricing/: us-east-1; other regions by their own price lists", "Price of a NAT gateway for an hour.";
        nat_gb: Price = "us-east-1 0.045", "0..1000", Documented, "https://aws.amazon.com/vpc/pricing/: as much as an hour, in every region", "Price of a GB that a NAT gateway processes.";
        nat_gb_per_hour: f64 = "1", "0..1000000", Inferred, "assumed: logs and calls to AWS APIs and the internet; not simulated", "GB an hour through all NAT gateways together, besides the simulated image pulls.";
        vpc_endpoint_hour: Price = "us-east-1 0.01", "0..1000", Documented, "https://aws.amazon.com/privatelink/pricing/: for each endpoint and zone; gateway endpoints (S3) are free", "Price of an interface endpoint in one zone for an hour.";
        public_address_hour: Price = "0.005", "0..1000", Documented, "https://aws.amazon.com/vpc/pricing/: public IPv4 addresses, in use or not", "Price of a public IPv4 address for an hour: of nodes in public subnets, and of NAT gateways.";
        load_balancers: u64 = "0", "0..10000", Inferred, "assumed: none but those that get simulated traffic", "Load balancers that the account pays for, beside those that get simulated traffic.";
        load_balancer_hour: Price = "us-east-1 0.0225", "0..1000", Documented, "https://aws.amazon.com/elasticloadbalancing/pricing/: Application and Network Load Balancers", "Price of a load balancer for an hour, without its capacity units.";
        alb_unit_hour: Price = "0.008", "0..1000", Documented, "https://aws.amazon.com/elasticloadbalancing/pricing/: us-east-1, taken for all regions", "Price of an ALB's capacity unit for an hour.";
        alb_unit_connections: f64 = "25", "1..1000000", Documented, "https://aws.amazon.com/elasticloadbalancing/pricing/", "New connections a second in an ALB's capacity unit, which also covers 1 GB an hour.";
        nlb_unit_hour: Price = "0.006", "0..1000", Documented, "https://aws.amazon.com/elasticloadbalancing/pricing/: us-east-1, taken for all regions", "Price of an NLB's capacity unit for an hour.";
        nlb_unit_connections: f64 = "800", "1..1000000", Documented, "https://aws.amazon.com/elasticloadbalancing/pricing/", "New TCP connections a second in an NLB's capacity unit, which also covers 1 GB an hour.";
        classic_hour: Price = "0.025", "0..1000", Documented, "https://aws.amazon.com/elasticloadbalancing/pricing/: us-east-1, taken for all regions", "Price of a Classic Load Balancer for an hour.";
        classic_gb: Price = "0.008", "0..1000", Documented, "https://aws.amazon.com/elasticloadbalancing/pricing/: us-east-1, taken for all regions", "Price of a GB through a Classic Load Balancer.";
        cross_zone_gb: Price = "0.01", "0..1000", Documented, "https://aws.amazon.com/ec2/pricing/on-demand/: data transfer between zones, billed to both sides", "Price of a GB between zones, for each of its two sides.";
        pod_gb_per_hour: f64 = "1", "0..1000000", Inferred, "assumed: metrics, logs and requests that are not simulated", "GB an hour between pods, beside simulated traffic; as much of it crosses zones as nodes are spread over them.";
        fargate_vcpu_hour: Price = "us-east-1 0.04048", "0..1000", Documented, "https://aws.amazon.com/fargate/pricing/: Linux on x86", "Price of a Fargate vCPU for an hour; with the memory's it also divides an instance's price between CPU and memory.";
        fargate_gb_hour: Price = "us-east-1 0.004445", "0..1000", Documented, "https://aws.amazon.com/fargate/pricing/: Linux on x86", "Price of a GB of Fargate memory for an hour.";
        fargate_minimum: SimDuration = "60s", "0s..1h", Documented, "https://aws.amazon.com/fargate/pricing/: by the second, a minute at least", "Time that a Fargate pod is billed for at least.";
        fargate_overhead_mib: u64 = "256", "0..4096", Documented, "awsdocs/amazon-eks-user-guide latest/ug/nodes/fargate-pod-configuration.adoc: kubelet, kube-proxy and containerd", "Memory that is added to a Fargate pod's requests before they are rounded up, MiB.";
    }
}
