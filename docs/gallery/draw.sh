#!/bin/sh
# Redraws the charts of ../guides/gallery.md: runs every built-in scenario and cuts one chart out of its plots. Takes some two minutes.
# Needs `ekssim` in the PATH; `draw.sh DIR` reuses the runs in DIR, one folder a scenario.
set -eu
cd "$(dirname "$0")"
runs=${1:-$(mktemp -d)}
[ $# -gt 0 ] || trap 'rm -rf "$runs"' EXIT

# cut_out FILE HEADING: the chart with that heading. Charts lie below each other, 360 units apart.
cut_out() {
    awk -v heading="$2" '
        function number(pattern) { return match($0, pattern) ? substr($0, RSTART + skip, RLENGTH - skip) + 0 : -1 }
        /^<text/ { skip = 4; y = number(" y=\"[0-9]+") }
        index($0, heading) == 1 && !top { top = y - 22 }
        { line[NR] = $0 }
        END {
            printf "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"900\" height=\"180\" viewBox=\"0 %d 1800 360\">\n", top
            printf "<rect y=\"%d\" width=\"1800\" height=\"360\" fill=\"#FFFFFF\"/>\n", top
            for (i = 4; i < NR; i++) {
                $0 = line[i]
                if (/^<[a-z]/) {
                    skip = 5; y = number(" y1=\"[0-9]+")
                    if (y < 0) { skip = 4; y = number(" y=\"[0-9]+") }
                    if (y < 0 && match($0, /points="[0-9]+,/)) { skip = 0; $0 = substr($0, RSTART + RLENGTH); y = number("^[0-9]+") }
                    inside = y >= top && y < top + 360
                }
                if (inside) print line[i]
            }
            print "</svg>"
        }' "$1"
}

while read -r scenario plot heading; do
    out=$runs/$scenario
    [ -d "$out" ] || ekssim run "$scenario" --quiet --out "$out" >/dev/null </dev/null || [ $? -eq 99 ] # 99: an objective was missed
    cut_out "$out/plots/$plot.svg" "$heading" >"$scenario.svg"
done <<'END'
zone-outage pods Number of pods
two-zones-lost api-availability kubelet: availability
grey-zone api-latency kubelet: latency
zone-return nodes Number of nodes
two-or-three-zones variants-2 serving pods
zone-loss-no-capacity pods Number of pods
zone-loss-at-peak pods Number of pods
zonal-shift-drill variants serving pods
stateful-zone-loss variants-2 serving pods
healers-in-the-dead-zone variants-2 Pending pods
asg-rebalance variants-2 Pending pods
apiserver-crash api-availability kubelet: availability
api-away variants kubelet: availability
etcd-leader-loss api-availability kubelet: availability
etcd-quorum-loss variants kubelet: availability
etcd-slow-disk api-latency kubelet: latency
etcd-full api-availability kubelet: availability
sts-outage pods Number of pods
webhook-down variants-2 serving pods
list-storm variants kubelet: availability
operator-hot-loop variants kubelet: latency, p50
control-plane-upgrade api-latency kubelet: latency
upgrade-meets-fault api-availability kubelet: availability
end-of-support api-latency kubelet: latency
tier-choice variants-2 serving pods
nodegroup-upgrade nodes Number of nodes
karpenter-drift variants-2 Pending pods
private-endpoint-switch variants admin: availability
private-endpoint-lockout api-availability admin: availability
public-cidr-mistake nodes Number of nodes
endpoint-modes variants kubelet: availability
single-nat-zone-loss variants-2 serving pods
nat-loss-private-cluster variants serving pods
eni-zone-loss api-availability kubelet: availability
bastion-private api-availability admin: availability
ip-exhaustion variants-2 Pending pods
scale-out-10x variants-2 Pending pods
three-ways-to-scale variants serving pods
scale-out-karpenter pods Number of pods
scale-out-fargate variants serving pods
fargate-outage pods Number of pods
capacity-buffer variants-2 Pending pods
spot-reclaim-wave variants serving pods
image-pull-storm variants-2 Pending pods
registry-throttle variants-2 serving pods
memory-leak variants-2 connection failure rate
rollout traffic Requests per second
rollout-by-preStop variants failed requests per second
rollout-behind-nginx variants failed requests per second
zone-loss-behind-alb variants failed requests per second
zone-loss-with-database variants failed requests per second
steady-state pods Number of pods
noisy-neighbour variants failed requests per second
node-update-with-traffic variants failed requests per second
retry-storm variants failed requests per second
cold-scale-out variants failed requests per second
cross-zone-bill variants request latency p50
stale-targets variants failed requests per second
flapping-health-checks variants failed requests per second
botched-node-rollover traffic Requests per second
dns-outage variants failed requests per second
dns-overload variants failed requests per second
dns-needs-the-api variants failed requests per second
balancer-without-addresses variants failed requests per second
create-managed pods Number of pods
create-fargate pods Number of pods
END
