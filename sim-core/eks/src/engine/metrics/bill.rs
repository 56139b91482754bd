//! The billable usage of the AWS account over time, such as instance-hours. `costs.rs` applies the prices.
//!
//! Quantities and times are integers, so totals have no rounding error. A total therefore does not depend on the order
//! or the number of simultaneous changes.

use crate::engine::api_server::state::ApiLayer;
use crate::engine::settings::parameters_for_api_server;
use crate::ids::{NodeId, OfferingId};
use crate::model::Model;
use crate::plan::{KubernetesVersion, Plan, Support, ZoneId};
use sim_kernel::{SimDuration, SimTime};

/// Nanoseconds per hour.
const NANOS_PER_HOUR: f64 = 3.6e12;
const HOUR: SimDuration = SimDuration::from_nanos(NANOS_PER_HOUR as u64);

/// Accumulates a billable quantity over time. For example, two instances that run for three hours give six
/// instance-hours. Time before `counted_from` is ignored.
#[derive(Clone, Copy, Debug)]
pub struct Meter {
    quantity: u64,
    updated_at: SimTime,
    counted_from: SimTime,
    /// The integral up to `updated_at`: the quantity multiplied by time in nanoseconds.
    integral: u128,
}

impl Meter {
    /// Creates a meter with a quantity of zero that ignores the time before `counted_from`.
    pub fn new(counted_from: SimTime) -> Self {
        Meter { quantity: 0, updated_at: SimTime::ZERO, counted_from, integral: 0 }
    }

    /// Increases the quantity by `amount`.
    pub fn add(&mut self, now: SimTime, amount: u64) {
        self.accumulate(now);
        self.quantity += amount;
    }

    /// Decreases the quantity by `amount`.
    pub fn take(&mut self, now: SimTime, amount: u64) {
        self.accumulate(now);
        self.quantity -= amount;
    }

    /// Returns a meter with the same current quantity, whose total restarts from zero at `now`.
    fn with_total_reset_at(self, now: SimTime) -> Self {
        Meter { quantity: self.quantity, updated_at: now, counted_from: now, integral: 0 }
    }

    /// Returns the integral up to `end`: the quantity multiplied by time in hours, such as instance-hours.
    pub fn hours(&self, end: SimTime) -> f64 {
        let mut settled = *self;
        settled.accumulate(end);
        settled.integral as f64 / NANOS_PER_HOUR
    }

    fn accumulate(&mut self, now: SimTime) {
        let elapsed = now.saturating_since(self.updated_at.max(self.counted_from));
        self.integral += u128::from(self.quantity) * u128::from(elapsed.as_nanos());
        self.updated_at = now;
    }
}

/// A period in which the control plane is billed at one price.
#[derive(Clone, Debug)]
pub struct ControlPlanePricePeriod {
    /// A description of the control plane tier, and of whether the Kubernetes version is in standard or extended
    /// support.
    pub what: String,
    /// The price of the control plane in this period, in US dollars per hour.
    pub usd_per_hour: f64,
    /// The time for which the control plane was billed at this price.
    pub meter: Meter,
}

/// The usage over time of all instances of one offering (an instance type with its purchase option).
#[derive(Clone, Copy, Debug)]
pub struct OfferingUsage {
    /// The number of running instances, accumulated over time.
    pub rented: Meter,
    /// The running instances with a public IP address.
    pub public: Meter,
    /// The CPU requests of the pods on the instances, in millicores.
    pub milli_cpu: Meter,
    /// The memory requests of the pods on the instances, in MiB.
    pub memory_mib: Meter,
}

impl OfferingUsage {
    fn none(counted_from: SimTime) -> Self {
        let meter = Meter::new(counted_from);
        OfferingUsage { rented: meter, public: meter, milli_cpu: meter, memory_mib: meter }
    }
}

