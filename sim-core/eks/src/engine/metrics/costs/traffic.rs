//! The cost of simulated traffic: load balancers, their capacity units, and cross-zone bytes.

use super::{BillLineBuilder, PriceLookup, RunCost, SECONDS_PER_HOUR, cross_zone_gb};
use crate::engine::metrics::traffic::windows_overlapping;
use crate::model::Model;
use crate::plan::Plan;
use crate::plan::traffic::{LoadBalancer, LoadBalancerKind};
use crate::prices::Service;
use crate::record::BillLine;
use sim_kernel::SimTime;
use sim_traffic::{BalancerId, Counts, Flow};

/// The bytes in one GB, as AWS bills data transfer.
const BYTES_PER_GB: f64 = (1u64 << 30) as f64;

impl RunCost {
    /// Adds the cost of simulated traffic to a run that ends at `end`.
    ///
    /// If the run has a baseline, monthly costs go by the traffic before the plan's first disturbance. They go by the
    /// traffic up to `baseline_end` only if that disturbance does not come after the warm-up, or there is none.
    pub(crate) fn add_traffic_cost(
        &mut self,
        model: &Model,
        flows: &[Flow],
        baseline_end: Option<SimTime>,
        end: SimTime,
    ) {
        let plan = &model.plan;
        let run_lines = traffic_bill_lines(plan, flows, end, self.hours, 1.0);
        if let Some(lines) = &mut self.recurring_lines {
            lines.extend(run_lines.iter().cloned());
        }
        self.lines.extend(run_lines);
        let warm_up_end = SimTime::ZERO + plan.warm_up;
        let disturbed_at = plan.disturbance().map(|(from, _)| from).filter(|from| *from > warm_up_end);
        let undisturbed_until = baseline_end.map_or(end, |fallback| disturbed_at.unwrap_or(fallback).min(end));
        if let Some((lines, hours)) = &mut self.baseline {
            lines.extend(traffic_bill_lines(plan, flows, undisturbed_until, *hours, 1.0));
        }
        if let Some(lines) = &mut self.mean_hour {
            lines.extend(traffic_bill_lines(plan, flows, undisturbed_until, 1.0, mean_traffic_factor(model)));
        }
    }
}

/// Returns the mean request rate of a day, as a multiple of that in the run.
fn mean_traffic_factor(model: &Model) -> f64 {
    let (mut daily_mean_rate, mut simulated_rate) = (0.0, 0.0);
    for source in &model.traffic.sources {
        let [rate, _] = source.demand.rates(0.0);
        let levels = model.objects.daily_load.rates.get(&source.name);
        daily_mean_rate += rate * levels.map_or(1.0, |it| it.hours.iter().sum::<f64>() / it.hours.len().max(1) as f64);
        simulated_rate += rate;
    }
    if simulated_rate > 0.0 { daily_mean_rate / simulated_rate } else { 1.0 }
}

/// Returns the bill lines for `hours` of traffic. The traffic is `factor` times its mean rates between the end of the
/// warm-up and `end`.
fn traffic_bill_lines(plan: &Plan, flows: &[Flow], end: SimTime, hours: f64, factor: f64) -> Vec<BillLine> {
    let windows = windows_overlapping(plan, SimTime::ZERO + plan.warm_up, end);
    let [from, to] = [windows.start, windows.end].map(|window| (plan.window() * window as u64).min(plan.duration));
    if from == to {
        return Vec::new();
    }
    let scale = factor * hours * SECONDS_PER_HOUR / (to - from).as_secs_f64();
    let sum = |is_selected: &dyn Fn(&Flow) -> bool| -> Counts {
        let selected = flows.iter().filter(|flow| is_selected(flow));
        selected.flat_map(|flow| flow.windows.iter().take(windows.end).skip(windows.start)).sum()
    };
    let mut costs = BillLineBuilder::new(plan, end, hours);
    for (id, spec) in (0..).map(BalancerId).zip(plan.traffic.distinct_load_balancers()) {
        costs.add_load_balancer_lines(spec, &sum(&|flow| flow.balancer == Some(id)), scale);
    }
    costs.add_cross_zone_requests_line(
        "requests within the cluster",
        sum(&|_| true).bytes_across_zones_cluster as f64 * scale,
    );
    costs.lines.retain(|line| line.quantity > 0.0);
    costs.lines
}

impl BillLineBuilder<'_> {
    fn add_load_balancer_lines(&mut self, spec: &LoadBalancer, counts: &Counts, scale: f64) {
        let (cost, title) = (&self.plan.parameters.cost, spec.title());
        let gb = counts.bytes as f64 * scale / BYTES_PER_GB;
        // AWS bills load balancer capacity units (LCUs) for whichever is higher: processed bytes or new connections.
        let capacity_units = |connections_per_unit: f64| {
            (gb.max(counts.connections as f64 * scale / connections_per_unit / SECONDS_PER_HOUR), "LCU-hours")
        };
        let hourly_price = match spec.kind {
            LoadBalancerKind::Alb | LoadBalancerKind::Nlb | LoadBalancerKind::NlbInTree => {
                PriceLookup::regional(&cost.load_balancer_hour, Service::LoadBalancer, "cost.load_balancer_hour")
            }
            LoadBalancerKind::Classic | LoadBalancerKind::ClassicHttp => {
                PriceLookup::global(&cost.classic_hour, "cost.classic_hour")
            }
        };
        let (usage, usage_price) = match spec.kind {
            LoadBalancerKind::Alb => (
                capacity_units(cost.alb_unit_connections),
                PriceLookup::global(&cost.alb_unit_hour, "cost.alb_unit_hour"),
            ),
            LoadBalancerKind::Nlb | LoadBalancerKind::NlbInTree => (
                capacity_units(cost.nlb_unit_connections),
                PriceLookup::global(&cost.nlb_unit_hour, "cost.nlb_unit_hour"),
            ),
            LoadBalancerKind::Classic | LoadBalancerKind::ClassicHttp => {
                ((gb, "GB"), PriceLookup::global(&cost.classic_gb, "cost.classic_gb"))
            }
        };
        // Only a Network Load Balancer is charged for the bytes that it sends across zones.
        if matches!(spec.kind, LoadBalancerKind::Nlb | LoadBalancerKind::NlbInTree) {
            let bytes = counts.bytes_across_zones_balancer as f64 * scale;
            self.add_cross_zone_requests_line(&format!("requests through {title}"), bytes);
        }
        self.add_priced_line("load_balancers", title.clone(), (self.hours, "hours"), hourly_price);
        self.add_priced_line("load_balancers", format!("traffic through {title}"), usage, usage_price);
    }

    fn add_cross_zone_requests_line(&mut self, description: &str, bytes: f64) {
        let price = PriceLookup::global(&self.plan.parameters.cost.cross_zone_gb, "cost.cross_zone_gb");
        let description = format!("{description} that cross zones (sized by request_bytes), billed in and out");
        self.add_priced_line("cross_zone", description, (cross_zone_gb(bytes / BYTES_PER_GB, 1.0), "GB"), price);
    }
}
