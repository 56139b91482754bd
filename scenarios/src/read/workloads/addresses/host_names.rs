//! Finds the host names in a text: a variable's value, a command line or a configuration file.

/// The text that is substituted for a `$(VARIABLE)` whose value is unknown. The parser accepts it as a port, so
/// `cart:$(PORT)` still yields the host `cart`. The parser rejects it in a host name.
pub(super) const UNKNOWN_VALUE_PLACEHOLDER: &str = "$";

/// The suffixes of keys that hold addresses, such as `host` in `DB_HOST`. The value of such a key counts as an address
/// even without a scheme or a port. Plurals, such as `DB_HOSTS`, match too.
const ADDRESS_KEY_SUFFIXES: [&str; 12] = [
    "host", "hostname", "addr", "address", "addresse", "endpoint", "url", "uri", "server", "broker", "backend",
    "upstream",
];
/// Words that mark a key as listing hosts that the pod does not call. Examples are allowed CORS origins and proxy
/// exceptions.
const IGNORED_KEY_WORDS: [&str; 7] =
    ["allowed", "allowedhosts", "allowedorigins", "cors", "corsorigins", "origins", "no_proxy"];
/// The URI schemes of gRPC's name resolvers. The host follows a third slash, as in `dns:///cart` (grpc/grpc,
/// doc/naming.md).
const GRPC_SCHEMES: [&str; 4] = ["dns", "xds", "kubernetes", "passthrough"];

/// A host name in lower case.
#[derive(Debug, PartialEq)]
pub(super) struct Host {
    pub name: String,
    /// The port in the address, or the default port of HTTP or HTTPS.
    pub port: Option<u16>,
    /// Whether the host is a gRPC DNS target, such as `dns:///cart:7070`.
    pub is_grpc_dns_target: bool,
}

/// Finds the host names in `text`. `key` is the name of the variable or file that holds the text. Recognizes URLs,
/// `host:port`, fully qualified names, and unqualified names after a key such as `DB_HOST`.
pub(super) fn find_hosts(key: &str, text: &str) -> Vec<Host> {
    let mut found = Vec::new();
    let is_separator = |letter: char| letter.is_whitespace() || "\"'`;=()[]{}<>|&\\".contains(letter);
    let is_one_value = !text.trim().contains(is_separator);
    let mut key = if is_one_value { key } else { "" };
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    for word in lines.flat_map(|line| line.split(is_separator)).filter(|word| !["", ":", "-"].contains(word)) {
        let name = std::mem::replace(&mut key, word).trim_end_matches(':');
        let lower = name.to_ascii_lowercase();
        let singular = lower.strip_suffix('s').unwrap_or(&lower);
        let is_address = ADDRESS_KEY_SUFFIXES.iter().any(|end| lower.ends_with(end) || singular.ends_with(end));
        if !lists_uncalled_hosts(name, is_address) {
            found.extend(word.split(',').filter_map(|item| parse_host(item, is_address)));
        }
    }
    found
}

/// Returns whether a setting has a host name.
pub(crate) fn names_a_host(key: &str, text: &str) -> bool {
    !find_hosts(key, text).is_empty()
}

/// Matches the whole words of a key, in snake, kebab or camel case. `APP_ORIGIN` is where browsers come from, but
/// `ORIGIN_URL` is what a cache calls.
fn lists_uncalled_hosts(key: &str, is_address: bool) -> bool {
    let (mut words, mut previous) = ("_".to_owned(), '_');
    for letter in key.chars().chain(['_']) {
        if letter.is_ascii_uppercase() && previous.is_ascii_lowercase() {
            words.push('_');
        }
        words.push(if letter.is_ascii_alphabetic() { letter.to_ascii_lowercase() } else { '_' });
        previous = letter;
    }
    words.contains("_origin_") && !is_address
        || IGNORED_KEY_WORDS.iter().any(|word| words.contains(&format!("_{word}_")))
}