/// A billed instance.
#[derive(Clone, Copy, Debug)]
struct BilledInstance {
    offering: OfferingId,
    zone: ZoneId,
    launched_at: SimTime,
    has_public_ip: bool,
    requested_milli_cpu: u64,
    requested_memory_mib: u64,
    /// Whether the instance's NAT gateway is in another zone, or `None` if the instance uses no NAT gateway.
    is_nat_cross_zone: Option<bool>,
}

/// The usage before the first fault or change in a run. The monthly cost is extrapolated from this baseline.
#[derive(Clone, Debug)]
pub struct BaselineBill {
    /// The bill of the baseline period.
    pub bill: Bill,
    /// The end of the baseline period.
    pub end: SimTime,
    /// The length of the baseline period, without the warm-up. It is never zero.
    pub lasted: SimDuration,
}

/// The billable usage of the AWS account, before prices are applied.
#[derive(Clone, Debug)]
pub struct Bill {
    /// The billing periods of the control plane. A new period begins at each price change.
    pub control_plane: Vec<ControlPlanePricePeriod>,
    /// The usage of each offering of the node groups, followed by the usage of each Fargate profile. An offering is an
    /// instance type with its purchase option (On-Demand or Spot). The bill of a run lists only those that were used.
    pub offerings: Vec<OfferingUsage>,
    /// The ID of each entry of `offerings`, in ascending order.
    offering_ids: Vec<OfferingId>,
    /// The number of running instances in each zone, accumulated over time.
    pub zones: Vec<Meter>,
    /// The total size of the persistent volumes, in GiB.
    pub claimed_gib: Meter,
    /// The number of NAT gateways. A regional gateway counts once for each zone in which it is active.
    pub gateways: Meter,
    /// The number of instances that use a NAT gateway: index 0 for a gateway in the instance's own zone, and index 1
    /// for a gateway in another zone.
    pub behind_nat: [Meter; 2],
    /// The MiB of images pulled through a NAT gateway: index 0 for a gateway in the node's own zone, and index 1 for a
    /// gateway in another zone.
    pub(super) image_mib_through_nat: [u64; 2],
    counted_from: SimTime,
    /// `offerings` as they were at the end of each full hour since `counted_from`, each with its ID.
    hourly_offerings: Vec<Vec<(OfferingId, OfferingUsage)>>,
    /// The minimum billed time of an instance.
    min_billed_time: SimDuration,
    /// The offering ID of the first Fargate profile. All higher IDs are Fargate profiles too.
    first_fargate_offering: usize,
    /// The minimum billed time of a Fargate pod.
    min_fargate_time: SimDuration,
    instances: Vec<Option<BilledInstance>>,
}

impl Bill {
    /// Creates an empty bill for the given numbers of offerings and zones.
    pub fn new(offerings: usize, zones: usize, counted_from: SimTime, minimum: SimDuration) -> Self {
        let meter = Meter::new(counted_from);
        Bill {
            control_plane: Vec::new(),
            offerings: vec![OfferingUsage::none(counted_from); offerings],
            offering_ids: (0..offerings as u32).map(OfferingId).collect(),
            zones: vec![meter; zones],
            claimed_gib: meter,
            gateways: meter,
            behind_nat: [meter; 2],
            image_mib_through_nat: [0; 2],
            counted_from,
            hourly_offerings: Vec::new(),
            min_billed_time: minimum,
            first_fargate_offering: offerings,
            min_fargate_time: SimDuration::ZERO,
            instances: Vec::new(),
        }
    }

    /// Appends one usage entry to `offerings` for each of `profiles` Fargate profiles. A Fargate pod's CPU and memory
    /// are billed per second, for at least the duration `minimum`.
    #[cfg(test)]
    pub fn with_fargate(mut self, profiles: usize, minimum: SimDuration) -> Self {
        self.first_fargate_offering = self.offerings.len();
        self.min_fargate_time = minimum;
        for id in self.offerings.len()..self.offerings.len() + profiles {
            self.usage_mut(OfferingId(id as u32));
        }
        self
    }

