//! Gives the unit tests of `ekssim` the variables that its own build script sets.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-env=EKSSIM_FINGERPRINT=000000000000");
    println!("cargo::rustc-env=EKSSIM_PROFILE=test");
}
