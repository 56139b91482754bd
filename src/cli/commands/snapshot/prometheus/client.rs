//! Sends queries to a Prometheus server, retries them when the server is busy, and turns failures into helpful
//! messages.
//!
//! Redirects are never followed, so headers reach only the host that the user named.

use super::endpoint::{Endpoint, HEADERS_ENV_VAR, origin_of};
use super::response::{ApiResponse, Series};
use crate::cli::exit::Failure;
use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use ureq::http::{Response, header};
use ureq::tls::{PemItem, RootCerts, TlsConfig};
use ureq::{Agent, Body, RequestBuilder};

const RESPONSE_BYTES_MAX: u64 = 128 << 20;
const ATTEMPTS_MAX: u32 = 4;
const RETRY_DELAY_MAX_S: u64 = 60;
const WARNINGS_MAX: usize = 5;
/// Substrings of the errors that Prometheus, Mimir, Thanos and VictoriaMetrics return when a query exceeds a limit.
const LIMIT_ERROR_SUBSTRINGS: [&str; 4] = ["too many", "exceed", "limit", "cannot select more"];

/// The reason why a query has no result.
pub enum QueryError {
    /// The query exceeds a size limit. It might succeed for a shorter time range.
    TooLarge(String),
    TimedOut,
    /// The server refuses this query, but may accept others.
    Rejected(String),
    /// An error that affects every query, such as denied access or an unreachable server.
    Fatal(String),
}

/// The result of one HTTP request.
enum AttemptOutcome {
    Done(Result<Vec<Series>, QueryError>),
    /// The request failed, but can be retried. The fields are the message to report after the last attempt, and the
    /// server's `Retry-After` value in seconds.
    Retry(String, Option<u64>),
}

pub struct Client {
    agent: Agent,
    pub endpoint: Endpoint,
    uses_http_get: bool,
    /// The warnings that the server has attached to successful responses, for example about partial data.
    pub warnings: BTreeSet<String>,
}

impl Client {
    pub fn new(endpoint: Endpoint, ca_file: Option<&Path>, timeout: Duration) -> Result<Client, Failure> {
        #[allow(deprecated, reason = "ring lacks post-quantum key exchange, but the other provider needs CMake")]
        let provider = rustls::crypto::ring::default_provider();
        let tls = TlsConfig::builder()
            .root_certs(ca_file.map_or(Ok(RootCerts::PlatformVerifier), read_ca_certificates)?)
            .unversioned_rustls_crypto_provider(Arc::new(provider));
        let mut config = Agent::config_builder()
            .tls_config(tls.build())
            .http_status_as_error(false)
            .max_redirects(0)
            .timeout_global(Some(timeout))
            .user_agent(concat!("ekssim/", env!("CARGO_PKG_VERSION")));
        if endpoint.is_loopback {
            // Ignore any HTTP proxy that the environment configures. A proxy cannot reach a local address, such as that
            // of a `kubectl port-forward`.
            config = config.proxy(None);
        }
        Ok(Client { agent: config.build().into(), endpoint, uses_http_get: false, warnings: BTreeSet::new() })
    }

    /// Checks that the server responds to queries, and switches from POST to GET if POST is rejected. For example, the
    /// Kubernetes API server's service proxy rejects POST from a user without the `create` verb.
    pub fn check_connection(&mut self) -> Result<(), Failure> {
        let form = [("query", "vector(1)".to_owned())];
        let response = self.send("query", &form);
        self.uses_http_get =
            response.as_ref().is_ok_and(|response| matches!(response.status().as_u16(), 403 | 405 | 501));
        let result = match self.classify_response(response) {
            AttemptOutcome::Done(result) if !self.uses_http_get => result,
            _ => self.query("query", &form),
        };
        result.map(drop).map_err(|problem| self.to_command_failure(problem))
    }

    /// Converts a query error to the failure that ends the command.
    pub fn to_command_failure(&self, problem: QueryError) -> Failure {
        let reason = match problem {
            QueryError::TimedOut => {
                "the query timed out. Raise --timeout, or narrow the queries with --selector".to_owned()
            }
            QueryError::TooLarge(reason) | QueryError::Rejected(reason) | QueryError::Fatal(reason) => reason,
        };
        Failure::System(format!("{}: {reason}", self.endpoint.origin))
    }

