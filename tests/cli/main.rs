//! The program as its users meet it: started, fed, interrupted, and judged by what it prints and leaves behind.

mod aws_network;
mod benchmark;
mod blast_radius;
mod check;
mod command_line;
mod create;
mod dependencies;
mod determinism;
mod flags;
mod formats;
mod hostile;
mod import;
mod inputs;
mod network;
mod no_lost_work;
mod patch;
mod paths;
mod planted;
mod reasons;
mod sensitivity;
mod shards;
mod snapshot;
mod studies;
mod support;
mod traffic;
mod verdicts;
