//! Reading pod traces in various CSV dialects, and selecting a time window from a trace.

use scenarios::{Extras, Request, TraceRequest, load_model};
use sim_eks::Plan;
use sim_eks::plan::{NoteKind, PodTrace};
use sim_kernel::{SimDuration, SimTime};
use std::io::Write;

const PLAIN_CSV: &str = "arrival_s,cpu_milli,memory_mib,duration_s\n10.5,100,64,20\n";

fn request() -> Request<'static> {
    Request { scenario: "az-failure", cluster: None, sets: &[], still: false }
}

fn read_trace_window(trace: &[u8], from: Option<u64>, length: Option<u64>) -> Result<Plan, String> {
    let mut file = tempfile::Builder::new().suffix(".csv").tempfile().expect("a file");
    file.write_all(trace).expect("written");
    let [from, length] = [from, length].map(|seconds| seconds.map(SimDuration::from_secs));
    let pods = TraceRequest { file: Some(file.path()), from, length };
    load_model(&request(), Extras { pods, ..Extras::default() })
        .map(|model| model.plan)
        .map_err(|errors| errors.to_string())
}

fn read(trace: &[u8]) -> Result<Plan, String> {
    read_trace_window(trace, None, None)
}

fn pod_trace_of(plan: &Plan) -> &PodTrace {
    plan.pod_trace.as_ref().expect("a trace was given")
}

#[test]
fn every_csv_dialect_gives_the_same_pods() {
    let plain = read(PLAIN_CSV.as_bytes()).expect("a plain trace");
    let pods = pod_trace_of(&plain).rows.clone();
    assert_eq!((pods.len(), pods[0].arrival), (1, SimTime::ZERO + SimDuration::from_millis(10_500)));
    for form in [
        "arrival_s;cpu_milli;memory_mib;duration_s\n10,5;100;64;20\n",
        "arrival_s;cpu;memory;duration_s\n10,5;0,1;0,0625Gi;20\n",
        "arrival_s\tcpu_milli\tmemory_mib\tduration_s\r\n10.5\t100\t64\t20\r\n",
        "\"arrival_s\",\"cpu_milli\",\"memory_mib\",\"duration_s\"\n\"10.5\",\"100\",\"64\",\"20\"\n",
        "arrival_s,cpu_milli,memory_mib,duration_s\n10.5,100.0,64.0,20.0\n",
        "Arrival_s,CPU milli,Memory_MiB, Duration_s\n10.5,100,64,20\n",
        "arrival_s,cpu_milli,memory_mib,duration_s\n1.05E+01,100,64,20\n",
        "name,arrival_s,cpu_milli,memory_mib,duration_s\n\"web, one\",10.5,100,64,20\n",
        "Pods of May,,,\n\narrival_s,cpu_milli,memory_mib,duration_s\n\n10.5,100,64,20\n,,,\n",
        "\u{feff}arrival_s,cpu_milli,memory_mib,duration_s\n10.5,99.2,63.5,20\n",
        "arrival_s,cpu,memory,duration_s\n10.5,100m,64Mi,20\n",
        "name,arrival_s,cpu_milli,memory_mib,duration_s\nweb,10.5,100,64,20\nTotal:,10.5,100,64,20\n",
        "creation_time,cpu,memory,scheduled_time,deletion_time,num_gpu\n10.5,0.1,67108864,11,31,0\n",
    ] {
        let plan = read(form.as_bytes()).unwrap_or_else(|errors| panic!("{form}: {errors}"));
        assert_eq!(pod_trace_of(&plan).rows, pods, "{form}");
        assert_eq!(plan.deployments.last(), plain.deployments.last(), "{form}");
    }
}

#[test]
fn ambiguous_thousands_separator_gets_a_warning() {
    let warns = |text: &str| {
        let plan = read(text.as_bytes()).unwrap_or_else(|errors| panic!("{errors}"));
        plan.notes.iter().any(|note| note.text.contains("1.200 is read as a decimal number"))
    };
    assert!(warns("arrival_s;cpu_milli;memory_mib;duration_s\n600;100;64;20\n1.200;100;64;20\n"));
    assert!(!warns("arrival_s;cpu_milli;memory_mib;duration_s\n10.5;100;64;20\n1.200;100;64;20\n"));
    assert!(!warns("arrival_s,cpu_milli,memory_mib,duration_s\n1.200,100,64,20\n"));
}