    /// Creates the bill of a run, which starts after the warm-up. NodePools have thousands of offerings, so each gets
    /// its entry only when it is first used.
    pub(crate) fn of_run(plan: &Plan) -> Self {
        let (cluster, cost) = (&plan.cluster, &plan.parameters.cost);
        let first_profile = cluster.first_offering(cluster.node_groups.len()).index();
        let empty = Bill::new(0, cluster.zones.len(), SimTime::ZERO + plan.warm_up, cost.instance_minimum);
        Bill { first_fargate_offering: first_profile, min_fargate_time: cost.fargate_minimum, ..empty }
    }

    /// Returns the listed usage of the `count` offerings that begin with `first`, each with its position among them.
    pub(super) fn usage_from(&self, first: OfferingId, count: usize) -> impl Iterator<Item = (usize, &OfferingUsage)> {
        let start = self.offering_ids.partition_point(|id| *id < first);
        let positions = self.offering_ids[start..].iter().map(move |id| id.index() - first.index());
        positions.take_while(move |position| *position < count).zip(self.offerings.iter().skip(start))
    }

    /// Returns the usage of all offerings up to the end of each hour of the bill, with that time. The last is `end`.
    pub(super) fn usage_by_hour(&self, end: SimTime) -> Vec<(SimTime, Vec<(OfferingId, OfferingUsage)>)> {
        let ends = (1..).map(|hour| self.counted_from + HOUR * hour).take_while(|at| *at < end).chain([end]);
        let usage = |hour: usize| self.hourly_offerings.get(hour).cloned().unwrap_or_else(|| self.listed_usage());
        ends.enumerate().map(|(hour, at)| (at, usage(hour))).collect()
    }

    fn listed_usage(&self) -> Vec<(OfferingId, OfferingUsage)> {
        self.offering_ids.iter().copied().zip(self.offerings.iter().copied()).collect()
    }

    /// Keeps the usage of each hour that has ended. Call it before the usage changes.
    fn close_hours(&mut self, now: SimTime) {
        while self.counted_from + HOUR * (self.hourly_offerings.len() as u64 + 1) <= now {
            self.hourly_offerings.push(self.listed_usage());
        }
    }

    fn usage_mut(&mut self, offering: OfferingId) -> &mut OfferingUsage {
        let index = self.offering_ids.binary_search(&offering).unwrap_or_else(|index| {
            self.offering_ids.insert(index, offering);
            self.offerings.insert(index, OfferingUsage::none(self.counted_from));
            index
        });
        &mut self.offerings[index]
    }

    /// Returns the baseline bill, which covers the time from the end of the warm-up to `now`. If the warm-up has not
    /// ended yet, the baseline is instead one hour of the resources that exist at `now`.
    pub fn baseline(&self, now: SimTime) -> BaselineBill {
        let duration = now.saturating_since(self.counted_from);
        if duration > SimDuration::ZERO {
            return BaselineBill { bill: self.clone(), end: now, lasted: duration };
        }
        self.for_next_hour(now)
    }

    /// Returns the bill for one hour of what runs at `now`.
    pub(super) fn for_next_hour(&self, now: SimTime) -> BaselineBill {
        let mut bill = self.clone();
        bill.restart_meters(now);
        BaselineBill { bill, end: now + HOUR, lasted: HOUR }
    }

    fn restart_meters(&mut self, now: SimTime) {
        self.image_mib_through_nat = [0; 2];
        self.counted_from = now;
        self.hourly_offerings.clear();
        let Bill { control_plane, offerings, zones, claimed_gib, gateways, behind_nat, .. } = self;
        let prices = control_plane.iter_mut().map(|part| &mut part.meter);
        let instances = offerings
            .iter_mut()
            .flat_map(|usage| [&mut usage.rented, &mut usage.public, &mut usage.milli_cpu, &mut usage.memory_mib]);
        for meter in prices.chain(instances).chain(zones).chain([claimed_gib, gateways]).chain(behind_nat) {
            *meter = meter.with_total_reset_at(now);
        }
    }

