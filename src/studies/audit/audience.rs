//! Tells who notices the outage of a service: users, or only the team.

use scenarios::audience::is_user_facing;
use sim_eks::Model;
use sim_eks::spec::ServiceGraph;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Audience {
    pub is_public: bool,
    /// See [`is_user_facing`]. All others are background services.
    pub is_user_facing: bool,
    /// The number of public services that probably fail with it, through a guessed call.
    pub probable_public_callers: usize,
}

impl Audience {
    /// Returns the audience of each service of `graph`.
    pub fn of_all(model: &Model, graph: &ServiceGraph) -> Vec<Audience> {
        let services = graph.services();
        let count_public = |indices: Vec<usize>| indices.into_iter().filter(|it| services[*it].is_public).count();
        let audience = |index: usize| Audience {
            is_public: services[index].is_public,
            is_user_facing: is_user_facing(model, graph, index),
            probable_public_callers: count_public(graph.probably_affected(index)),
        };
        (0..services.len()).map(audience).collect()
    }
}
