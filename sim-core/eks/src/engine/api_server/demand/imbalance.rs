//! The load of the busiest API server. A client process uses one random server until 100 requests are in flight, so
//! a few heavy processes are not balanced. Like any limit, capacity must hold in 9 of 10 such draws.

use super::{ControlPlaneDemand, REPLAYING_CLIENT, RequestStream};
use crate::model::Model;
use sim_kernel::SortedMap;

/// The standard normal quantile of 1 - 0.1 / n, for n servers from 1 to 12.
const DEVIATIONS: [f64; 12] = [1.28, 1.64, 1.83, 1.96, 2.05, 2.13, 2.19, 2.24, 2.29, 2.33, 2.36, 2.39];

/// The processes that send one or more streams.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Sender<'a> {
    client: usize,
    /// Empty unless the streams are replayed.
    name: &'a str,
    processes: u32,
}

/// Returns the fraction of each stream that the busiest server gets. `load_of` gives the load of a stream by its index.
///
/// The load of a server is taken to be normal. Its excess over the mean is divided among the senders by their variance,
/// which is its most likely origin, and no sender gives more than it has.
pub(super) fn busiest_shares(streams: &[RequestStream], load_of: impl Fn(usize) -> f64, servers: f64) -> Vec<f64> {
    let even = 1.0 / servers;
    let mut loads: SortedMap<Sender<'_>, f64> = SortedMap::new();
    for (index, sender) in streams.iter().enumerate().filter_map(|(index, it)| Some((index, sender_of(it)?))) {
        *loads.entry(sender).or_default() += load_of(index);
    }
    let share_variance = |processes: u32| even * (1.0 - even) / f64::from(processes);
    let variance: f64 = loads.iter().map(|(sender, load)| load * load * share_variance(sender.processes)).sum();
    let heaviest = loads.iter().map(|(sender, load)| load / f64::from(sender.processes)).fold(0.0, f64::max);
    let deviations = DEVIATIONS[(servers as usize).clamp(1, DEVIATIONS.len()) - 1];
    let mut shares = vec![even; streams.len()];
    if variance <= 0.0 || variance.is_nan() {
        return shares;
    }
    for (share, stream) in shares.iter_mut().zip(streams) {
        let Some(sender @ Sender { processes, .. }) = sender_of(stream) else { continue };
        let load = loads.get(&sender).copied().unwrap_or(0.0);
        *share = (even + deviations * load * share_variance(processes) / variance.sqrt()).min(1.0);
        if load / f64::from(processes) >= heaviest {
            // Processes are whole, which matters for the heaviest.
            *share = share.max((*share * f64::from(processes)).round() / f64::from(processes));
        }
    }
    shares
}

/// Returns `None` if the processes that send a stream are many or unknown.
fn sender_of(RequestStream { requests, .. }: &RequestStream) -> Option<Sender<'_>> {
    let name = if requests.client == REPLAYING_CLIENT { requests.sender.as_str() } else { "" };
    Some(Sender { client: requests.client, name, processes: requests.processes?.max(1) })
}

impl ControlPlaneDemand {
    /// Adds clients to a model that replay `streams`, so that one API server is as busy as this demand says. A single
    /// random draw would often be a lucky one.
    pub fn add_replay_to(&self, streams: &[RequestStream], model: &mut Model) {
        let even = 1.0 / model.parameters.api_server.count as f64;
        let mut parts = Vec::new();
        for (stream, share) in streams.iter().zip(&self.busiest_shares) {
            let to_busiest = if *share > even { (share - even) / (1.0 - even) } else { 0.0 };
            for (fraction, processes) in [(1.0 - to_busiest, None), (to_busiest, Some(1))] {
                if fraction > 0.0 {
                    let mut part = stream.clone();
                    part.requests.per_second *= fraction;
                    part.requests.processes = processes;
                    parts.push(part);
                }
            }
        }
        model.objects.api_load.shares_one_server = true;
        RequestStream::add_to(&parts, "replay", model);
    }
}
