//! Computes the cost of a run by applying the plan's prices to the usage in `Bill`. The results are line items and
//! metrics.
//!
//! A total is unknown if one of its line items has no price. The cost of idle capacity is part of the instance cost.

mod discounts;
mod traffic;

use crate::engine::metrics::bill::{BaselineBill, Bill, Meter, OfferingUsage};
use crate::measures::build_metric;
use crate::objects::DailyLoad;
use crate::parameters::CostParameters;
use crate::plan::{AwsService, NodeGroup, Offering, Plan};
use crate::prices::{Quote, Service};
use crate::quantity::{Price, counted};
use crate::record::BillLine;
use discounts::{Discounts, FARGATE, HourlyUsage, ON_DEMAND};
use sim_kernel::SimTime;
use sim_study::Metric;

/// The cost categories, named as in the `cost.*` metrics.
const COST_CATEGORIES: [&str; 9] = [
    "control_plane",
    "instances.on_demand",
    "instances.spot",
    "volumes",
    "nat_gateways",
    "vpc_endpoints",
    "public_addresses",
    "load_balancers",
    "cross_zone",
];
/// The name of the total over all categories.
const TOTAL_CATEGORY: &str = "total";
/// The name of the idle cost category. The idle cost is the part of the instance cost that pays for unrequested CPU and
/// memory.
const IDLE_CATEGORY: &str = "idle";
const SECONDS_PER_HOUR: f64 = 3600.0;

/// The cost of a run, and the baseline cost: the cost of the same cluster before the first fault or change.
pub struct RunCost {
    /// The bill of the run after its warm-up, line by line.
    pub lines: Vec<BillLine>,
    hours: f64,
    /// The bill lines of the period before the first fault or change, and the length of that period in hours. `None` if
    /// the run has no fault or change.
    baseline: Option<(Vec<BillLine>, f64)>,
    /// The cost of the one-off image pulls that `baseline` omits.
    baseline_pulls_usd: f64,
    /// The lines without one-off image pulls, if the run has any and has no baseline.
    recurring_lines: Option<Vec<BillLine>>,
    /// The lines of the mean hour of a day, if the run holds one level of a traffic curve.
    mean_hour: Option<Vec<BillLine>>,
}

impl RunCost {
    /// Computes the cost of a run that ends at `end`.
    pub fn of(bill: &Bill, baseline: Option<&BaselineBill>, plan: &Plan, end: SimTime) -> Self {
        let hours = hours_after_warm_up(plan, end);
        let mut cost = RunCost::from_lines(&bill_lines_for_period(bill, plan, end, hours), plan, end);
        match baseline {
            Some(baseline) => cost.set_baseline(baseline, plan),
            None => cost.recurring_lines = lines_without_one_off_pulls(bill, plan, end, hours),
        }
        cost
    }

    fn set_baseline(&mut self, baseline: &BaselineBill, plan: &Plan) {
        let hours = baseline.lasted.as_secs_f64() / SECONDS_PER_HOUR;
        let mut lines = bill_lines_for_period(&baseline.bill, plan, baseline.end, hours);
        if let Some(recurring) = lines_without_one_off_pulls(&baseline.bill, plan, baseline.end, hours) {
            let total = |lines: &[BillLine]| category_cost(TOTAL_CATEGORY, lines).unwrap_or(0.0);
            self.baseline_pulls_usd = total(&lines) - total(&recurring);
            lines = recurring;
        }
        self.baseline = Some((lines, hours));
    }

    /// Makes the monthly cost that of a whole day. `day` has its lines if the compute capacity changes in it. Call this
    /// before the cost of the traffic is added.
    pub(crate) fn follow_daily_load(&mut self, day: Option<&[BillLine]>) {
        let (lines, hours) = day.map_or(self.baseline_lines(), |lines| (lines, DailyLoad::HOURS as f64));
        let hourly = lines.iter().map(|line| BillLine { quantity: line.quantity / hours, ..line.clone() });
        self.mean_hour = (hours > 0.0).then(|| hourly.collect());
    }

