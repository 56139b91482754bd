//! Remedies for API server load and admission webhooks.

use super::{Edit, Effort, RemedyKind, Target, Trait};
use reports::diagnosis::Subject;
use sim_eks::plan::{Webhook, WorkloadCall, WorkloadClient};
use sim_eks::quantity::Tier;

/// The client-side QPS limit that is recommended for a user's controller. It equals the default of
/// kube-controller-manager's `--kube-api-qps`.
const RECOMMENDED_QPS: u64 = 20;

pub(super) const NODE_NAME_FIELD_SELECTOR: RemedyKind = RemedyKind {
    title: "add a field selector on spec.nodeName in",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The agent no longer sees pods on other nodes",
    compute_edits: |target| {
        let reads_all = |client: &WorkloadClient| {
            let reads_pods = matches!(client.does, WorkloadCall::List | WorkloadCall::Watch);
            reads_pods && client.replicas.is_none() && !client.selection.own_node
        };
        client_edits(target, reads_all, &["own_node=true"])
    },
};

pub(super) const CLIENT_RATE_LIMIT: RemedyKind = RemedyKind {
    title: "set a rate limit of 20 requests per second, with backoff, in",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The client takes longer to work through a backlog",
    compute_edits: |target| {
        let is_unbounded = |client: &WorkloadClient| client.qps > RECOMMENDED_QPS || !client.back_off;
        let keys = |client: &WorkloadClient| {
            let (qps, burst) = (client.qps.min(RECOMMENDED_QPS), client.burst.min(RECOMMENDED_QPS * 3 / 2));
            [format!("qps={qps}"), format!("burst={burst}"), "back_off=true".to_owned()]
        };
        let clients = diagnosed_clients(target).filter(|client| is_unbounded(client));
        clients.map(|client| client_edit(&client.name, keys(client))).collect()
    },
};

pub(super) const WATCH_INSTEAD_OF_LIST: RemedyKind = RemedyKind {
    title: "use a watch instead of repeated LIST requests in",
    traits: &[],
    effort: Effort::Rework,
    drawback: "The application must be changed to use an informer, which caches all the objects in memory",
    compute_edits: |target| client_edits(target, |client| client.does == WorkloadCall::List, &["does=watch"]),
};

pub(super) const LARGER_CONTROL_PLANE_TIER: RemedyKind = RemedyKind {
    title: "use control plane tier",
    traits: &[],
    effort: Effort::Capacity,
    drawback: "A provisioned control plane is billed by the hour, regardless of load",
    compute_edits: |target| {
        let tiers = Tier::ALL.iter().skip_while(|(tier, _)| *tier != target.model.parameters.control_plane.tier);
        let next = tiers.skip(1).take(1);
        next.map(|(_, name)| Edit::for_cluster([format!("control_plane.tier={name}")]).with_display_value(name))
            .collect()
    },
};

pub(super) const WEBHOOK_EXEMPTS_ITSELF: RemedyKind = RemedyKind {
    title: "exclude its own pods from the webhook",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The webhook no longer checks its own pods",
    compute_edits: |target| {
        webhook_edits(target, |hook| hook.deployment.is_some() && !hook.exempts_itself, "exempts_itself=true")
    },
};

pub(super) const WEBHOOK_FAILS_OPEN: RemedyKind = RemedyKind {
    title: "set failurePolicy Ignore for",
    traits: &[Trait::WeakensSafeguard],
    effort: Effort::Rework,
    drawback: "While the webhook is down, objects are admitted without its validation or mutation",
    compute_edits: |target| webhook_edits(target, |_| true, "failure_policy=Ignore"),
};

fn diagnosed_clients<'m>(target: &Target<'m>) -> impl Iterator<Item = &'m WorkloadClient> + use<'m> {
    let target = *target;
    target.model.workloads.iter().filter(move |client| target.should_change(&Subject::Client(client.name.clone())))
}

fn client_edit<K: AsRef<str>>(name: &str, keys: impl IntoIterator<Item = K>) -> Edit {
    Edit::for_list_entry("clients", name, keys).of(Subject::Client(name.to_owned()))
}

fn client_edits(target: &Target<'_>, applies: impl Fn(&WorkloadClient) -> bool, keys: &[&str]) -> Vec<Edit> {
    diagnosed_clients(target).filter(|client| applies(client)).map(|it| client_edit(&it.name, keys)).collect()
}

/// Applies the setting `key`, given as `name=value`, to some webhooks. A webhook is changed if the diagnosis names it,
/// it has `failurePolicy: Fail`, and `applies` returns true.
fn webhook_edits(target: &Target<'_>, applies: impl Fn(&Webhook) -> bool, key: &str) -> Vec<Edit> {
    let strict = target.model.webhooks.iter().filter(|hook| !hook.ignores_failure && applies(hook));
    let diagnosed = strict.filter(|hook| target.should_change(&Subject::Webhook(hook.name.clone())));
    diagnosed
        .map(|hook| Edit::for_list_entry("webhooks", &hook.name, [key]).of(Subject::Webhook(hook.name.clone())))
        .collect()
}
