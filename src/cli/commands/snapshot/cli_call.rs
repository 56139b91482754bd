//! Runs `kubectl` or `aws` without a shell, and reads its JSON output as it arrives.

use crate::cli::run_log::Stopwatch;
use crate::cli::shell;
use serde::Deserializer;
use serde::de::{DeserializeSeed, Error, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};
use std::io::{self, BufReader, ErrorKind, Read};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError, SyncSender};
use std::time::Duration;
use std::{fmt, thread};

/// One invocation of `kubectl` or `aws`.
#[derive(Clone, Debug)]
pub struct CliCall {
    pub program: &'static str,
    arguments: Vec<String>,
}

/// The reason why a call has no result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallError {
    ProgramNotFound,
    NoConfiguration,
    NoCredentials,
    LoginExpired,
    Throttled,
    Unreachable,
    TimedOut,
    Forbidden,
    ResourceNotFound,
    UnexpectedOutput,
    Other,
}

/// The maximum number of attempts of a throttled call. The delay between them starts at a second, and doubles.
const ATTEMPTS_MAX: u32 = 5;

/// Lowercase substrings of kubectl and AWS CLI errors, by category. The first match wins.
const ERROR_SUBSTRINGS: [(CallError, &[&str]); 7] = [
    (
        CallError::LoginExpired,
        &[
            "error loading sso token",
            "sso session",
            "session has expired",
            "session token not found or invalid",
            "token has expired",
            "expiredtoken",
            "requestexpired",
        ],
    ),
    (CallError::Forbidden, &["forbidden", "accessdenied", "unauthorizedoperation", "not authorized"]),
    // kubectl also logs "client-side throttling" next to other errors, so only AWS's error codes match.
    (
        CallError::Throttled,
        &[
            "(throttling",
            "requestthrottled",
            "requestlimitexceeded",
            "toomanyrequests",
            "too many requests",
            "rate exceeded",
        ],
    ),
    (CallError::NoCredentials, &["unauthorized", "must be logged in", "credentials", "authfailure", "security token"]),
    (
        CallError::NoConfiguration,
        &[
            "context was not found",
            "no context exists",
            "error loading config",
            "no such file",
            "specify a region",
            "config profile",
        ],
    ),
    (
        CallError::Unreachable,
        &["unable to connect", "connection refused", "was refused", "could not connect", "connect timeout"],
    ),
    (
        CallError::ResourceNotFound,
        &[
            "doesn't have a resource type",
            "could not find the requested resource",
            "no matches for kind",
            "resourcenotfound",
        ],
    ),
];

impl CallError {
    fn from_stderr(message: &str) -> CallError {
        let message = message.to_lowercase();
        let found = ERROR_SUBSTRINGS.iter().find(|(_, parts)| parts.iter().any(|part| message.contains(part)));
        found.map_or(CallError::Other, |(problem, _)| *problem)
    }

    /// Describes the error for the user. `program` is the name of the tool that failed.
    pub fn reason(self, program: &str) -> String {
        match self {
            CallError::ProgramNotFound => format!("{program} is not installed or cannot be started"),
            CallError::NoConfiguration => format!("{program} is not configured for this cluster"),
            CallError::NoCredentials => format!("{program} has no valid credentials"),
            CallError::LoginExpired => format!("the login of {program} has expired"),
            CallError::Throttled => format!("{program} was throttled in {ATTEMPTS_MAX} attempts"),
            CallError::Unreachable => format!("{program} cannot reach its server"),
            CallError::TimedOut => format!("{program} timed out"),
            CallError::Forbidden => "permission denied".to_owned(),
            CallError::ResourceNotFound => "not found".to_owned(),
            CallError::UnexpectedOutput => format!("{program} did not print the expected JSON"),
            CallError::Other => format!("{program} failed"),
        }
    }