    /// Returns the monthly cost of what runs at the end of a run.
    pub(crate) fn monthly_cost_at_end(bill: &Bill, plan: &Plan, end: SimTime) -> Metric {
        let hour = bill.for_next_hour(end);
        let hourly = category_cost(TOTAL_CATEGORY, &bill_lines_for_period(&hour.bill, plan, hour.end, 1.0));
        build_metric(
            "cost.month.end",
            hourly.map(|usd| usd * plan.parameters.cost.month.as_secs_f64() / SECONDS_PER_HOUR),
        )
    }

    fn from_lines(lines: &[BillLine], plan: &Plan, end: SimTime) -> Self {
        let hours = hours_after_warm_up(plan, end);
        RunCost {
            lines: lines.to_vec(),
            hours,
            baseline: None,
            baseline_pulls_usd: 0.0,
            recurring_lines: None,
            mean_hour: None,
        }
    }

    /// Returns the cost metrics: each category's cost during the run, the extra cost due to faults and changes, and
    /// each category's monthly cost.
    pub fn measures(&self, plan: &Plan) -> Vec<Metric> {
        let categories = || [TOTAL_CATEGORY].into_iter().chain(COST_CATEGORIES).chain([IDLE_CATEGORY]);
        let run = categories().map(|category| self.run_cost_metric(category));
        run.chain(self.incident_cost_metrics(plan))
            .chain(categories().map(|category| self.monthly_cost_metric(category, plan)))
            .collect()
    }

    /// Returns the run and monthly costs of Fargate and of the EKS Auto Mode fee, for clusters that use them.
    pub fn further_measures(&self, plan: &Plan) -> Vec<Metric> {
        let categories = [("fargate", !plan.cluster.fargate_profiles.is_empty()), ("auto_mode", plan.has_auto_mode())];
        let categories = categories.into_iter().filter(|(_, is_used)| *is_used);
        categories
            .flat_map(|(category, _)| [self.run_cost_metric(category), self.monthly_cost_metric(category, plan)])
            .collect()
    }

    fn run_cost_metric(&self, category: &str) -> Metric {
        build_metric(format!("cost.{category}"), category_cost(category, &self.lines))
    }

    fn monthly_cost_metric(&self, category: &str, plan: &Plan) -> Metric {
        let month = plan.parameters.cost.month.as_secs_f64() / SECONDS_PER_HOUR;
        let hourly = match &self.mean_hour {
            Some(lines) => category_cost(category, lines),
            None => self.baseline_hourly_cost(category),
        };
        let value = if plan.creation.is_none() { hourly.map(|usd| usd * month) } else { None };
        build_metric(format!("cost.month.{category}"), value)
    }

    fn incident_cost_metrics(&self, plan: &Plan) -> [Metric; 2] {
        let (run, baseline) = (category_cost(TOTAL_CATEGORY, &self.lines), self.baseline_hourly_cost(TOTAL_CATEGORY));
        let extra_cost = match self.baseline {
            _ if self.hours <= 0.0 || plan.creation.is_some() => None,
            Some(_) => {
                run.zip(baseline).map(|(run, hourly)| (run - self.baseline_pulls_usd - hourly * self.hours, run))
            }
            None => run.map(|run| (0.0, run)),
        };
        let signed_metric = |name, sign: f64| {
            build_metric(
                name,
                extra_cost.map(|(usd, run)| if sign * usd > run * ROUNDING_TOLERANCE { usd.abs() } else { 0.0 }),
            )
        };
        [signed_metric("cost.incident", 1.0), signed_metric("cost.incident.saved", -1.0)]
    }

    /// Returns a category's baseline cost per hour, or `None` if the baseline period is empty or a price is unknown.
    fn baseline_hourly_cost(&self, category: &str) -> Option<f64> {
        let (lines, hours) = self.baseline_lines();
        if hours > 0.0 { category_cost(category, lines).map(|usd| usd / hours) } else { None }
    }

    /// Returns the lines from which a month is extrapolated, and their hours.
    fn baseline_lines(&self) -> (&[BillLine], f64) {
        let of_run = self.recurring_lines.as_ref().unwrap_or(&self.lines);
        self.baseline.as_ref().map_or((of_run, self.hours), |(lines, hours)| (lines, *hours))
    }
}