    /// Sets the control plane's price from `now` on.
    pub fn price_control_plane(&mut self, now: SimTime, description: String, usd_per_hour: f64) {
        if let Some(last) = self.control_plane.last_mut() {
            if last.what == description && last.usd_per_hour.to_bits() == usd_per_hour.to_bits() {
                return;
            }
            last.meter.take(now, 1);
        }
        let mut meter = Meter::new(self.counted_from);
        meter.add(now, 1);
        self.control_plane.push(ControlPlanePricePeriod { what: description, usd_per_hour, meter });
    }

    /// Starts billing an instance, unless it is already billed.
    pub fn start_instance_billing(
        &mut self,
        now: SimTime,
        node: NodeId,
        offering: OfferingId,
        zone: ZoneId,
        is_public: bool,
    ) {
        self.close_hours(now);
        if self.instances.len() <= node.index() {
            self.instances.resize(node.index() + 1, None);
        }
        if self.instances[node.index()].is_some() {
            return;
        }
        self.instances[node.index()] = Some(BilledInstance {
            offering,
            zone,
            launched_at: now,
            has_public_ip: is_public,
            requested_milli_cpu: 0,
            requested_memory_mib: 0,
            is_nat_cross_zone: None,
        });
        self.zones[zone.index()].add(now, 1);
        let usage = self.usage_mut(offering);
        usage.rented.add(now, 1);
        usage.public.add(now, u64::from(is_public));
    }

    /// Sets which NAT gateway an instance is billed for. `nat` is `Some(true)` for a gateway in another zone,
    /// `Some(false)` for one in the instance's own zone, and `None` for no gateway.
    pub fn set_instance_nat(&mut self, now: SimTime, node: NodeId, nat: Option<bool>) {
        let Some(instance) = self.instances.get_mut(node.index()).and_then(Option::as_mut) else { return };
        let before = std::mem::replace(&mut instance.is_nat_cross_zone, nat);
        if let Some(is_cross_zone) = before {
            self.behind_nat[usize::from(is_cross_zone)].take(now, 1);
        }
        if let Some(is_cross_zone) = nat {
            self.behind_nat[usize::from(is_cross_zone)].add(now, 1);
        }
    }

    /// Counts an image pull through a NAT gateway.
    pub(super) fn add_image_pull(&mut self, now: SimTime, mib: u64, crosses_zones: bool) {
        if now >= self.counted_from {
            self.image_mib_through_nat[usize::from(crosses_zones)] += mib;
        }
    }

    /// Stops billing a terminated instance. An instance that ran for less than the minimum billed time is charged for
    /// that minimum.
    pub fn stop_instance_billing(&mut self, now: SimTime, node: NodeId) {
        self.close_hours(now);
        self.set_instance_nat(now, node, None);
        let Some(instance) = self.instances.get_mut(node.index()).and_then(Option::take) else { return };
        self.zones[instance.zone.index()].take(now, 1);
        let Bill { first_fargate_offering, min_fargate_time, min_billed_time, counted_from, .. } = *self;
        let usage = self.usage_mut(instance.offering);
        usage.rented.take(now, 1);
        usage.public.take(now, u64::from(instance.has_public_ip));
        usage.milli_cpu.take(now, instance.requested_milli_cpu);
        usage.memory_mib.take(now, instance.requested_memory_mib);
        let is_fargate = instance.offering.index() >= first_fargate_offering;
        let billed_time = match is_fargate {
            true => round_up_to_seconds(now.saturating_since(instance.launched_at).max(min_fargate_time)),
            false => min_billed_time,
        };
        let unbilled_nanos =
            u128::from((instance.launched_at + billed_time).saturating_since(now.max(counted_from)).as_nanos());
        usage.rented.integral += unbilled_nanos;
        if is_fargate {
            usage.milli_cpu.integral += unbilled_nanos * u128::from(instance.requested_milli_cpu);
            usage.memory_mib.integral += unbilled_nanos * u128::from(instance.requested_memory_mib);
        }
    }

