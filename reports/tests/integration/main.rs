//! The integration tests of `reports`. They share one binary, so that they are compiled and linked once.

mod audit;
mod charts;
mod common;
mod html_report;
mod judge;
mod output_directory;
mod pictures;
mod request_diagnosis;
mod short_summary;
mod stored_records;
mod summary;
mod timelines;