/// Returns the lines of a period without its image pulls, or `None` if it has none or lasts an hour or more. A node pulls
/// an image once, so the pulls of a few minutes do not go on for a month.
fn lines_without_one_off_pulls(bill: &Bill, plan: &Plan, end: SimTime, hours: f64) -> Option<Vec<BillLine>> {
    if hours >= 1.0 || bill.image_mib_through_nat == [0; 2] {
        return None;
    }
    let mut recurring = bill.clone();
    recurring.image_mib_through_nat = [0; 2];
    Some(bill_lines_for_period(&recurring, plan, end, hours))
}

/// The relative difference between two bills that is treated as rounding error.
const ROUNDING_TOLERANCE: f64 = 1e-9;

/// Returns the cost of the category `category` in US dollars. The total category leaves out the idle lines, because the
/// instance lines already include that cost.
fn category_cost(category: &str, lines: &[BillLine]) -> Option<f64> {
    let is_in =
        |line: &&BillLine| if category == TOTAL_CATEGORY { line.part != IDLE_CATEGORY } else { line.part == category };
    total_usd(lines.iter().filter(is_in))
}

/// A builder of bill lines, each with its quantity, price and price source.
struct BillLineBuilder<'a> {
    plan: &'a Plan,
    region: &'a str,
    end: SimTime,
    /// The length of the billed period, in hours.
    hours: f64,
    discounts: Discounts,
    lines: Vec<BillLine>,
}

/// Returns the bill lines of a run that ends at `end`.
pub fn bill_lines(bill: &Bill, plan: &Plan, end: SimTime) -> Vec<BillLine> {
    bill_lines_for_period(bill, plan, end, hours_after_warm_up(plan, end))
}

fn hours_after_warm_up(plan: &Plan, end: SimTime) -> f64 {
    end.saturating_since(SimTime::ZERO + plan.warm_up).as_secs_f64() / SECONDS_PER_HOUR
}

/// Returns the bill lines of a period that is `hours` long and ends at `end`.
fn bill_lines_for_period(bill: &Bill, plan: &Plan, end: SimTime, hours: f64) -> Vec<BillLine> {
    let mut costs = BillLineBuilder::new(plan, end, hours);
    let has_plans = plan.parameters.cost.covered().any(|portion| portion.plan.is_some());
    let usage = if has_plans { costs.hourly_usage(bill) } else { Vec::new() };
    costs.discounts = Discounts::new(&plan.parameters.cost, &usage);
    costs.add_control_plane_lines(bill);
    let cluster = &plan.cluster;
    for (index, group) in cluster.node_groups.iter().enumerate() {
        costs.add_node_group_lines(bill.usage_from(cluster.first_offering(index), group.offerings.len()), group);
    }
    costs.add_persistent_volume_line(bill);
    let first_profile = cluster.first_offering(cluster.node_groups.len());
    for (profile, usage) in bill.usage_from(first_profile, cluster.fargate_profiles.len()) {
        costs.add_fargate_profile_lines(usage, &cluster.fargate_profiles[profile].name);
    }
    costs.add_network_lines(bill);
    costs.lines.retain(|line| line.quantity > 0.0);
    costs.lines
}

/// Returns the total cost of `lines`, or `None` if any line has no price.
fn total_usd<'a>(lines: impl Iterator<Item = &'a BillLine>) -> Option<f64> {
    // Folding from 0 avoids the -0.0 that an empty `sum` returns.
    lines.map(BillLine::usd).try_fold(0.0, |sum, usd| Some(sum + usd?))
}

/// Returns the fraction of pod-to-pod traffic that crosses zones, assuming that routing ignores zones. `weights` gives
/// the relative number of pods in each zone.
pub fn cross_zone_share(weights: &[f64]) -> f64 {
    let sum: f64 = weights.iter().sum();
    if sum > 0.0 { 1.0 - weights.iter().map(|weight| (weight / sum) * (weight / sum)).sum::<f64>() } else { 0.0 }
}

/// Returns the GB that AWS bills for cross-zone transfer when the fraction `share` of `gb` crosses zones. Each GB is
/// billed twice, because both the sender and the receiver pay.
pub fn cross_zone_gb(gb: f64, share: f64) -> f64 {
    2.0 * gb * share
}

