//! The address of a Prometheus server and the credentials for it.
//!
//! Header values, and all parts of the URL after the host, can contain secrets. Messages therefore never quote them,
//! and no type in this module implements `Debug`.

use crate::cli::exit::Failure;
use base64::prelude::{BASE64_STANDARD, Engine};
use sim_kernel::CompactSort;
use std::path::Path;
use ureq::http::{HeaderName, HeaderValue, Uri, header};

/// The environment variable with additional headers, one per line.
pub const HEADERS_ENV_VAR: &str = "EKSSIM_PROMETHEUS_HEADERS";
/// The paths of the Prometheus API and web UI. Users often paste a URL that ends in one of these, so they are stripped
/// to get the base URL.
const API_AND_UI_PATHS: [&str; 5] = ["/api/v1/query_range", "/api/v1/query", "/api/v1", "/graph", "/query"];
/// The minimum length of a secret that is masked wherever it occurs in a message. A shorter secret would also match
/// parts of ordinary words, so it is masked only where it is a whole word.
const MASKED_SUBSTRING_LEN_MIN: usize = 4;

/// A Prometheus server and the headers to send to it.
pub struct Endpoint {
    /// The scheme, host and port. This is the only part of the URL that is safe to show in messages.
    pub origin: String,
    pub is_loopback: bool,
    pub headers: Vec<(HeaderName, HeaderValue)>,
    /// The path prefix, without a final slash.
    path_prefix: String,
    /// The query string with its question mark, or empty.
    query_string: String,
    secrets: Vec<String>,
}

impl Endpoint {
    /// Creates the endpoint from the `--prometheus` URL, the `--header` options and [`HEADERS_ENV_VAR`].
    pub fn new(url: &str, headers: &[String]) -> Result<Endpoint, Failure> {
        let mut endpoint = Endpoint::parse_url(url.trim()).ok_or_else(|| {
            Failure::Usage(
                "--prometheus: expected a URL such as http://localhost:9090 or https://host/prometheus. Percent-encode \
                 special characters in a password"
                    .to_owned(),
            )
        })?;
        let variable = std::env::var_os(HEADERS_ENV_VAR).unwrap_or_default();
        endpoint.add_header_lines(HEADERS_ENV_VAR, &variable.to_string_lossy())?;
        for (number, text) in (1..).zip(headers) {
            match text.strip_prefix('@') {
                Some(file) => {
                    let lines = scenarios::source::read(Path::new(file), 1, "a header on each line")
                        .map_err(|error| Failure::Usage(format!("--header @{file}: {}", error.why)))?;
                    endpoint.add_header_lines(file, &lines)?;
                }
                None => endpoint
                    .add_header(text)
                    .ok_or_else(|| invalid_header_error(&format!("--header number {number}")))?,
            }
        }
        Ok(endpoint)
    }

    fn parse_url(url: &str) -> Option<Endpoint> {
        let (scheme, rest) = url.split_once("://")?;
        let scheme = Some(scheme.to_ascii_lowercase()).filter(|scheme| scheme == "http" || scheme == "https")?;
        let (authority, rest) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
        let (user, address) = authority.rsplit_once('@').unwrap_or(("", authority));
        // Reject an `@` in the path. It suggests a URL such as `https://user:pa/ss@host`, whose password has an
        // unescaped `/` or `#`. Part of that password would be parsed as the address and shown in messages.
        if user.is_empty() && rest.split('?').next().is_some_and(|path| path.contains('@')) {
            return None;
        }
        let origin = format!("{scheme}://{address}");
        let uri: Uri = format!("{origin}{}", rest.split('#').next()?).parse().ok()?;
        let host = uri.host().filter(|host| !host.is_empty() && (*host == address || uri.port_u16().is_some()))?;
        let address = host.trim_matches(['[', ']']).parse::<std::net::IpAddr>();
        let path = uri.path().trim_end_matches('/');
        let base_path = API_AND_UI_PATHS.iter().find_map(|page| path.strip_suffix(page));
        let parameters = uri.query().filter(|query| !query.starts_with("g0.")).unwrap_or_default();
        let values = parameters.split('&').map(|pair| pair.split_once('=').map_or(pair, |(_, value)| value));
        let mut endpoint = Endpoint {
            is_loopback: host.eq_ignore_ascii_case("localhost") || address.is_ok_and(|address| address.is_loopback()),
            origin,
            headers: Vec::new(),
            path_prefix: base_path.unwrap_or(path).to_owned(),
            query_string: if parameters.is_empty() { String::new() } else { format!("?{parameters}") },
            secrets: values.flat_map(|value| [value.to_owned(), percent_decode(value)]).collect(),
        };
        endpoint.secrets.push(endpoint.path_prefix.clone());
        if !user.is_empty() {
            let (name, password) = user.split_once(':').unwrap_or((user, ""));
            let [name, password] = [name, password].map(percent_decode);
            endpoint.add_header(&format!(
                "Authorization: Basic {}",
                BASE64_STANDARD.encode(format!("{name}:{password}"))
            ))?;
            endpoint.secrets.push(if password.is_empty() { name } else { password });
        }
        Some(endpoint)
    }

