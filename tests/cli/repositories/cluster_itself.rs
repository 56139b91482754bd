//! A cluster without an application.

use super::terraform::MANAGED;
use super::{AUDIT, Repository};

#[test]
#[ignore = "slow"]
fn weakness_of_the_cluster_is_missed_and_a_well_built_one_has_none() {
    let repository = Repository::of(&MANAGED);
    repository.assert_prints(&format!("{AUDIT} ."), &["no single incident takes a well-built service"]);
    assert_eq!(repository.verdict(&format!("{AUDIT} .")), "open");
    let audit = format!("{AUDIT} . --var single_nat_gateway=true");
    repository.assert_prints(&audit, &["OPEN", "Use a NAT gateway in each zone"]);

    repository.replace(
        "main.tf",
        "subnet_ids      = aws_subnet.private[*].id",
        "subnet_ids = [aws_subnet.private[0].id]",
    );
    assert_eq!(repository.verdict(&format!("{AUDIT} .")), "missed");
    repository.assert_prints(&format!("{AUDIT} ."), &["even a well-built service"]);
}

#[test]
#[ignore = "slow"]
fn headroom_counts_what_fits_the_groups_and_their_subnets() {
    let repository = Repository::of(&MANAGED);
    repository.assert_prints(
        "headroom . --set replications=1",
        &["The node groups allow 12 nodes with 672 pods, and their subnets hold"],
    );
    // Three subnets have 251 addresses each, and a full node takes 60.
    repository.replace("network.tf", "3, count.index + 1", "8, count.index + 10");
    repository
        .assert_prints("headroom . --set replications=1 --var max_size=20", &["but their subnets hold only 12 nodes"]);
}