    /// Returns whether this error is expected to affect every call to the program. If the first call fails with such an
    /// error, the remaining calls are skipped.
    pub fn is_fatal(self) -> bool {
        use CallError::{NoConfiguration, NoCredentials, ProgramNotFound, TimedOut, Unreachable};
        matches!(self, ProgramNotFound | NoConfiguration | NoCredentials | Unreachable | TimedOut)
    }
}

/// A message from the thread that parses the child process's stdout.
enum ReaderMessage {
    /// An element of the top-level list `items`.
    Item(Value),
    /// The output has ended. The value is the top-level object with an empty `items` list, or `None` if the output is
    /// not a JSON object.
    End(Option<Value>),
}

impl CliCall {
    pub fn new(program: &'static str, arguments: &[&str]) -> CliCall {
        CliCall { program, arguments: arguments.iter().map(|argument| (*argument).to_owned()).collect() }
    }

    /// Adds an option if it has a value.
    pub fn with_option(mut self, name: &str, value: Option<&String>) -> CliCall {
        self.arguments.extend(value.into_iter().flat_map(|value| [name.to_owned(), value.clone()]));
        self
    }

    /// Runs the call and returns its output.
    pub fn run(&self, timeout: Duration) -> Result<Value, CallError> {
        self.run_streaming(timeout, &mut drop)
    }

    /// Runs the call, and passes each element of the output's `items` list to `on_item` as it arrives. A large list is
    /// therefore never held in memory as a whole. Returns the other fields of the output. The time spent in `on_item`
    /// does not count toward the timeout. A throttled call is retried, unless it has already passed on an item.
    pub fn run_streaming(&self, timeout: Duration, on_item: &mut dyn FnMut(Value)) -> Result<Value, CallError> {
        let (mut attempts, mut has_items) = (0, false);
        loop {
            attempts += 1;
            let result = self.run_once(timeout, stream_json, &mut |item| {
                has_items = true;
                on_item(item);
            });
            match result {
                Err(CallError::Throttled) if has_items => return Err(CallError::Other),
                Err(CallError::Throttled) if attempts < ATTEMPTS_MAX => {
                    let seconds = 1 << (attempts - 1);
                    super::print_note(&format!("{} is throttled, retrying in {seconds}s", self.program));
                    thread::sleep(Duration::from_secs(seconds));
                }
                result => return result,
            }
        }
    }

    /// Runs a call whose output is text.
    pub fn run_for_text(&self, timeout: Duration) -> Result<String, CallError> {
        Ok(self.run_once(timeout, read_text, &mut drop)?.as_str().unwrap_or_default().to_owned())
    }

    fn run_once(
        &self,
        timeout: Duration,
        read: OutputReader,
        on_item: &mut dyn FnMut(Value),
    ) -> Result<Value, CallError> {
        let mut child = Command::new(self.program)
            .args(&self.arguments)
            .envs([("AWS_PAGER", ""), ("AWS_CLI_AUTO_PROMPT", "off")])
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .map_err(|error| match error.kind() {
                ErrorKind::NotFound | ErrorKind::PermissionDenied => CallError::ProgramNotFound,
                _ => CallError::Other,
            })?;
        let result = read_output(&mut child, timeout, read, on_item);
        // Ignore errors: `kill` and `wait` only fail if the child has already exited.
        _ = child.kill();
        _ = child.wait();
        result
    }
}

impl fmt::Display for CliCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&shell::join_quoted([self.program].into_iter().chain(self.arguments.iter().map(String::as_str))))
    }
}

