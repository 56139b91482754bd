//! Embeds a fingerprint of the source code of the program and all its crates, and whether it is a release build.

fn main() -> std::io::Result<()> {
    let fingerprint = ekssim_fingerprint::emit(&["src"])?;
    println!("cargo::rustc-env=EKSSIM_FINGERPRINT={}", &fingerprint[..12]);
    println!("cargo::rustc-env=EKSSIM_PROFILE={}", std::env::var("PROFILE").unwrap_or_default());
    Ok(())
}
