//! Groups the similar requests to a service, to limit the number of operations (request types) in the scenario.
//! Requests are compared by their [`RequestProfile`]: which calls they make and how long they take.
//!
//! The groups (clusters) are split repeatedly on the feature that varies most, as in a regression tree. Rare requests
//! with many calls therefore get their own group, which preserves the latency tail. Each group keeps its exact mean
//! number of calls to every callee.

use super::graph::{Call, NodeId, calls_for_mean_count};
use sim_kernel::SortedMap;

/// The weight of [`Feature::CallsToOperation`] relative to [`Feature::CallsToService`]. How often a service is called
/// matters more than which of its operations is called.
const OPERATION_FEATURE_WEIGHT: f64 = 0.25;

/// The features by which requests to one service are compared: the calls that a request makes, and its processing time.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RequestProfile {
    /// The calls, each as the callee and the index of the callee's operation. Each inner list is a stage of parallel
    /// calls, and the stages run in sequence.
    pub stages: Vec<Vec<(NodeId, usize)>>,
    /// The endpoint's median processing time relative to the whole service's median, as a rounded base-2 logarithm. For
    /// example, 1 means about twice as slow.
    pub relative_duration_log2: i32,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Feature {
    CallsToService(NodeId),
    CallsToOperation(NodeId, usize),
    StageCount,
    RelativeDuration,
}

type Features = SortedMap<Feature, f64>;

/// A division of a cluster into two parts: the request profiles whose `feature` is above `mean`, and the remaining
/// profiles.
#[derive(Clone, Copy)]
struct Split {
    normalized_variance: f64,
    feature: Feature,
    mean: f64,
}

/// Partitions the request profiles into at most `max_clusters` clusters. Each profile comes with its request count.
/// Each returned cluster is a list of indices into `profiles`.
pub(super) fn cluster_request_profiles(profiles: &[(RequestProfile, f64)], max_clusters: usize) -> Vec<Vec<usize>> {
    if profiles.len() <= max_clusters {
        return (0..profiles.len()).map(|index| vec![index]).collect();
    }
    let points: Vec<(Features, f64)> =
        profiles.iter().map(|(profile, weight)| (feature_values(profile), *weight)).collect();
    let all: Vec<usize> = (0..points.len()).collect();
    let totals = sums_and_sums_of_squares(&points, &all);
    let with_split = |members: Vec<usize>| (best_split(&points, &members, &totals), members);
    let mut clusters = vec![with_split(all)];
    for _ in 1..max_clusters {
        let splits = clusters.iter().enumerate().filter_map(|(index, (split, _))| Some((index, (*split)?)));
        let Some((index, split)) =
            splits.max_by(|one, other| one.1.normalized_variance.total_cmp(&other.1.normalized_variance))
        else {
            break;
        };
        let is_above = |member: &usize| points[*member].0.get(&split.feature).unwrap_or(&0.0) > &split.mean;
        let (above, below): (Vec<usize>, Vec<usize>) = clusters.swap_remove(index).1.into_iter().partition(is_above);
        clusters.extend([above, below].into_iter().filter(|members| !members.is_empty()).map(with_split));
    }
    clusters.into_iter().map(|(_, members)| members).collect()
}