    /// Calls the API endpoint `method` (`query` or `query_range`), and retries transient failures with backoff.
    pub fn query(&mut self, method: &str, form: &[(&str, String)]) -> Result<Vec<Series>, QueryError> {
        let mut attempts = 0;
        loop {
            attempts += 1;
            let response = self.send(method, form);
            match self.classify_response(response) {
                AttemptOutcome::Done(result) => return result,
                AttemptOutcome::Retry(reason, _) if attempts == ATTEMPTS_MAX => {
                    return Err(QueryError::Fatal(format!("{reason}, in {ATTEMPTS_MAX} attempts")));
                }
                AttemptOutcome::Retry(_, seconds) => {
                    let seconds = seconds.unwrap_or(1 << (attempts - 1));
                    std::thread::sleep(Duration::from_secs(seconds.min(RETRY_DELAY_MAX_S)));
                }
            }
        }
    }

    fn send(&self, method: &str, form: &[(&str, String)]) -> Result<Response<Body>, ureq::Error> {
        let url = self.endpoint.url(method);
        let pairs = form.iter().map(|(name, value)| (*name, value.as_str()));
        match self.uses_http_get {
            true => self.with_headers(self.agent.get(url)).query_pairs(pairs).call(),
            false => self.with_headers(self.agent.post(url)).send_form(pairs),
        }
    }

    fn with_headers<B>(&self, request: RequestBuilder<B>) -> RequestBuilder<B> {
        self.endpoint.headers.iter().fold(request, |request, (name, value)| request.header(name, value))
    }

    fn classify_response(&mut self, response: Result<Response<Body>, ureq::Error>) -> AttemptOutcome {
        let mut response = match response {
            Ok(response) => response,
            Err(error) => return self.classify_network_error(&error),
        };
        let bytes = match response.body_mut().with_config().limit(RESPONSE_BYTES_MAX).read_to_vec() {
            Ok(bytes) => bytes,
            Err(error) => return self.classify_network_error(&error),
        };
        let status = response.status().as_u16();
        let reply = serde_json::from_slice::<ApiResponse>(&bytes).ok();
        let text = |name| response.headers().get(name).and_then(|value| value.to_str().ok());
        let retry =
            |reason: String| AttemptOutcome::Retry(reason, text(header::RETRY_AFTER).and_then(|it| it.parse().ok()));
        let problem = match (status, reply) {
            (200, Some(ApiResponse { status, data: Some(data), warnings, .. })) if status == "success" => {
                self.record_warnings(warnings.unwrap_or_default());
                return AttemptOutcome::Done(Ok(data.result.unwrap_or_default()));
            }
            (300..=399, _) => QueryError::Fatal(self.redirect_message(status, text(header::LOCATION))),
            (401 | 403, _) => QueryError::Fatal(self.access_denied_message(status)),
            (404, _) => QueryError::Fatal(format!("found no Prometheus API (HTTP 404). {URL_PREFIX_HINT}")),
            (429, _) => return retry("the server limits the rate of queries (HTTP 429)".to_owned()),
            (_, Some(reply)) if reply.error_type.as_deref() == Some("timeout") => QueryError::TimedOut,
            (408 | 504, _) => QueryError::TimedOut,
            (502 | 503, _) => return retry(format!("the server is unavailable (HTTP {status})")),
            (_, Some(ApiResponse { error: Some(error), .. })) => self.classify_query_error(status, &error),
            (413, _) => QueryError::TooLarge("the reply is too large (HTTP 413)".to_owned()),
            _ => classify_non_api_response(status, &bytes),
        };
        AttemptOutcome::Done(Err(problem))
    }

    fn record_warnings(&mut self, warnings: Vec<String>) {
        // Prometheus 2.48 to 2.53 report informational messages about metric names as warnings.
        for warning in warnings.iter().filter(|warning| !warning.starts_with("PromQL info")) {
            if self.warnings.len() < WARNINGS_MAX {
                self.warnings.insert(self.endpoint.sanitize_message(warning));
            }
        }
    }

    fn classify_query_error(&self, status: u16, error: &str) -> QueryError {
        let reason = format!("{} (HTTP {status})", self.endpoint.sanitize_message(error));
        let is_limit = !error.contains("parse error") && !error.contains("duplicate series");
        match is_limit && LIMIT_ERROR_SUBSTRINGS.iter().any(|part| error.contains(part)) {
            true => QueryError::TooLarge(reason),
            false => QueryError::Rejected(reason),
        }
    }

