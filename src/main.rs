//! The `ekssim` command. It chooses the allocator, which the library leaves to its users.

#![forbid(unsafe_code)]

use std::process::ExitCode;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The size in KiB from which a freed block goes back to the operating system at once. mimalloc would keep the buffers
/// of a report's charts for a second, which adds a quarter to the peak memory.
const RETURNED_BLOCK_KIB_MIN: std::ffi::c_long = 1024;

fn main() -> ExitCode {
    mimalloc::option_set(mimalloc::sys::mi_option_arena_purge_immediate_size, RETURNED_BLOCK_KIB_MIN);
    ekssim::run_command()
}
