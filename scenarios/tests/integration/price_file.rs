//! Tests reading custom price files in the CSV dialects that spreadsheets export.

use crate::load;
use scenarios::Request;
use scenarios::price_file::{CustomPrices, read};
use std::io::Write;

const PLAIN_CSV: &str = "instance_type,usd_per_hour\nm5.large,0.081\nnat_gateway_hour,0.04\n";

fn read_bytes(prices: &[u8]) -> Result<CustomPrices, String> {
    let mut file = tempfile::Builder::new().suffix(".csv").tempfile().expect("a file");
    file.write_all(prices).expect("written");
    read(file.path()).map_err(|errors| errors.to_string())
}

#[test]
fn every_csv_dialect_gives_the_same_prices() {
    let plain = read_bytes(PLAIN_CSV.as_bytes()).expect("a plain file").sets;
    assert_eq!(plain, ["cost.nat_gateway_hour=0.04", "cost.instance_prices=m5.large 0.081"]);
    for form in [
        "instance_type;usd_per_hour\r\nm5.large;0,081\r\nnat_gateway_hour;0,04\r\n",
        "\u{feff}\"instance_type\",\"usd_per_hour\"\n\"m5.large\",\"0.081\"\n\"cost.nat_gateway_hour\",\"$0.04\"\n",
        "Instance Type,USD per hour\rm5.large,0.081\rnat_gateway_hour,0.04\r",
        "sep=;\nInstance type;USD/hour\nm5.large;0,081 $\nnat_gateway_hour;USD 0,04\nTotal;0,121\n",
        "Our prices,\n\nUSD_per_hour,Instance_type,comment\n0.081,m5.large,\"agreed, May\"\n0.04,nat_gateway_hour,\n",
    ] {
        assert_eq!(read_bytes(form.as_bytes()).expect("a valid CSV dialect").sets, plain, "{form}");
    }
}

#[test]
fn errors_are_reported_with_their_line() {
    for (text, expected) in [
        ("m5.large,0.081\n", ":1: instance_type: missing column"),
        ("instance_type,usd_per_hour\nm5.larg,0.081\n", ":2: instance_type: unknown value \"m5.larg\""),
        (
            "instance_type,usd_per_hour\nm5.large,free\n",
            ":2: usd_per_hour: expected a price from 0 to 1000 USD such as 0.096, found \"free\"",
        ),
        (
            "instance_type,usd_per_hour\nm5.large,-1\n",
            ":2: usd_per_hour: expected a price from 0 to 1000 USD such as 0.096, found \"-1\"",
        ),
        (
            "instance_type,usd_per_hour\nm5.large,0.08\nm5.large,0.09\n",
            ":3: usd_per_hour: m5.large costs 0.09 here but 0.08 on line 2",
        ),
        (
            "instance_type,usd_per_hour\nm5.xlarge,0,162\n",
            ":2: usd_per_hour: expected 2 fields as in the header, found 3",
        ),
        ("instance_type,usd_per_hour,\nm5.xlarge,0,162\n", ":2: usd_per_hour: expected one number, found \"0,162\""),
        ("instance_type;usd_per_hour\nm5.xlarge;0,162 €\n", ":2: usd_per_hour: expected a price from 0 to 1000 USD"),
        (
            "instance_type,usd_per_hour,usd_per_hour\nm5.large,1,2\n",
            ":1: usd_per_hour: the header has this column twice",
        ),
        ("instance_type,usd_per_hour\n", "has no prices"),
    ] {
        let errors = read_bytes(text.as_bytes()).expect_err("invalid input");
        assert!(errors.contains(expected), "{text}: {errors}");
    }
}

#[test]
fn price_that_may_be_split_at_a_decimal_comma_gets_a_warning() {
    let prices = read_bytes(b"instance_type,usd_per_hour,region\nm5.xlarge,0,162\n").expect("three fields");
    let warning = prices.notes.iter().find(|note| note.kind == sim_eks::plan::NoteKind::Warning).expect("a warning");
    assert!(warning.text.contains("is read as 0 USD, not as 0.162"), "{warning:?}");
}

#[test]
fn plan_uses_the_prices_and_names_their_file() {
    let prices = read_bytes(PLAIN_CSV.as_bytes()).expect("a plain file");
    let request = Request { scenario: "az-failure", cluster: None, sets: &prices.sets, still: false };
    let mut plan = load(&request).expect("a plan");
    let offering = plan.cluster.node_groups[0].preferred().clone();
    assert_eq!((offering.instance_type.as_str(), plan.price_of(&offering)), ("m5.large", 0.081));
    prices.credit(&mut plan);
    assert!(plan.settings.iter().all(|setting| setting.origin.ends_with(".csv")), "{:?}", plan.settings);
    assert!(plan.notes.iter().any(|note| note.text.contains("custom prices for 1 instance type and 1 service")));
}