/// A price parameter, and where to look the price up if the parameter has none for the region.
struct PriceLookup<'a> {
    price: &'a Price,
    /// The service in the AWS price list. `None` if the price is the same in all regions.
    service: Option<Service>,
    /// The name of the parameter, which the bill line gives as its source.
    parameter: &'a str,
}

impl<'a> PriceLookup<'a> {
    fn regional(price: &'a Price, service: Service, parameter: &'a str) -> Self {
        PriceLookup { price, service: Some(service), parameter }
    }

    fn global(price: &'a Price, parameter: &'a str) -> Self {
        PriceLookup { price, service: None, parameter }
    }
}

impl<'p> BillLineBuilder<'p> {
    fn new(plan: &'p Plan, end: SimTime, hours: f64) -> Self {
        let (region, discounts) = (&plan.cluster.region, Discounts::default());
        BillLineBuilder { plan, region, end, hours, discounts, lines: Vec::new() }
    }

    /// Returns the usage that a Savings Plan can cover in each hour of the bill.
    fn hourly_usage(&self, bill: &Bill) -> Vec<HourlyUsage> {
        let (cost, offerings) = (self.cost_parameters(), Vec::from_iter(self.plan.cluster.offerings()));
        let price = |price, service| cost.quote_service(price, service, self.region).usd().unwrap_or(0.0);
        let usd_per_vcpu = price(&cost.fargate_vcpu_hour, Service::FargateVcpu);
        let usd_per_gb = price(&cost.fargate_gb_hour, Service::FargateGb);
        let mut before = HourlyUsage { hours: 0.0, instances_usd: 0.0, fargate_usd: 0.0 };
        let mut periods = Vec::new();
        for (at, usages) in bill.usage_by_hour(self.end) {
            let hours = self.hours - (self.end - at).as_secs_f64() / SECONDS_PER_HOUR;
            let mut total = HourlyUsage { hours, instances_usd: 0.0, fargate_usd: 0.0 };
            for (id, usage) in usages {
                match offerings.get(id.index()) {
                    Some((_, offering)) if offering.spot => {}
                    Some((_, offering)) => {
                        total.instances_usd += usage.rented.hours(at) * self.on_demand_price(offering).0.unwrap_or(0.0);
                    }
                    None => {
                        total.fargate_usd += usage.milli_cpu.hours(at) / 1000.0 * usd_per_vcpu
                            + usage.memory_mib.hours(at) / 1024.0 * usd_per_gb;
                    }
                }
            }
            periods.push(HourlyUsage {
                hours: total.hours - before.hours,
                instances_usd: total.instances_usd - before.instances_usd,
                fargate_usd: total.fargate_usd - before.fargate_usd,
            });
            before = total;
        }
        periods
    }

    fn cost_parameters(&self) -> &CostParameters {
        &self.plan.parameters.cost
    }

    fn add_line(
        &mut self,
        category: &str,
        description: String,
        (quantity, unit): (f64, &str),
        price: Option<f64>,
        source: String,
    ) {
        let (category, unit) = (category.to_owned(), unit.to_owned());
        let line = BillLine { part: category, what: description, quantity, unit, usd_per_unit: price, source };
        self.lines.extend(self.discounts.apply(line));
    }

    /// Adds a bill line, looking up its price for the plan's region.
    fn add_priced_line(
        &mut self,
        category: &str,
        description: String,
        amount: (f64, &str),
        PriceLookup { price, service, parameter }: PriceLookup<'_>,
    ) {
        let quote = match service {
            Some(service) => self.cost_parameters().quote_service(price, service, self.region),
            None => price.known(self.region).map_or(Quote::Unknown, Quote::Set),
        };
        self.add_line(category, description, amount, quote.usd(), self.describe_price_source(quote, parameter));
    }

    /// Describes the source of a price.
    fn describe_price_source(&self, quote: Quote, path: &str) -> String {
        match quote {
            Quote::Set(_) => path.to_owned(),
            Quote::Listed(_) => format!("{path}, from the AWS price list for {}", self.region),
            Quote::Assumed(_, ratio) => {
                format!("{path}, assumed to be {ratio} times the price in {}", Price::REFERENCE)
            }
            Quote::Unknown => format!("{path}: no known price in {}", self.region),
        }
    }