    /// Adds a pod's resource requests to its node.
    pub fn add_pod_requests(&mut self, now: SimTime, node: NodeId, milli_cpu: u64, memory_mib: u64) {
        self.close_hours(now);
        let Some(instance) = self.instances.get_mut(node.index()).and_then(Option::as_mut) else { return };
        instance.requested_milli_cpu += milli_cpu;
        instance.requested_memory_mib += memory_mib;
        let offering = instance.offering;
        let usage = self.usage_mut(offering);
        usage.milli_cpu.add(now, milli_cpu);
        usage.memory_mib.add(now, memory_mib);
    }

    /// Removes a pod's resource requests from its node. Does nothing if the instance is already terminated.
    pub fn remove_pod_requests(&mut self, now: SimTime, node: NodeId, milli_cpu: u64, memory_mib: u64) {
        self.close_hours(now);
        let Some(instance) = self.instances.get_mut(node.index()).and_then(Option::as_mut) else { return };
        instance.requested_milli_cpu -= milli_cpu;
        instance.requested_memory_mib -= memory_mib;
        let offering = instance.offering;
        let usage = self.usage_mut(offering);
        usage.milli_cpu.take(now, milli_cpu);
        usage.memory_mib.take(now, memory_mib);
    }

    /// Updates the control plane's hourly price. The price depends on the tier, and on whether the Kubernetes version
    /// is in extended support.
    pub(crate) fn update_control_plane_price(&mut self, model: &Model, api: &ApiLayer, now: SimTime) {
        let spec = api.fleet.spec();
        let parameters = parameters_for_api_server(model, spec);
        let version = KubernetesVersion { minor: spec.minor, ..model.cluster.version };
        let is_extended = Support::of(version, parameters.cost.date).is_extended();
        let control_plane = &parameters.control_plane;
        let surcharge = if is_extended { control_plane.extended_support_usd_per_hour } else { 0.0 };
        let support = if is_extended { "extended" } else { "standard" };
        let description = format!("{}.{} in {support} support, tier {}", version.major, version.minor, spec.tier);
        self.price_control_plane(now, description, control_plane.usd_per_hour + surcharge);
    }
}

