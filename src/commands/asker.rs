//! A question that is asked again and again with other settings; what people have is read once.

use crate::arguments::{Question, variables};
use crate::exit::Failure;
use scenarios::price_file::{self, OwnPrices};
use scenarios::{Extras, Imported, Request, TraceRequest, Written, size_of_group};
use sim_eks::Plan;

/// A question, and what its files hold.
pub(super) struct Asker<'q> {
    question: &'q Question,
    imported: Option<Imported>,
    prices: OwnPrices,
}

impl<'q> Asker<'q> {
    /// The question about something that was read before.
    ///
    /// # Errors
    /// If the file of prices cannot be read.
    pub fn about(question: &'q Question, imported: Imported) -> Result<Self, Failure> {
        let prices = question.prices.as_deref().map(price_file::read).transpose()?.unwrap_or_default();
        Ok(Asker { question, imported: Some(imported), prices })
    }

    /// Reads what the question names.
    ///
    /// # Errors
    /// If a file cannot be read.
    pub fn new(question: &'q Question) -> Result<Self, Failure> {
        let prices = question.prices.as_deref().map(price_file::read).transpose()?.unwrap_or_default();
        let imported = question.given.read(variables(question.env))?;
        Ok(Asker { question, imported, prices })
    }

    /// The plan with further settings, as `--set` has them.
    ///
    /// # Errors
    /// All that is wrong with it.
    pub fn with(&self, sets: &[String]) -> Result<Plan, Failure> {
        self.ask(&self.question.scenario, sets)
    }

    /// The plan with other nodes or another cluster under the same workloads. Pods that stand for a cluster without any would
    /// otherwise become more with its nodes. Settings that are about more than the cluster mean what they say.
    ///
    /// # Errors
    /// All that is wrong with it.
    pub fn variation(&self, base: &Plan, sets: &[String]) -> Result<Plan, Failure> {
        let mut plan = self.with(sets)?;
        let is_of_cluster = |set: &String| ["nodes=", "cluster."].iter().any(|start| set.starts_with(start));
        if !sets.is_empty() && sets.iter().all(is_of_cluster) && base.pod_trace.is_none() {
            plan.deployments.clone_from(&base.deployments);
        }
        Ok(plan)
    }

    /// Where the user's files say how large a node group is, and of which type.
    pub fn size_of_group(&self, group: &str) -> Vec<Written> {
        let Question { scenario, cluster, .. } = self.question;
        let request = Request { scenario, cluster: cluster.as_deref(), sets: &[], still: false };
        size_of_group(&request, Extras { imported: self.imported.as_ref(), ..Extras::default() }, group)
    }

    /// The plan of another scenario about the same cluster.
    ///
    /// # Errors
    /// All that is wrong with it.
    pub fn ask(&self, scenario: &str, sets: &[String]) -> Result<Plan, Failure> {
        let question = self.question;
        let sets = [&self.prices.sets[..], &question.sets_of_flags(), &question.sets, sets].concat();
        let request = Request { scenario, cluster: question.cluster.as_deref(), sets: &sets, still: question.still };
        let pods = TraceRequest { file: question.pods.as_deref(), from: question.pods_from, length: question.pods_for };
        let extras = Extras { pods, variables: variables(question.env), imported: self.imported.as_ref() };
        let mut plan = scenarios::load_with(&request, extras)?;
        self.prices.clone().credit(&mut plan);
        Ok(plan)
    }
}