/// Returns one list of calls that represents all requests in a cluster. The list starts as the calls of the most
/// typical member. Calls are then added or removed to match the cluster's mean number of calls to each callee.
pub(super) fn representative_calls(profiles: &[(RequestProfile, f64)], members: &[usize]) -> Vec<Vec<Call>> {
    let calls_of = |profile: &RequestProfile| -> Vec<Vec<Call>> {
        let call =
            |&(callee, operation): &(NodeId, usize)| Call { callee, operation: Some(operation), probability: 1.0 };
        profile.stages.iter().map(|stage| stage.iter().map(call).collect()).collect()
    };
    if let [only] = members {
        return calls_of(&profiles[*only].0);
    }
    let points: Vec<(Features, f64)> =
        members.iter().map(|it| (feature_values(&profiles[*it].0), profiles[*it].1)).collect();
    let total: f64 = points.iter().map(|(_, weight)| weight).sum();
    let sums = sums_and_sums_of_squares(&points, &Vec::from_iter(0..points.len()));
    let means: Features = sums.into_iter().map(|(feature, [sum, _])| (feature, sum / total)).collect();
    // The member closest to the mean is the most typical. This is the squared distance from the mean, without the
    // constant term, which does not affect the comparison.
    let distance =
        |index: &usize| points[*index].0.iter().map(|(it, value)| value * (value - 2.0 * means[it])).sum::<f64>();
    let typical = (0..points.len()).min_by(|one, other| distance(one).total_cmp(&distance(other))).unwrap_or(0);
    let mut stages = calls_of(&profiles[members[typical]].0);
    for (feature, mean) in &means {
        let Feature::CallsToService(callee) = *feature else { continue };
        let mut reached = means.range(Feature::CallsToOperation(callee, 0)..Feature::CallsToOperation(callee + 1, 0));
        let operation = match (reached.next(), reached.next()) {
            (Some((Feature::CallsToOperation(_, only), _)), None) => Some(*only),
            _ => None,
        };
        replace_calls(&mut stages, callee, calls_for_mean_count(callee, operation, *mean));
    }
    stages
}

/// Replaces the calls to `callee` with `calls`. A stage is a group of parallel calls. If there are more new calls than
/// old ones, the extra calls normally run in sequence at the end. However, if the last stage with a call to `callee`
/// has several such calls, the extra calls join that stage and run in parallel.
fn replace_calls(stages: &mut Vec<Vec<Call>>, callee: NodeId, mut calls: impl Iterator<Item = Call>) {
    let count_in = |stage: &[Call]| stage.iter().filter(|call| call.callee == callee).count();
    let last = stages.iter().rposition(|stage| count_in(stage) > 0);
    let parallel = last.filter(|last| count_in(&stages[*last]) > 1);
    for stage in stages.iter_mut() {
        stage.retain_mut(|call| call.callee != callee || calls.next().map(|next| *call = next).is_some());
    }
    match parallel {
        Some(stage) => stages[stage].extend(calls),
        None => stages.extend(calls.map(|call| vec![call])),
    }
    stages.retain(|stage| !stage.is_empty());
}

fn feature_values(profile: &RequestProfile) -> Features {
    let mut features = Features::from([
        (Feature::StageCount, profile.stages.len() as f64),
        (Feature::RelativeDuration, profile.relative_duration_log2.into()),
    ]);
    for &(callee, operation) in profile.stages.iter().flatten() {
        *features.entry(Feature::CallsToService(callee)).or_default() += 1.0;
        *features.entry(Feature::CallsToOperation(callee, operation)).or_default() += 1.0;
    }
    features
}

/// Returns the weighted sum and sum of squares of each feature.
fn sums_and_sums_of_squares(points: &[(Features, f64)], members: &[usize]) -> SortedMap<Feature, [f64; 2]> {
    let mut moments: SortedMap<Feature, [f64; 2]> = SortedMap::new();
    for (features, weight) in members.iter().map(|member| &points[*member]) {
        for (feature, value) in features {
            let [sum, squares] = moments.entry(*feature).or_default();
            *sum += weight * value;
            *squares += weight * value * value;
        }
    }
    moments
}

/// Returns the split on the feature with the highest variance within a cluster. Each variance is normalized by the
/// feature's sum of squares over all clusters (`totals`). Returns `None` if no feature varies.
fn best_split(points: &[(Features, f64)], members: &[usize], totals: &SortedMap<Feature, [f64; 2]>) -> Option<Split> {
    let weight: f64 = members.iter().map(|member| points[*member].1).sum();
    let splits = sums_and_sums_of_squares(points, members).into_iter().map(|(feature, [sum, squares])| {
        let size = match feature {
            Feature::CallsToOperation(callee, _) => {
                totals[&Feature::CallsToService(callee)][1] / OPERATION_FEATURE_WEIGHT
            }
            other => totals[&other][1],
        };
        Split { normalized_variance: (squares - sum * sum / weight) / size, feature, mean: sum / weight }
    });
    splits
        .filter(|split| split.normalized_variance > 1e-9)
        .max_by(|one, other| one.normalized_variance.total_cmp(&other.normalized_variance))
}
