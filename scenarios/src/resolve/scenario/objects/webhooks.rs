//! Resolves the pods and releases that admission webhooks intercept.

use super::read_label_requirements;
use crate::tables::fields::{Errors, Fields};
use sim_eks::Model;
use sim_eks::objects::{PodSelector, WebhookScope};

/// Stores the namespace and label selectors of each webhook that does not intercept all pods, and its releases.
pub(super) fn resolve(file: &Fields, model: &mut Model, errors: &mut Errors) {
    for fields in file.tables("webhooks").into_iter().flatten() {
        let Some(name) = fields.text("name") else { continue };
        let requirements = read_label_requirements(fields, errors);
        let listed = fields.texts("namespaces").filter(|names| names.iter().all(|name| name.text != "*"));
        let namespaces = listed.map(|names| names.iter().map(|name| name.text.clone()).collect());
        let texts = |key| fields.texts(key).into_iter().flatten().map(|item| item.text.clone());
        let mut scope = WebhookScope::default();
        scope.skips_pods = fields.text("reviews").is_some_and(|reviews| reviews == "releases");
        scope.releases =
            texts("releases").map(|it| if it.contains('/') { it } else { format!("default/{it}") }).collect();
        scope.release_resources = texts("release_resources").collect();
        if namespaces.is_some() || !requirements.is_empty() || scope != WebhookScope::default() {
            (scope.webhook, scope.selector) = (name.clone(), PodSelector::Labels { namespaces, requirements });
            model.objects.webhook_scopes.push(scope);
        }
    }
}
