//! Queries about the calls between workloads: request classes, concurrent and alternative calls, and connection
//! lifetimes.

use super::Model;
use crate::objects::{CallSettings, ClientBalancing, Operation, OperationStep, ServerSettings};
use crate::plan::traffic::{Call, Server, Source, Traffic};
use sim_kernel::Distribution;
use sim_traffic::{Alternative, Balancing, ClassCost, Discovery, Service, SourceId, Topology};

impl Model {
    /// Returns the request class of a traffic source. A workload can have a different service time and CPU cost for
    /// each class. The class defaults to the source's name.
    pub fn class_of<'m>(&'m self, source: &'m Source) -> &'m str {
        let settings = self.objects.traffic.sources.get(&source.name);
        settings.and_then(|settings| settings.class.as_deref()).unwrap_or(&source.name)
    }

    /// Returns the service time that the scenario sets for the requests of a traffic source at the workload `server`.
    /// Returns `None` if the default from the parameters applies.
    pub fn given_service_time<'m>(&'m self, server: &'m Server, source: &Source) -> Option<&'m Distribution> {
        let settings = self.objects.traffic.servers.get(&server.name);
        let cost = settings.and_then(|settings| settings.classes.get(self.class_of(source)));
        cost.and_then(|cost| cost.service_time.as_ref()).or(server.service_time.as_ref())
    }

    /// Returns, for each outbound call of the workload `server`, the mean number of times that the call is made per
    /// request from `source`.
    pub(crate) fn calls_per_request(&self, server: &Server, source: &Source) -> Vec<f64> {
        let settings = |call: &Call| self.objects.traffic.calls.get(&call.name);
        let group = |call: &Call| Some(&settings(call)?.alternative.as_ref()?.group);
        let weight = |call: &Call| settings(call).map_or(1.0, |settings| settings.weight_for(&source.name));
        let mut means = Vec::new();
        for choice in server.calls.chunk_by(|one, next| group(one).is_some() && group(one) == group(next)) {
            let total: f64 = choice.iter().map(weight).sum();
            means.extend(choice.iter().map(|call| if total > 0.0 { call.fan_out * weight(call) / total } else { 0.0 }));
        }
        means
    }

    /// Returns the mean number of requests that each entry of `traffic.servers` receives when `source` sends one
    /// request to the entry `start`. A Service that selects several workloads splits its requests in proportion to the
    /// workloads' replicas.
    pub fn visits_per_request(&self, source: &Source, start: usize) -> Vec<f64> {
        let servers = &self.traffic.servers;
        let mut visits = vec![0.0; servers.len()];
        visits[start] = 1.0;
        let replicas = |server: &usize| f64::from(self.deployments[servers[*server].deployment].replicas);
        for ((index, server), members) in servers.iter().enumerate().zip(self.service_members()) {
            let visits_per_pod = visits[index] / members.iter().map(replicas).sum::<f64>().max(1.0);
            members.iter().for_each(|member| visits[*member] += visits_per_pod * replicas(member));
            for (call, mean) in server.calls.iter().zip(self.calls_per_request(server, source)) {
                visits[call.to] += visits[index] * mean;
            }
        }
        visits
    }

    /// Returns whether a call was inferred from an address in the calling workload's configuration, rather than
    /// declared.
    pub fn is_guessed(&self, call: &Call) -> bool {
        self.objects.traffic.calls.get(&call.name).is_some_and(|settings| settings.guessed)
    }

    /// Returns whether each calling pod sends all requests of this call over one connection. If so, all requests of
    /// that pod go to a single backend pod for as long as the backend pod runs.
    pub fn is_pinned(&self, call: &Call) -> bool {
        let settings = &self.objects.traffic;
        let server = self.traffic.servers.get(call.to).and_then(|server| settings.servers.get(&server.name));
        call.client.connections == crate::plan::traffic::Reuse::Multiplexed
            && self.proxy_policy(&call.name).is_none_or(|policy| policy.uses_cluster_ip)
            && server.is_none_or(|server| server.max_connection_age.is_none())
            && (settings.calls.get(&call.name))
                .is_none_or(|declared| declared.balancing.is_none() && declared.max_connection_age.is_none())
    }

    /// Detects a call that leaves some of the called pods without requests, and returns the replica counts of the
    /// caller and of the called workload. That happens if each calling pod [uses a single connection](Model::is_pinned)
    /// and the caller has fewer pods than the called workload. Returns `None` otherwise.
    pub fn pinned_pods(&self, caller: &Server, call: &Call) -> Option<(u32, u32)> {
        if !self.is_pinned(call) {
            return None;
        }
        let replicas = |server: &Server| self.deployments[server.deployment].replicas;
        let (servers, target) = (&self.traffic.servers, self.traffic.servers.get(call.to)?);
        let pods = match self.traffic.is_shared_service(call.to) {
            true => self.service_members()[call.to].iter().map(|member| replicas(&servers[*member])).sum(),
            false => replicas(target),
        };
        (replicas(caller) < pods).then_some((replicas(caller), pods))
    }