fn parse_host(word: &str, is_address: bool) -> Option<Host> {
    let (scheme, rest) = match word.split_once("://") {
        Some((scheme, rest)) if GRPC_SCHEMES.contains(&scheme) => (Some(scheme), rest.trim_start_matches('/')),
        Some((scheme, rest)) => (Some(scheme), rest),
        None => (None, word),
    };
    let authority = rest.split(['/', '?']).next()?;
    // If a password contains a slash, the URL's authority seems to end too early. In that case, parse the text after
    // the last `@` instead.
    let (name, port) = split_host_and_port(authority.rsplit('@').next()?)
        .or_else(|| split_host_and_port(rest.rsplit_once('@')?.1.split(['/', '?']).next()?))?;
    let name = name.trim_end_matches('.').to_ascii_lowercase();
    let is_fully_qualified = name.ends_with(".svc") || name.contains(".svc.") || name.ends_with(".amazonaws.com");
    let number = match (port, scheme) {
        (Some(port), _) => port.parse().ok(),
        (None, Some("http")) => Some(80),
        (None, Some("https")) => Some(443),
        (None, _) => None,
    };
    (scheme.is_some() || port.is_some() || is_fully_qualified || is_address).then(|| Host {
        name,
        port: number,
        is_grpc_dns_target: scheme == Some("dns"),
    })
}

fn split_host_and_port(authority: &str) -> Option<(&str, Option<&str>)> {
    let (name, port) = authority.split_once(':').map_or((authority, None), |(name, port)| (name, Some(port)));
    let is_port = |port: &str| port == UNKNOWN_VALUE_PLACEHOLDER || port.len() > 1 && port.parse::<u16>().is_ok();
    // A number is no host, but for example the hour of `21:30`.
    let is_name = name.len() <= 253
        && name.parse::<u64>().is_err()
        && name.starts_with(|first: char| first.is_ascii_alphanumeric())
        && name.chars().all(|letter| letter.is_ascii_alphanumeric() || "-.".contains(letter));
    (is_name && port.is_none_or(is_port)).then_some((name, port))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_are_found_in_urls_flags_and_config_files() {
        for (key, text, expected) in [
            ("A", "cart:7070", "cart"),
            ("A", "http://Cart.shop./items?next=1", "cart.shop"),
            ("A", "cart", ""),
            ("A", "21:30", ""),
            ("CART_HOST", "cart", "cart"),
            ("KAFKA_BROKERS", "a,b", "a b"),
            ("A", "cart.shop.svc.cluster.local", "cart.shop.svc.cluster.local"),
            ("A", "jdbc:postgresql://user:p/w@db:5432/orders", "db"),
            ("A", "mongodb://a:27017,b:27017/x", "a b"),
            ("A", "user:password@tcp(db:3306)/orders", "db"),
            ("A", "Host=db;Port=5432;Database=orders", "db"),
            ("", "serve --db-host db --backends=http://a:80/ --name cart", "db a"),
            ("app.yaml", "# url: http://old\ncache:\n  host: redis\nimage: web:7\n", "redis"),
            ("app.json", r#"{"host": "db", "name": "cart"}"#, "db"),
            ("ALLOWED_HOSTS", "web,api", ""),
            ("A", "file:///data", ""),
            ("A", "dns:///cart:$", "cart"),
        ] {
            let names: Vec<String> = find_hosts(key, text).into_iter().map(|host| host.name).collect();
            assert_eq!(names.join(" "), expected, "{text}");
        }
    }

    #[test]
    fn only_a_whole_word_of_a_key_hides_its_host() {
        for key in ["LOAN_ORIGINATION_URL", "originalImagesUrl", "DECORS_URL", "CASINO_PROXY", "ORIGIN_URL"] {
            assert!(names_a_host(key, "http://loans"), "{key}");
        }
        for key in ["CORS_ORIGIN", "allowedHosts", "--trusted-origins", "no_proxy", "ORIGIN_WHITELIST", "app.cors.urls"]
        {
            assert!(!names_a_host(key, "http://loans"), "{key}");
        }
    }
}
