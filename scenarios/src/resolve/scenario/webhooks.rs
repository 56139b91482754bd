//! Reads admission webhooks: their rules, backing Deployment, timeout and failure policy.

use super::steps;
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use sim_eks::plan::{PlannedWorkload, Webhook, WebhookRules};
use sim_eks::quantity::show_duration;
use sim_kernel::SimDuration;

/// Maximum number of webhooks: more than any cluster has, and few enough to index with a byte.
const WEBHOOKS_MAX: usize = 100;

/// The range that Kubernetes allows for a webhook's timeout. Source: the API reference of `timeoutSeconds`.
const TIMEOUT_RANGE: (SimDuration, SimDuration) = (SimDuration::from_secs(1), SimDuration::from_secs(30));

/// Reads the scenario's admission webhooks.
pub(crate) fn resolve(file: &Fields, deployments: &[PlannedWorkload], errors: &mut Errors) -> Vec<Webhook> {
    let tables = file.tables("webhooks").map_or(&[][..], Vec::as_slice);
    if tables.len() > WEBHOOKS_MAX {
        errors.add(
            file.line_of("webhooks"),
            "webhooks",
            format!("expected at most {WEBHOOKS_MAX} webhooks, found {}", tables.len()),
        );
        return Vec::new();
    }
    let mut webhooks: Vec<Webhook> = Vec::new();
    for fields in tables {
        let Some(webhook) = read_webhook(fields, deployments, errors) else { continue };
        if webhooks.iter().any(|other| other.name == webhook.name) {
            let problem = format!("duplicate webhook {}", quoted(&webhook.name));
            errors.add(fields.line_of("name"), fields.key_path("name"), problem);
        }
        webhooks.push(webhook);
    }
    webhooks
}

fn read_webhook(fields: &Fields, deployments: &[PlannedWorkload], errors: &mut Errors) -> Option<Webhook> {
    let timeout = *fields.duration("timeout")?;
    if !(TIMEOUT_RANGE.0..=TIMEOUT_RANGE.1).contains(&timeout) {
        let problem = format!("expected 1s to 30s, found {}", show_duration(timeout));
        errors.add(fields.line_of("timeout"), fields.key_path("timeout"), problem);
    }
    let deployment = match fields.text("deployment") {
        Some(_) => Some(steps::resolve_target_deployment(fields, deployments, errors)?),
        None => None,
    };
    let exempts_itself = *fields.flag("exempts_itself")?;
    if exempts_itself && deployment.is_none() && !fields.is_invalid("deployment") {
        let problem = "requires deployment, because a webhook outside the cluster has no pods";
        errors.add(fields.line_of("exempts_itself"), fields.key_path("exempts_itself"), problem);
    }
    let skips_pods = fields.text("reviews")? == "releases";
    Some(Webhook {
        name: fields.text("name")?.clone(),
        rules: if fields.text("reviews")? == "all" { WebhookRules::All } else { WebhookRules::Pods },
        deployment,
        port: *fields.count("port")? as u16,
        exempts_itself: exempts_itself || skips_pods,
        timeout,
        ignores_failure: fields.text("failure_policy")? == "Ignore",
    })
}