/// Reads the output of a child process until the child exits. The reader threads are never joined, because joining
/// could block forever: a subprocess of the child, such as a credential plugin, can keep the pipes open.
fn read_output(
    child: &mut Child,
    mut remaining: Duration,
    read: OutputReader,
    on_item: &mut dyn FnMut(Value),
) -> Result<Value, CallError> {
    const POLL: Duration = Duration::from_millis(2);
    const MESSAGE_BYTES_MAX: u64 = 1 << 16;
    let (stdout, mut stderr) = child.stdout.take().zip(child.stderr.take()).expect("both are piped");
    let (output_sender, output) = mpsc::sync_channel(64);
    let (message_sender, message) = mpsc::channel();
    thread::spawn(move || read(stdout, &output_sender));
    thread::spawn(move || {
        let mut bytes = Vec::new();
        _ = stderr.by_ref().take(MESSAGE_BYTES_MAX).read_to_end(&mut bytes);
        _ = io::copy(&mut stderr, &mut io::sink());
        _ = message_sender.send(bytes);
    });
    let rest = loop {
        let waiting = Stopwatch::start();
        let received = output.recv_timeout(remaining);
        remaining = remaining.checked_sub(waiting.elapsed()).ok_or(CallError::TimedOut)?;
        match received {
            Ok(ReaderMessage::Item(item)) => on_item(item),
            Ok(ReaderMessage::End(rest)) => break rest,
            Err(RecvTimeoutError::Timeout) => return Err(CallError::TimedOut),
            Err(RecvTimeoutError::Disconnected) => break None,
        }
    };
    let waiting = Stopwatch::start();
    let status = loop {
        match child.try_wait().map_err(|_| CallError::Other)? {
            Some(status) => break status,
            None if waiting.elapsed() > remaining => return Err(CallError::TimedOut),
            None => thread::sleep(POLL),
        }
    };
    if !status.success() {
        let bytes = message.recv_timeout(Duration::from_secs(1)).unwrap_or_default();
        return Err(CallError::from_stderr(&String::from_utf8_lossy(&bytes)));
    }
    rest.ok_or(CallError::UnexpectedOutput)
}

/// A function that parses the output of a call.
type OutputReader = fn(std::process::ChildStdout, &SyncSender<ReaderMessage>);

fn read_text(mut stdout: impl Read, sender: &SyncSender<ReaderMessage>) {
    const TEXT_BYTES_MAX: u64 = 256 << 20;
    let mut text = String::new();
    let read = stdout.by_ref().take(TEXT_BYTES_MAX).read_to_string(&mut text);
    let is_complete = io::copy(&mut stdout, &mut io::sink()).is_ok_and(|rest| rest == 0);
    _ = sender.send(ReaderMessage::End((read.is_ok() && is_complete).then(|| text.into())));
}

fn stream_json(stdout: impl Read, sender: &SyncSender<ReaderMessage>) {
    let mut reader = BufReader::with_capacity(1 << 16, stdout);
    let mut json = serde_json::Deserializer::from_reader(&mut reader);
    let rest = json.deserialize_map(TopLevelVisitor(sender)).and_then(|rest| json.end().map(|()| rest)).ok();
    // Read any remaining output, or the child could block on a full pipe. The child must exit, because its exit status
    // is needed to classify the error.
    _ = io::copy(&mut reader, &mut io::sink());
    _ = sender.send(ReaderMessage::End(rest));
}

/// A serde visitor for the top-level object. It streams the elements of `items` to the channel and returns the other
/// fields.
struct TopLevelVisitor<'s>(&'s SyncSender<ReaderMessage>);

impl<'de> Visitor<'de> for TopLevelVisitor<'_> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Value, A::Error> {
        let mut rest = Map::new();
        while let Some(key) = entries.next_key::<String>()? {
            let value = match key.as_str() {
                "items" => entries.next_value_seed(ItemsVisitor(self.0)).map(|()| Value::Array(Vec::new()))?,
                _ => entries.next_value()?,
            };
            rest.insert(key, value);
        }
        Ok(Value::Object(rest))
    }
}

/// A serde visitor that sends each element of a list to the channel. It accepts `null`, which Go prints for an empty
/// list.
struct ItemsVisitor<'s>(&'s SyncSender<ReaderMessage>);

impl<'de> DeserializeSeed<'de> for ItemsVisitor<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for ItemsVisitor<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_unit<E: Error>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        while let Some(item) = items.next_element()? {
            self.0.send(ReaderMessage::Item(item)).map_err(|_| A::Error::custom("the call timed out"))?;
        }
        Ok(())
    }
}