#[test]
fn dates_and_thousands_separators_give_the_same_pods_as_plain_seconds() {
    let plain = read(b"arrival_s,cpu_milli,memory_mib,duration_s\n0,1500,1024,90\n60,100,64,1200\n").expect("plain");
    for form in [
        "arrival_s;cpu_milli;memory_mib;duration_s\n0,0;1.500;1.024;90\n60;100;64;1.200,0\n",
        "arrival_s,cpu_milli,memory_mib,duration_s\n0,\"1,500\",\"1,024\",1m30s\n60,100,64,0:20:00\n",
        "arrival_s,cpu,memory,duration_s\n1796119200,1.5,1 GiB,90\n1796119260,100m,64 MiB,1200\n",
        "creation_time,cpu,memory,scheduled_time,deletion_time\n\
         2026-12-01T11:00:00+01:00,1.5,1Gi,<none>,2026-12-01T10:01:30Z\n\
         2026-12-01T10:01:00Z,100m,64Mi,2026-12-01T10:02:00Z,2026-12-01T10:22:00Z\n",
        "creation_time,cpu,memory,deletion_time\n46357.41667,1.5,1Gi,46357.41771\n46357.41736,100m,64Mi,46357.43125\n",
    ] {
        let plan = read(form.as_bytes()).unwrap_or_else(|errors| panic!("{form}: {errors}"));
        assert_eq!(pod_trace_of(&plan).rows, pod_trace_of(&plain).rows, "{form}");
        assert_eq!(plan.deployments, plain.deployments, "{form}");
    }
}

#[test]
fn ambiguous_input_is_rejected() {
    for (text, parts) in [
        ("arrival_s,cpu_milli,memory_mib,duration_s\n1,234,100,64,20\n", ":2: duration_s: expected 4 fields"),
        ("arrival_s,cpu_milli,memory_mib,duration_s\n1,100,64,1:30\n", ":2: duration_s: expected seconds from 0"),
        (
            "creation_time,cpu,memory,deletion_time\n01/02/2026 23:00,1,1Gi,02/02/2026 01:00\n",
            ":2: creation_time: expected an unambiguous date",
        ),
        (
            "arrival_s,cpu,memory,duration_s,comment\n1,1,1Gi,20,\"open\n2,1,1Gi,20,\n",
            ":2: comment: expected a closing quote",
        ),
        (
            "arrival_s,cpu_milli,memory_mib,duration_s,cpu_milli\n1,100,64,20,3\n",
            ":1: cpu_milli: the header has this column twice",
        ),
    ] {
        let errors = read(text.as_bytes()).expect_err(text);
        assert!(errors.contains(parts), "{errors}");
    }
}

#[test]
fn gpu_pods_do_not_fit_nodes_without_gpus() {
    let text = "arrival_s,cpu_milli,memory_mib,num_gpu,duration_s\n10,1000,2048,1,600\n20,1000,2048,2,600\n";
    let plan = read(text.as_bytes()).expect("a trace with GPUs");
    let requested: Vec<u32> = plan.deployments.iter().rev().take(2).map(|shape| shape.control.placing.gpus).collect();
    assert_eq!(requested, [2, 1]);
    let warned =
        plan.notes.iter().any(|note| note.kind == NoteKind::Warning && note.text.contains("do not fit any node group"));
    assert!(warned, "{:#?}", plan.notes);
}

#[test]
fn trace_window_starts_with_the_pods_running_at_that_time() {
    let text = "arrival_s,cpu_milli,memory_mib,duration_s\n0,100,64,50\n10,100,64,200\n100,100,64,20\n130,100,64,20\n";
    let plan = read_trace_window(text.as_bytes(), Some(100), Some(30)).expect("a trace window");
    let pods: Vec<(u64, u64)> = pod_trace_of(&plan)
        .rows
        .iter()
        .map(|pod| ((pod.arrival - SimTime::ZERO).as_nanos() / 1_000_000_000, pod.duration.as_nanos() / 1_000_000_000))
        .collect();
    assert_eq!(pods, [(0, 110), (0, 20)], "one pod is running at 100 s and one arrives later");
    let whole = read(text.as_bytes()).expect("the whole trace");
    assert_ne!(plan.hash().to_string(), whole.hash().to_string(), "the window changes the plan hash");
}