/// Rounds a duration up to whole seconds.
fn round_up_to_seconds(time: SimDuration) -> SimDuration {
    SimDuration::from_secs_f64(time.as_secs_f64().ceil())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(minutes: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_mins(minutes)
    }

    fn bill(counted_from: SimTime) -> Bill {
        Bill::new(1, 3, counted_from, SimDuration::from_mins(1))
    }

    #[test]
    fn price_change_applies_only_to_later_hours() {
        let mut bill = bill(SimTime::ZERO);
        bill.price_control_plane(SimTime::ZERO, "standard".to_owned(), 0.1);
        bill.price_control_plane(at(10), "standard".to_owned(), 0.1);
        bill.price_control_plane(at(30), "xl".to_owned(), 1.65);
        let usd: f64 = bill.control_plane.iter().map(|part| part.usd_per_hour * part.meter.hours(at(90))).sum();
        assert!((usd - (0.05 + 1.65)).abs() < 1e-12);
        assert_eq!(bill.control_plane.len(), 2, "an unchanged price adds no entry");
    }

    /// The run lasts one hour, of which the first 10 min are warm-up. Node 0 is terminated at minute 40, and its
    /// replacement starts at minute 42. Node 1 runs throughout.
    #[test]
    fn instances_are_billed_from_launch_to_termination_after_warm_up() {
        let mut bill = bill(at(10));
        for node in 0..2 {
            bill.start_instance_billing(SimTime::ZERO, NodeId(node), OfferingId(0), ZoneId(node as u8), node == 0);
            bill.add_pod_requests(SimTime::ZERO, NodeId(node), 500, 100);
        }
        bill.stop_instance_billing(at(40), NodeId(0));
        bill.remove_pod_requests(at(41), NodeId(0), 500, 100);
        bill.start_instance_billing(at(42), NodeId(2), OfferingId(0), ZoneId(0), true);
        bill.start_instance_billing(at(45), NodeId(2), OfferingId(0), ZoneId(0), true);
        bill.add_pod_requests(at(50), NodeId(2), 500, 100);
        let OfferingUsage { rented, public, milli_cpu, memory_mib } = bill.offerings[0];
        let minutes = |meter: Meter| meter.hours(at(60)) * 60.0;
        assert!((minutes(rented) - (30.0 + 18.0 + 50.0)).abs() < 1e-9);
        assert!((minutes(public) - (30.0 + 18.0)).abs() < 1e-9);
        assert!((minutes(milli_cpu) - 500.0 * (30.0 + 10.0 + 50.0)).abs() < 1e-9);
        assert!((minutes(memory_mib) - 100.0 * (30.0 + 10.0 + 50.0)).abs() < 1e-9);
        assert!((minutes(bill.zones[0]) - (30.0 + 18.0)).abs() < 1e-9);
    }

    /// Two pods request half a core each. One runs for 90.2 s and is billed for 91 s. The other runs for 12 s and is
    /// billed for 60 s.
    #[test]
    fn fargate_pod_is_billed_per_second_with_a_one_minute_minimum() {
        let mut bill = bill(SimTime::ZERO).with_fargate(1, SimDuration::from_mins(1));
        for node in 0..2 {
            bill.start_instance_billing(at(1), NodeId(node), OfferingId(1), ZoneId(0), false);
            bill.add_pod_requests(at(1), NodeId(node), 500, 1024);
        }
        bill.stop_instance_billing(at(1) + SimDuration::from_millis(12_000), NodeId(1));
        bill.stop_instance_billing(at(1) + SimDuration::from_millis(90_200), NodeId(0));
        let [milli_cpu, memory_mib] = [bill.offerings[1].milli_cpu, bill.offerings[1].memory_mib];
        assert!((milli_cpu.hours(at(60)) * 3600.0 - 500.0 * (91.0 + 60.0)).abs() < 1e-6);
        assert!((memory_mib.hours(at(60)) * 3600.0 - 1024.0 * (91.0 + 60.0)).abs() < 1e-6);
    }

    /// The `early` baseline is taken during the warm-up, so it assumes that the only instance runs for one hour. The
    /// `later` baseline covers minutes 10 to 30, and a second instance runs for half of that time.
    #[test]
    fn baseline_bill_covers_the_time_since_warm_up_or_one_hour_if_taken_during_warm_up() {
        let mut bill = bill(at(10));
        bill.start_instance_billing(SimTime::ZERO, NodeId(0), OfferingId(0), ZoneId(0), false);
        let early = bill.baseline(at(4));
        bill.start_instance_billing(at(20), NodeId(1), OfferingId(0), ZoneId(0), false);
        let later = bill.baseline(at(30));
        let rented = |baseline: &BaselineBill| {
            baseline.bill.offerings[0].rented.hours(baseline.end) / baseline.lasted.as_secs_f64() * 3600.0
        };
        assert!((rented(&early) - 1.0).abs() < 1e-9 && (rented(&later) - 1.5).abs() < 1e-9);
    }

    #[test]
    fn instance_is_billed_for_at_least_one_minute() {
        let mut bill = bill(SimTime::ZERO);
        bill.start_instance_billing(at(5), NodeId(0), OfferingId(0), ZoneId(0), false);
        bill.stop_instance_billing(at(5) + SimDuration::from_secs(12), NodeId(0));
        bill.stop_instance_billing(at(9), NodeId(0));
        assert!((bill.offerings[0].rented.hours(at(60)) * 60.0 - 1.0).abs() < 1e-9);
    }
}
