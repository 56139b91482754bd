//! Hashes this crate's source files. The hash is part of the fingerprint that identifies the program's source code.

fn main() -> std::io::Result<()> {
    ekssim_fingerprint::emit(&["src"]).map(drop)
}
