//! What a stranger's repository cannot make the program do, and what an interrupted rendering leaves.

use super::rendering::{HELM, chart_with};
use super::{Repository, workload};
use crate::support::program;
use std::os::unix::fs::symlink;
use std::process::{Command, Stdio};
use std::time::Duration;

/// Returns a checkout whose `.git` holds a workload named `canary`, and whose kubectl prints every file that it gets.
fn checkout() -> Repository {
    let repository = chart_with(Some(HELM));
    std::fs::copy(repository.0.path().join(".tools/helm"), repository.0.path().join(".tools/kubectl")).expect("a copy");
    repository.write_in(".tools", &[("kubectl", "#!/bin/sh\n/bin/cat k*/f*.yaml\n")]);
    for directory in [".git", "vendored/.git", ".notes"] {
        repository.write_in(directory, &[("config", &workload("canary", 1))]);
    }
    repository
}

fn reads_canary(repository: &Repository) -> bool {
    let (code, out, err) = repository.run("import .");
    assert_eq!(code, 0, "{err}");
    (out + &err).contains("canary")
}

#[test]
#[ignore = "slow"]
fn kustomization_cannot_read_git_metadata() {
    for (directory, is_read) in [(".git", false), ("vendored/.git", false), (".notes", true)] {
        for field in ["resources: [FILE]", "configMapGenerator: [{name: a, files: [v=FILE]}]"] {
            let repository = checkout();
            repository
                .write_in("app", &[("kustomization.yaml", &field.replace("FILE", &format!("../{directory}/config")))]);
            assert_eq!(reads_canary(&repository), is_read, "{directory}: {field}");
        }
    }
}

#[test]
fn link_cannot_read_git_metadata() {
    for (directory, is_read) in [(".git", false), (".notes", true)] {
        for link in ["charts/web/templates/web.yaml", "api.yaml"] {
            let repository = checkout();
            let root = repository.0.path();
            std::fs::remove_file(root.join(link)).expect("a file");
            symlink(root.join(directory).join("config"), root.join(link)).expect("a link");
            assert_eq!(reads_canary(&repository), is_read, "{directory}: {link}");
        }
    }
}

#[test]
fn chart_in_a_submodule_is_rendered_without_its_git_file() {
    let repository = chart_with(Some(&HELM.replace("count=", "[ -e chart/.git ] && exit 1\ncount=")));
    repository.write_in("charts/web", &[(".git", "gitdir: ../../.git/modules/web\n")]);
    assert!(repository.unjudged(".").is_empty());
}

#[test]
#[ignore = "slow"]
fn dependencies_that_multiply_are_refused() {
    let chart = |path: &str| {
        format!("name: web\ndependencies:\n{}", format!("- {{name: a, repository: 'file://{path}'}}\n").repeat(6))
    };
    for first in [".", "../../.levels/0"] {
        let repository = chart_with(Some(HELM));
        repository.write_in("", &[("charts/web/Chart.yaml", &chart(first)), (".levels/7/Chart.yaml", "name: last\n")]);
        for level in 0..7 {
            repository.write_in(&format!(".levels/{level}"), &[("Chart.yaml", &chart(&format!("../{}", level + 1)))]);
        }
        let mut command = repository.0.ekssim("check .");
        // Without the limit, this takes millions of steps.
        command.timeout(Duration::from_secs(60));
        let (_, out, err) = crate::support::capture_output(command);
        assert!(out.contains("circular or too deep"), "{out}{err}");
    }
}

#[test]
fn interrupted_rendering_leaves_no_file_and_no_tool() {
    let script = "#!/bin/sh\necho $$ > \"$HOME/tool.pid\"\nkill -TERM $PPID\nexec /bin/sleep 20\n";
    let repository = chart_with(Some(script));
    let (root, temporary) = (repository.0.path(), crate::support::TestDir::new());
    // With a single source, no second tool overwrites the file.
    std::fs::remove_file(root.join("charts/web/values-prod.yaml")).expect("a file");
    let mut command = Command::new(program());
    command.args(["audit", "."]).current_dir(root).env("HOME", root).env("PATH", root.join(".tools"));
    let status = command.env("TMPDIR", temporary.path()).status().expect("the program starts");
    assert!(temporary.entries().is_empty(), "{:?}", temporary.entries());
    assert_eq!(status.code(), Some(143));
    let is_alive = format!("kill -0 {}", repository.0.read("tool.pid"));
    assert!(!Command::new("sh").args(["-c", &is_alive]).stderr(Stdio::null()).status().expect("a shell").success());
}