    fn redirect_message(&self, status: u16, location: Option<&str>) -> String {
        let target = location.and_then(origin_of).filter(|origin| *origin != self.endpoint.origin);
        let target = target.map_or("another path".to_owned(), |origin| self.endpoint.sanitize_message(&origin));
        format!(
            "the server redirects to {target} (HTTP {status}), and redirects are not followed. Pass the final URL, or, if \
             that is a login page, a token with --header"
        )
    }

    fn access_denied_message(&self, status: u16) -> String {
        let hint = match self.endpoint.headers.is_empty() {
            _ if self.endpoint.origin.contains("://aps-workspaces.") => {
                "Amazon Managed Service for Prometheus needs signed requests, so pass the URL of a local aws-sigv4-proxy"
                    .to_owned()
            }
            true => format!("Pass credentials with --header @FILE or {HEADERS_ENV_VAR}"),
            false => "Check that the token is valid, and whether the server needs X-Scope-OrgID".to_owned(),
        };
        format!("access was denied (HTTP {status}). {hint}")
    }

    fn classify_network_error(&self, error: &ureq::Error) -> AttemptOutcome {
        use ureq::Error::{BodyExceedsLimit, HostNotFound, Io, Timeout};
        let text = self.endpoint.sanitize_message(&error.to_string());
        let problem = match error {
            Timeout(_) => QueryError::TimedOut,
            BodyExceedsLimit(_) => QueryError::TooLarge(format!("the reply exceeds {} MiB", RESPONSE_BYTES_MAX >> 20)),
            HostNotFound => QueryError::Fatal("the host name was not found".to_owned()),
            Io(error) if error.kind() == ErrorKind::ConnectionRefused => QueryError::Fatal(
                "the connection was refused. Check the port, and that kubectl port-forward is still running".to_owned(),
            ),
            Io(error) if CONNECTION_CLOSED_ERRORS.contains(&error.kind()) => {
                return AttemptOutcome::Retry(
                    "the connection was closed before the reply was complete".to_owned(),
                    None,
                );
            }
            _ if text.contains("UnknownIssuer") || text.contains("CA certificates") => QueryError::Fatal(
                "its certificate is not signed by a trusted authority. For a private one, pass --ca-file".to_owned(),
            ),
            _ if text.contains("corrupt message") => {
                QueryError::Fatal("the server does not use TLS. Use http:// in the URL".to_owned())
            }
            _ => QueryError::Fatal(format!("cannot connect: {text}")),
        };
        AttemptOutcome::Done(Err(problem))
    }
}

const CONNECTION_CLOSED_ERRORS: [ErrorKind; 4] =
    [ErrorKind::ConnectionReset, ErrorKind::ConnectionAborted, ErrorKind::UnexpectedEof, ErrorKind::BrokenPipe];
const URL_PREFIX_HINT: &str = "The URL must end where /api/v1/query begins, such as https://host/prometheus";

/// Returns the error for a response that is not from the Prometheus API. The message never quotes the body, because a
/// proxy's error page can echo the request with its credentials.
fn classify_non_api_response(status: u16, bytes: &[u8]) -> QueryError {
    let found = match bytes.trim_ascii_start() {
        [b'<', ..] => "an HTML page, perhaps from a proxy or a login",
        text if text.starts_with(b"Client sent an HTTP request to an HTTPS server") => {
            return QueryError::Fatal("the server requires TLS. Use https:// in the URL".to_owned());
        }
        _ => "other content",
    };
    let reason = format!("expected a reply of the Prometheus API, found {found} (HTTP {status})");
    match status {
        400 | 414 | 422 | 500 => QueryError::Rejected(reason),
        _ => QueryError::Fatal(format!("{reason}. {URL_PREFIX_HINT}")),
    }
}

fn read_ca_certificates(path: &Path) -> Result<RootCerts, Failure> {
    const EXPECTED: &str = "certificates in PEM format";
    let failure = |problem: &str| Failure::Usage(format!("--ca-file {}: {problem}", path.display()));
    let text = scenarios::source::read(path, 4, EXPECTED).map_err(|error| failure(&error.why))?;
    let mut certificates = Vec::new();
    for item in ureq::tls::parse_pem(text.as_bytes()) {
        let item = item.map_err(|_| failure(&format!("expected {EXPECTED}, found a damaged one")))?;
        if let PemItem::Certificate(certificate) = item {
            certificates.push(certificate);
        }
    }
    match certificates.is_empty() {
        true => Err(failure(&format!("expected {EXPECTED}, found none"))),
        false => Ok(RootCerts::new_with_certs(&certificates)),
    }
}