    /// Adds the call graph settings to the topology that was built from `traffic`.
    pub(super) fn add_call_graph(&self, traffic: &Traffic, topology: &mut Topology) {
        let settings = &self.objects.traffic;
        for (source, layout_source) in traffic.sources.iter().zip(&mut topology.layout.sources) {
            let age = settings.sources.get(&source.name).and_then(|declared| declared.max_connection_age);
            layout_source.client.connection_age_max = age.or(layout_source.client.connection_age_max);
        }
        for (index, server) in traffic.servers.iter().enumerate() {
            let (service, options) = (&mut topology.layout.services[index], &mut topology.services[index]);
            if let Some(declared) = settings.servers.get(&server.name) {
                options.class_costs = self.request_class_costs(server, declared, service);
                options.operations =
                    declared.operations.iter().map(|one| self.build_operation(traffic, server, one)).collect();
                if declared.has_independent_cpu {
                    (service.cpu_share, options.cpu_variation) = (0.0, declared.cpu_variation);
                    options.independent_cpu = server.cpu_per_request.unwrap_or(self.parameters.server.cpu_per_request);
                }
                (options.connection_age_max, options.drops_abandoned) =
                    (declared.max_connection_age, declared.drops_abandoned);
            }
            let (mut group, mut group_name) = (0, None);
            for (position, call) in server.calls.iter().enumerate() {
                let Some(declared) = settings.calls.get(&call.name) else { continue };
                let name = declared.alternative.as_ref().map(|alternative| &alternative.group);
                group += u32::from(std::mem::replace(&mut group_name, name) != name);
                let options = &mut options.calls[position];
                options.sources = source_ids(traffic, declared);
                options.alternative = declared.alternative.as_ref().map(|one| Alternative::new(group, one.weight));
                options.with_previous = declared.with_previous;
                options.balancing = declared.balancing.map(dns_based_balancing);
                service.calls[position].client.connection_age_max = declared.max_connection_age;
            }
        }
    }

    fn build_operation(&self, traffic: &Traffic, server: &Server, operation: &Operation) -> sim_traffic::Operation {
        let mut built = sim_traffic::Operation::new(operation.weight);
        built.service_time.clone_from(&operation.service_time);
        for OperationStep { call, times, fan_out, with_previous, operation } in &operation.steps {
            let Some(position) = server.calls.iter().position(|declared| declared.name == *call) else { continue };
            let mut step = sim_traffic::OperationStep::new(position as u16);
            step.fan_out = *fan_out;
            step.operation =
                operation.as_ref().and_then(|name| self.operation_index(traffic, server.calls[position].to, name));
            for time in 0..*times {
                step.with_previous = *with_previous && time == 0;
                built.steps.push(step);
            }
        }
        built
    }

    fn operation_index(&self, traffic: &Traffic, server: usize, name: &str) -> Option<u8> {
        let settings = self.objects.traffic.servers.get(&traffic.servers.get(server)?.name)?;
        u8::try_from(settings.operations.iter().position(|operation| operation.name == name)?).ok()
    }

    fn request_class_costs(&self, server: &Server, settings: &ServerSettings, service: &Service) -> Vec<ClassCost> {
        let default_cpu = server.cpu_per_request.unwrap_or(self.parameters.server.cpu_per_request);
        let costs = settings.classes.iter().map(|(class, cost)| {
            let sources = (0..).map(SourceId).zip(&self.traffic.sources);
            let sources = sources.filter(|(_, source)| self.class_of(source) == class).map(|(id, _)| id);
            let time = cost.service_time.as_ref().unwrap_or(&service.service_time);
            let cpu_share = cost.cpu_per_request.unwrap_or(default_cpu).as_secs_f64() / time.mean();
            ClassCost::new(sources.collect(), time.clone(), cpu_share.min(1.0))
        });
        costs.collect()
    }
}

fn source_ids(traffic: &Traffic, call: &CallSettings) -> Option<Vec<SourceId>> {
    let names = call.sources.as_ref()?;
    let sources = (0..).map(SourceId).zip(&traffic.sources);
    Some(sources.filter(|(_, source)| names.contains(&source.name)).map(|(id, _)| id).collect())
}

fn dns_based_balancing(declared: ClientBalancing) -> Balancing {
    let mut balancing = Balancing::new(Discovery::Dns { min_interval: declared.resolve_interval }, declared.dns_lag());
    balancing.algorithm = declared.algorithm;
    balancing
}