    /// Returns the On-Demand list price of an instance in the plan's region, and a description of where the price comes
    /// from.
    fn on_demand_price(&self, offering: &Offering) -> (Option<f64>, String) {
        let quote = self.cost_parameters().quote_instance(offering, self.region);
        let path = if matches!(quote, Quote::Set(_)) { "cost.instance_prices" } else { "On-Demand price" };
        (quote.usd(), self.describe_price_source(quote, path))
    }

    fn add_control_plane_lines(&mut self, bill: &Bill) {
        for period in &bill.control_plane {
            let hours = (period.meter.hours(self.end), "hours");
            let source =
                "control_plane.usd_per_hour, plus control_plane.extended_support_usd_per_hour during extended support";
            self.add_line("control_plane", period.what.clone(), hours, Some(period.usd_per_hour), source.to_owned());
        }
    }

    /// Adds the bill lines of a node group. `usages` yields the usage of offerings, each with its position in the
    /// group.
    fn add_node_group_lines<'a>(
        &mut self,
        usages: impl Iterator<Item = (usize, &'a OfferingUsage)>,
        group: &NodeGroup,
    ) {
        let cost = &self.plan.parameters.cost;
        let name = |description: &str| format!("{description} in node group {}", group.name);
        let (mut hours, mut address_hours) = (0.0, 0.0);
        for (position, instances) in usages {
            let (offering, instance_hours) = (&group.offerings[position], instances.rented.hours(self.end));
            if instance_hours == 0.0 {
                continue;
            }
            let (price, source) = match offering.spot {
                true => self.add_spot_line(offering, instance_hours, name(&offering.instance_type)),
                false => self.add_on_demand_lines(offering, instance_hours, name(&offering.instance_type)),
            };
            let idle = (idle_instance_hours(instances, offering, cost, self.end), "instance-hours");
            self.add_line(IDLE_CATEGORY, name("unrequested capacity"), idle, price, source);
            if group.pool.is_some() && self.plan.has_auto_mode() {
                self.add_auto_mode_fee(instance_hours, offering);
            }
            hours += instance_hours;
            address_hours += instances.public.hours(self.end);
        }
        let gib = group.volume_gib.unwrap_or(cost.volume_gib);
        let months = (hours * gib as f64 / (cost.month.as_secs_f64() / SECONDS_PER_HOUR), "GB-months");
        self.add_priced_line(
            "volumes",
            name(&format!("{gib} GiB")),
            months,
            PriceLookup::regional(&cost.volume_gb_month, Service::Volume, "cost.volume_gb_month"),
        );
        self.add_priced_line(
            "public_addresses",
            name("nodes"),
            (address_hours, "address-hours"),
            PriceLookup::global(&cost.public_address_hour, "cost.public_address_hour"),
        );
    }

    /// Adds the bill line for Spot Instances. Returns the hourly price, and a description of where the price comes
    /// from.
    fn add_spot_line(&mut self, offering: &Offering, hours: f64, description: String) -> (Option<f64>, String) {
        let share = self.cost_parameters().spot_share_of(offering);
        let (price, source) = self.on_demand_price(offering);
        let (price, source) = (price.map(|usd| usd * share), format!("{source}, times cost.spot_share ({share:.2})"));
        self.add_line("instances.spot", description, (hours, "instance-hours"), price, source.clone());
        (price, source)
    }

    /// Adds the bill lines for On-Demand Instances. Returns the mean hourly price after all discounts, and a
    /// description of where the price comes from.
    fn add_on_demand_lines(&mut self, offering: &Offering, hours: f64, description: String) -> (Option<f64>, String) {
        let (price, source) = self.on_demand_price(offering);
        let first = self.lines.len();
        self.add_line(ON_DEMAND, description, (hours, "instance-hours"), price, source);
        match &self.lines[first..] {
            [only] => (only.usd_per_unit, only.source.clone()),
            lines => (total_usd(lines.iter()).map(|usd| usd / hours), lines[lines.len() - 1].source.clone()),
        }
    }