    fn add_header_lines(&mut self, place: &str, text: &str) -> Result<(), Failure> {
        let lines = (1..).zip(text.lines().map(str::trim));
        for (number, line) in lines.filter(|(_, line)| !line.is_empty() && !line.starts_with('#')) {
            self.add_header(line).ok_or_else(|| invalid_header_error(&format!("{place}:{number}")))?;
        }
        Ok(())
    }

    /// Adds a header given as `Name: value`, or returns `None` if it is invalid. A later `Authorization` header
    /// replaces an earlier one.
    fn add_header(&mut self, line: &str) -> Option<()> {
        let (name, text) = line.split_once(':')?;
        let text = Some(text.trim()).filter(|text| !text.is_empty())?;
        let (name, mut value) = (HeaderName::try_from(name.trim()).ok()?, HeaderValue::try_from(text).ok()?);
        value.set_sensitive(true);
        self.headers.retain(|(known, _)| *known != name || name != header::AUTHORIZATION);
        self.headers.push((name, value));
        let parts = text.split([' ', ';', '=', ',', '|']).filter(|part| !matches!(*part, "Bearer" | "Basic"));
        self.secrets.extend(parts.chain([text]).map(str::to_owned));
        Some(())
    }

    /// Returns the URL of the API endpoint `method`, which is `query` or `query_range`.
    pub fn url(&self, method: &str) -> String {
        format!("{}{}/api/v1/{method}{}", self.origin, self.path_prefix, self.query_string)
    }

    /// Returns whether credentials would cross a network without encryption.
    pub fn sends_credentials_unencrypted(&self) -> bool {
        let has_credentials =
            self.headers.iter().any(|(name, _)| name == header::AUTHORIZATION || name == header::COOKIE);
        has_credentials && !self.is_loopback && self.origin.starts_with("http:")
    }

    /// Prepares an error message from the server or the network for display. It masks the known secrets in the text,
    /// and shortens the text to one line.
    pub fn sanitize_message(&self, text: &str) -> String {
        const CHARACTERS_MAX: usize = 300;
        let mut secrets: Vec<&String> = self.secrets.iter().filter(|secret| !secret.is_empty()).collect();
        secrets.compact_sort_by_key(|secret| std::cmp::Reverse(secret.len()));
        let (long, short): (Vec<_>, Vec<_>) =
            secrets.into_iter().partition(|secret| secret.len() >= MASKED_SUBSTRING_LEN_MIN);
        let text = long.iter().fold(text.to_owned(), |text, secret| text.replace(*secret, "***"));
        let is_secret =
            |word: &str| short.iter().any(|secret| *secret == word.trim_matches(|it: char| !it.is_alphanumeric()));
        let words: Vec<&str> = text.split_whitespace().map(|word| if is_secret(word) { "***" } else { word }).collect();
        words.join(" ").chars().take(CHARACTERS_MAX).collect()
    }
}

fn invalid_header_error(place: &str) -> Failure {
    Failure::Usage(format!(
        "{place}: expected a header with a name and a value, such as 'Authorization: Bearer TOKEN'. The text is not shown \
         because it may be a secret"
    ))
}

/// Returns the scheme, host and port of an absolute URL.
pub fn origin_of(url: &str) -> Option<String> {
    Endpoint::parse_url(url.split(['?', '#']).next()?).map(|endpoint| endpoint.origin)
}

fn percent_decode(text: &str) -> String {
    let mut parts = text.split('%');
    let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();
    for part in parts {
        match part.split_at_checked(2).and_then(|(hex, rest)| Some((u8::from_str_radix(hex, 16).ok()?, rest))) {
            Some((byte, rest)) => bytes.extend([byte].iter().chain(rest.as_bytes())),
            None => bytes.extend(b"%".iter().chain(part.as_bytes())),
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}