    /// Adds the EKS Auto Mode fee. It is a fraction of the On-Demand price, even for Spot or discounted instances.
    fn add_auto_mode_fee(&mut self, hours: f64, offering: &Offering) {
        let share = self.cost_parameters().auto_mode_share;
        let (price, source) = self.on_demand_price(offering);
        let description = format!("EKS Auto Mode fee for {}", offering.instance_type);
        let source = format!("{source}, times cost.auto_mode_share ({share})");
        self.add_line("auto_mode", description, (hours, "instance-hours"), price.map(|usd| usd * share), source);
    }

    fn add_persistent_volume_line(&mut self, bill: &Bill) {
        let cost = &self.plan.parameters.cost;
        let months = bill.claimed_gib.hours(self.end) / (cost.month.as_secs_f64() / SECONDS_PER_HOUR);
        let description = "persistent volumes".to_owned();
        self.add_priced_line(
            "volumes",
            description,
            (months, "GB-months"),
            PriceLookup::regional(&cost.volume_gb_month, Service::Volume, "cost.volume_gb_month"),
        );
    }

    fn add_fargate_profile_lines(&mut self, usage: &OfferingUsage, name: &str) {
        let cost = &self.plan.parameters.cost;
        let vcpu = (usage.milli_cpu.hours(self.end) / 1000.0, "vCPU-hours");
        let gb = (usage.memory_mib.hours(self.end) / 1024.0, "GB-hours");
        let description = |kind: &str| format!("{kind} in Fargate profile {name}");
        self.add_priced_line(
            FARGATE,
            description("vCPUs"),
            vcpu,
            PriceLookup::regional(&cost.fargate_vcpu_hour, Service::FargateVcpu, "cost.fargate_vcpu_hour"),
        );
        self.add_priced_line(
            FARGATE,
            description("memory"),
            gb,
            PriceLookup::regional(&cost.fargate_gb_hour, Service::FargateGb, "cost.fargate_gb_hour"),
        );
    }

    fn add_network_lines(&mut self, bill: &Bill) {
        self.add_nat_gateway_lines(bill);
        self.add_vpc_endpoint_line();
        self.add_unsimulated_load_balancer_line();
        self.add_cross_zone_pod_traffic_line(&bill.zones);
        self.add_cross_zone_nat_line(bill);
        self.add_image_pull_lines(bill);
    }

    fn add_nat_gateway_lines(&mut self, bill: &Bill) {
        let (cost, network) = (&self.plan.parameters.cost, &self.plan.cluster.network);
        let hours = bill.gateways.hours(self.end);
        let description = match network.regional_nat {
            true => "regional gateway, billed per active zone".to_owned(),
            false => counted(network.nat_gateways.len(), "gateway"),
        };
        let price = PriceLookup::regional(&cost.nat_gateway_hour, Service::NatGateway, "cost.nat_gateway_hour");
        self.add_priced_line("nat_gateways", description, (hours, "gateway-hours"), price);
        let gb = if hours > 0.0 { cost.nat_gb_per_hour * self.hours } else { 0.0 };
        let description =
            format!("data processed, assumed {} GB per hour (cost.nat_gb_per_hour)", cost.nat_gb_per_hour);
        self.add_priced_line(
            "nat_gateways",
            description,
            (gb, "GB"),
            PriceLookup::regional(&cost.nat_gb, Service::NatGateway, "cost.nat_gb"),
        );
        let price = PriceLookup::global(&cost.public_address_hour, "cost.public_address_hour");
        self.add_priced_line("public_addresses", "NAT gateways".to_owned(), (hours, "address-hours"), price);
    }

    /// Adds the interface endpoints, which are billed in each zone. The gateway endpoint of S3 is free.
    fn add_vpc_endpoint_line(&mut self) {
        let (cost, network) = (&self.plan.parameters.cost, &self.plan.cluster.network);
        let zones = self.plan.cluster.zones.iter().filter(|zone| zone.in_cluster).count();
        let endpoints = network.vpc_endpoints.iter().filter(|service| **service != AwsService::S3).count();
        let amount = ((endpoints * zones) as f64 * self.hours, "endpoint-hours");
        let description = format!("{} in {}", counted(endpoints, "endpoint"), counted(zones, "zone"));
        self.add_priced_line(
            "vpc_endpoints",
            description,
            amount,
            PriceLookup::regional(&cost.vpc_endpoint_hour, Service::VpcEndpoint, "cost.vpc_endpoint_hour"),
        );
    }

    fn add_unsimulated_load_balancer_line(&mut self) {
        let cost = &self.plan.parameters.cost;
        let amount = (cost.load_balancers as f64 * self.hours, "hours");
        let description = format!(
            "{} without simulated traffic (cost.load_balancers)",
            counted(cost.load_balancers as usize, "load balancer")
        );
        self.add_priced_line(
            "load_balancers",
            description,
            amount,
            PriceLookup::regional(&cost.load_balancer_hour, Service::LoadBalancer, "cost.load_balancer_hour"),
        );
    }

    fn add_image_pull_lines(&mut self, bill: &Bill) {
        let cost = &self.plan.parameters.cost;
        let [same_zone, cross_zone] = bill.image_mib_through_nat.map(|mib| mib as f64 / 1024.0);
        if same_zone + cross_zone > 0.0 {
            let price = PriceLookup::regional(&cost.nat_gb, Service::NatGateway, "cost.nat_gb");
            self.add_priced_line("nat_gateways", "image pulls".to_owned(), (same_zone + cross_zone, "GB"), price);
        }
        if cross_zone > 0.0 {
            let description = "image pulls through a NAT gateway in another zone, billed in and out".to_owned();
            let price = PriceLookup::global(&cost.cross_zone_gb, "cost.cross_zone_gb");
            self.add_priced_line("cross_zone", description, (cross_zone_gb(cross_zone, 1.0), "GB"), price);
        }
    }

    /// Adds the cross-zone charge for nodes whose NAT gateway is in another zone.
    fn add_cross_zone_nat_line(&mut self, bill: &Bill) {
        let cost = &self.plan.parameters.cost;
        let [same_zone, cross_zone] = bill.behind_nat.map(|meter| meter.hours(self.end));
        let share = if cross_zone > 0.0 { cross_zone / (same_zone + cross_zone) } else { 0.0 };
        let gb = cross_zone_gb(cost.nat_gb_per_hour * self.hours, share);
        let description =
            format!("{:.0} % of NAT gateway traffic, which crosses zones, billed in and out", share * 100.0);
        self.add_priced_line(
            "cross_zone",
            description,
            (gb, "GB"),
            PriceLookup::global(&cost.cross_zone_gb, "cost.cross_zone_gb"),
        );
    }

    fn add_cross_zone_pod_traffic_line(&mut self, zones: &[Meter]) {
        let cost = &self.plan.parameters.cost;
        let weights: Vec<f64> = zones.iter().map(|meter| meter.hours(self.end)).collect();
        let share = cross_zone_share(&weights);
        let gb = cross_zone_gb(cost.pod_gb_per_hour * self.hours, share);
        let description = format!(
            "{:.0} % of pod-to-pod traffic, billed in and out, assumed {} GB per hour (cost.pod_gb_per_hour)",
            share * 100.0,
            cost.pod_gb_per_hour
        );
        self.add_priced_line(
            "cross_zone",
            description,
            (gb, "GB"),
            PriceLookup::global(&cost.cross_zone_gb, "cost.cross_zone_gb"),
        );
    }
}

/// Returns the capacity of an offering's instances that no pod requested, in instance-hours. To combine idle CPU and
/// idle memory into one number, each is weighted by its Fargate price.
fn idle_instance_hours(instances: &OfferingUsage, offering: &Offering, cost: &CostParameters, end: SimTime) -> f64 {
    let (milli_cpu, memory_mib) = (offering.allocatable.milli_cpu as f64, offering.allocatable.memory_mib as f64);
    let price = |price: &Price| price.known(Price::REFERENCE).unwrap_or(0.0);
    let cpu_price = milli_cpu / 1000.0 * price(&cost.fargate_vcpu_hour);
    let memory_price = memory_mib / 1024.0 * price(&cost.fargate_gb_hour);
    let share = if cpu_price + memory_price > 0.0 { cpu_price / (cpu_price + memory_price) } else { 0.5 };
    let used = |meter: Meter, whole: f64| if whole > 0.0 { meter.hours(end) / whole } else { 0.0 };
    let requested =
        share * used(instances.milli_cpu, milli_cpu) + (1.0 - share) * used(instances.memory_mib, memory_mib);
    (instances.rented.hours(end) - requested).max(0.0)
}
