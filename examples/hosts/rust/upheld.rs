//! Connects Rust code to the conformance suites: `upheld conform SUITE --bin PROGRAM`.
//!
//! Call [`serve_nodes`], [`serve_log`] or [`serve_replicas`] from `main`. One process hosts all nodes of many runs and
//! handles one event at a time. A run can be replayed only if a node is a function of its events. So keep no state in
//! statics, start no threads, take time and randomness from [`Env`], and use `BTreeMap` if the order of a map decides
//! that of effects.
//!
//! This file needs serde with the feature `derive`, and serde_json. Copy it into your crate, or depend on this one.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::{self, Write};
use std::panic::{self, AssertUnwindSafe};
use std::path::Path;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{json, Map, Value};

const PROTOCOL_VERSION: u32 = 1;

/// A member of the cluster, from its start to its crash.
pub trait Node {
    /// Creates the node when it starts or restarts.
    fn start(env: &mut Env) -> Self;

    /// Handles a request of a client, or what another node passed to [`Env::send`].
    fn on_message(&mut self, env: &mut Env, from: &str, message: Value);

    fn on_timer(&mut self, env: &mut Env, name: &str);

    /// Returns the object that the debugger shows.
    fn state(&self) -> Value {
        Value::Null
    }
}

/// Answers events until the input ends.
///
/// The description is an object with any of `features`, `settings`, `ranges`, `sizes`, `ordered_links` and `budget`.
pub fn serve_nodes<N: Node>(description: Value) {
    serve_cluster(description, N::start, N::state, |node, env, event| match event.event.as_str() {
        "message" => node.on_message(env, &event.from, event.message),
        "timer" => node.on_timer(env, &event.name),
        _ => panic!("a description with `log` needs serve_log"),
    });
}

/// A replicated log for the suite `raft`, from its start to its crash. upheld builds the key-value store around it.
pub trait Log {
    /// Creates the log when its node starts or restarts.
    fn start(env: &mut Env) -> Self;

    /// Handles an input, and calls [`Env::report`] if the state has changed.
    fn step(&mut self, env: &mut Env, input: Input);

    /// With the feature `leadership-transfer`: begins to hand the leadership over to a node, or drops the request.
    fn transfer(&mut self, _env: &mut Env, _node: &str) {
        panic!("the description lists leadership-transfer, but the log does not implement transfer");
    }
}

/// An event for a [`Log`]. It may drop a proposal, a read or a change, because clients retry.
pub enum Input {
    /// Another node has called [`Env::send`].
    Message { from: String, message: Value },
    /// The timer of this name has expired.
    Timer(String),
    /// The period of the setting `tick_ns` has passed.
    Tick,
    /// Append this command.
    Propose(String),
    /// Confirm a read, and pass this context to [`Env::readable`].
    Read(String),
    /// Add or remove a member.
    Change { node: String, joins: bool },
    /// Replace the entries up to the index with this data.
    Snapshot { index: u64, data: String },
}

/// Answers the events of the log interface until the input ends.
///
/// The description is that of [`serve_nodes`], and may list the duties of the log: `"log": {"persists": true}`.
pub fn serve_log<L: Log>(mut description: Value) {
    if description["log"].is_null() {
        description["log"] = json!({});
    }
    serve_cluster(description, L::start, |_| Value::Null, step_log::<L>);
}

fn step_log<L: Log>(log: &mut L, env: &mut Env, event: Event) {
    let input = match event.event.as_str() {
        "message" => Input::Message { from: event.from, message: event.message },
        "timer" => Input::Timer(event.name),
        "tick" => Input::Tick,
        "propose" => Input::Propose(event.command),
        "read" => Input::Read(event.context),
        "change" => Input::Change { node: event.node, joins: event.joins },
        "snapshot" => Input::Snapshot { index: event.index, data: event.data },
        "transfer" => return log.transfer(env, &event.node),
        unknown => panic!("unknown event {unknown}"),
    };
    log.step(env, input);
}

fn serve_cluster<N>(
    description: Value,
    start: fn(&mut Env) -> N,
    state: fn(&N) -> Value,
    step: fn(&mut N, &mut Env, Event),
) {
    serve(description, |nodes: &mut BTreeMap<u64, (N, Env)>, event| {
        let handle = event.handle;
        if event.event == "start" {
            let mut env = Env::new(event);
            nodes.insert(handle, (start(&mut env), env));
            return nodes.get_mut(&handle).unwrap().1.take_effects();
        }
        let (node, env) = nodes.get_mut(&handle).expect("the program needs a suite for nodes");
        if event.event == "state" {
            return state(node);
        }
        (env.monotonic, env.wall_ns) = (Duration::from_nanos(event.monotonic_ns), event.wall_ns);
        step(node, env, event);
        env.take_effects()
    });
}

/// A node's only access to the world. The simulator applies its effects in order, after the handler returns.
pub struct Env {
    /// The address of this node, such as "n1".
    pub id: String,
    /// The initial nodes. They include this one, unless it joined later.
    pub peers: Vec<String>,
    /// The keys whose values were lost to a disk fault.
    pub damaged: Vec<String>,
    /// For a [`Log`] without the duty `persists`: the `term`, `vote`, `snapshot` and `entries` that upheld has saved.
    pub saved: Value,
    pub rng: Rng,
    /// The node's monotonic clock at the current event.
    pub monotonic: Duration,
    /// The node's wall clock at the current event, since the Unix epoch.
    pub wall_ns: i64,
    settings: Map<String, Value>,
    stored: Map<String, Value>,
    effects: Vec<Value>,
}

impl Env {
    fn new(start: Event) -> Self {
        Env {
            id: start.id,
            peers: start.peers,
            damaged: start.damaged,
            saved: start.saved,
            rng: Rng(start.seed),
            monotonic: Duration::from_nanos(start.monotonic_ns),
            wall_ns: start.wall_ns,
            settings: start.settings,
            stored: start.stored,
            effects: Vec::new(),
        }
    }

    /// Returns a setting of this run, if it exists.
    #[track_caller]
    pub fn setting<T: DeserializeOwned>(&self, name: &str) -> Option<T> {
        Some(decode(self.settings.get(name)?))
    }

    /// Returns the value that a key had on the disk when the node started, if it had one.
    #[track_caller]
    pub fn load<T: DeserializeOwned>(&self, key: &str) -> Option<T> {
        Some(decode(self.stored.get(key)?))
    }

    /// Writes a value to the disk. A crash loses it until [`Env::sync`]. The key "log/17" is a row of the table "log".
    pub fn store(&mut self, key: &str, value: impl Serialize) {
        self.effects.push(json!(["store", key, value]));
    }

    /// Deletes a key from the disk.
    pub fn erase(&mut self, key: &str) {
        self.effects.push(json!(["erase", key]));
    }

    /// Makes all earlier writes durable. Later effects wait for it.
    pub fn sync(&mut self) {
        self.effects.push(json!(["sync"]));
    }

    /// Sends a message. It must serialize as an object whose `type` is its kind, by which faults select messages.
    pub fn send(&mut self, to: &str, message: impl Serialize) {
        self.effects.push(json!(["send", to, message]));
    }

    /// Tells a client that its request was executed.
    pub fn reply(&mut self, client: &str, msg_id: u64, value: impl Serialize) {
        self.send(client, json!({"type": "result", "in_reply_to": msg_id, "value": value}));
    }

    /// Tells a client that its request will never be executed, and which node to ask instead, if that is known.
    pub fn redirect(&mut self, client: &str, msg_id: u64, node: Option<&str>) {
        self.send(client, json!({"type": "redirect", "in_reply_to": msg_id, "node": node}));
    }

    /// Has [`Node::on_timer`] called once after the delay. It replaces a timer of the same name.
    pub fn set_timer(&mut self, name: &str, delay: Duration) {
        self.effects.push(json!(["set_timer", name, delay.as_nanos()]));
    }

    /// Cancels the timer, if it is set.
    pub fn cancel_timer(&mut self, name: &str) {
        self.effects.push(json!(["cancel_timer", name]));
    }

    /// Records a note for the white-box tier, with the arguments that the suite's page lists.
    ///
    /// They are a tuple or an array: `note("voted", (3, "n2"))`, `note("leads", [3])`.
    #[track_caller]
    pub fn note(&mut self, method: &str, arguments: impl Serialize) {
        let mut effect = vec![json!("note"), json!(method)];
        effect.extend(decode::<Vec<Value>>(&json!(arguments)));
        self.effects.push(effect.into());
    }

    fn take_effects(&mut self) -> Value {
        std::mem::take(&mut self.effects).into()
    }
}

/// The effects of a [`Log`].
impl Env {
    /// Reports fields of the state, such as `term` and `entries`. An omitted field is unchanged.
    pub fn report(&mut self, fields: Value) {
        self.effects.push(json!(["report", fields]));
    }

    /// Redirects the client of a proposal or a read.
    pub fn refuse(&mut self, command_or_context: &str, leader: Option<&str>) {
        self.effects.push(json!(["refuse", command_or_context, leader]));
    }

    /// With the duty `reads`: lets upheld answer a read once the index is applied.
    pub fn readable(&mut self, context: &str, index: u64) {
        self.effects.push(json!(["readable", context, index]));
    }

    /// With the duty `applies`: delivers a committed command to the store.
    pub fn apply(&mut self, index: u64, command: &str) {
        self.effects.push(json!(["apply", index, command]));
    }

    /// With the duty `applies`: replaces the store with the data of a snapshot.
    pub fn load_snapshot(&mut self, data: &str) {
        self.effects.push(json!(["load", data]));
    }

    /// With the duty `compacts`: asks for an [`Input::Snapshot`].
    pub fn capture(&mut self) {
        self.effects.push(json!(["capture"]));
    }
}

/// Returns the number in an address such as "n1", for a library that numbers its nodes.
pub fn number(address: &str) -> u64 {
    address[1..].parse().expect("not the address of a node")
}

/// Returns the address of a node's number, or None for 0.
pub fn address(number: u64) -> Option<String> {
    (number != 0).then(|| format!("n{number}"))
}

/// A request to a key-value store: `get`, `put`, `delete`, `cas`, `join` or `leave`.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct Request {
    #[serde(rename = "type")]
    pub kind: String,
    pub msg_id: u64,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub key: String,
    #[serde(skip_serializing_if = "Value::is_null")]
    pub value: Value,
    #[serde(skip_serializing_if = "Value::is_null")]
    pub expected: Value,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub node: String,
}

/// The random number generator SplitMix64, seeded by the simulator.
pub struct Rng(u64);

impl Rng {
    pub fn next_u64(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let bits = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        bits ^ (bits >> 31)
    }

    /// Returns a number from 0 to `limit - 1`.
    pub fn below(&mut self, limit: u64) -> u64 {
        self.next_u64() % limit
    }
}

/// The adapter of a CRDT.
pub trait Replica: Sized {
    fn create(env: &mut ReplicaEnv) -> Self;

    /// Runs a method of an adapter in Python, such as `value` or `insert`, and returns its result or null.
    fn call(&mut self, env: &mut ReplicaEnv, method: &str, arguments: &[Value]) -> Value;

    /// Merges a copy of another replica into this one. Only a state-based CRDT needs it.
    fn merge(&mut self, _env: &mut ReplicaEnv, _other: Self) {
        panic!("the description lists merge, but the replica does not implement it");
    }
}

/// A replica's only source of identity, randomness and time.
pub struct ReplicaEnv {
    /// A small positive number.
    pub id: u64,
    /// The planted bug that `--mutant` selects from the description's `mutants`.
    pub mutant: Option<String>,
    pub rng: Rng,
    /// The replica's wall clock at the current call, since the Unix epoch.
    pub wall_ns: i64,
}

/// Answers the events of a CRDT suite until the input ends.
///
/// The description is an object with the replica's `methods`, and any promises, such as `"delivery": "causal"`.
pub fn serve_replicas<R: Replica>(description: Value) {
    serve(description, |replicas: &mut BTreeMap<u64, (R, ReplicaEnv)>, event| {
        assert!(event.event == "call", "serve_replicas needs a suite for CRDTs");
        if event.method == "create" {
            let id = decode(&event.args[0]);
            let mut env = ReplicaEnv { id, mutant: event.mutant, rng: Rng(event.seed), wall_ns: event.wall_ns };
            replicas.insert(event.handle, (R::create(&mut env), env));
            return Value::Null;
        }
        let other = (event.method == "merge").then(|| replicas.remove(&decode(&event.args[0])).unwrap().0);
        let (replica, env) = replicas.get_mut(&event.handle).unwrap();
        env.wall_ns = event.wall_ns;
        let Some(other) = other else {
            return replica.call(env, &event.method, &event.args);
        };
        replica.merge(env, other);
        Value::Null
    });
}

/// Converts JSON to a type, and panics if it does not fit.
#[track_caller]
pub fn decode<T: DeserializeOwned>(value: &Value) -> T {
    match T::deserialize(value) {
        Ok(decoded) => decoded,
        Err(error) => panic!("cannot decode {value}: {error}"),
    }
}

/// The fields of all kinds of event.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Event {
    seq: u64,
    event: String,
    handle: u64,
    free: Vec<u64>,
    monotonic_ns: u64,
    wall_ns: i64,
    id: String,
    peers: Vec<String>,
    seed: u64,
    settings: Map<String, Value>,
    stored: Map<String, Value>,
    damaged: Vec<String>,
    from: String,
    message: Value,
    name: String,
    saved: Value,
    command: String,
    context: String,
    node: String,
    joins: bool,
    index: u64,
    data: String,
    method: String,
    args: Vec<Value>,
    mutant: Option<String>,
}

thread_local! {
    static PANIC_LOCATION: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Answers `hello` with the description, and other events with `handle`, which keeps its instances by their handles.
fn serve<T>(mut description: Value, mut handle: impl FnMut(&mut BTreeMap<u64, T>, Event) -> Value) {
    description["protocol"] = json!(PROTOCOL_VERSION);
    record_panic_locations();
    let mut output = take_stdout();
    let mut instances = BTreeMap::new();
    for line in io::stdin().lines() {
        let event: Event = serde_json::from_str(&line.expect("cannot read an event"))
            .expect("invalid event; run this program with upheld conform SUITE --bin PROGRAM");
        for freed in &event.free {
            instances.remove(freed);
        }
        let seq = event.seq;
        let result = match event.event.as_str() {
            "hello" => Ok(description.clone()),
            _ => panic::catch_unwind(AssertUnwindSafe(|| handle(&mut instances, event))),
        };
        let answer = match result {
            Ok(value) => format!("{{\"seq\":{seq},\"ok\":{value}}}\n"),
            Err(payload) => {
                let text = payload.downcast_ref::<String>().map(String::as_str);
                let text = text.or(payload.downcast_ref::<&str>().copied()).unwrap_or("no message");
                let location = PANIC_LOCATION.take().unwrap_or_default();
                format!("{}\n", json!({"seq": seq, "error": text, "where": location}))
            }
        };
        output.write_all(answer.as_bytes()).expect("cannot write an answer");
    }
}

/// Makes each panic save its file name and line. The directory is left out, because it differs between machines.
fn record_panic_locations() {
    let print_panic = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        PANIC_LOCATION.set(info.location().map(|location| {
            let file = Path::new(location.file()).file_name().unwrap_or_default();
            format!("{}:{}", file.to_string_lossy(), location.line())
        }));
        print_panic(info);
    }));
}

/// Returns standard output, and sends later calls of `println!` to standard error, out of the protocol.
#[cfg(unix)]
fn take_stdout() -> impl Write {
    use std::os::fd::AsFd;
    unsafe extern "C" {
        fn dup2(from: i32, to: i32) -> i32;
    }
    let output = io::stdout().as_fd().try_clone_to_owned().expect("cannot duplicate standard output");
    // SAFETY: both standard descriptors stay open.
    unsafe { dup2(2, 1) };
    std::fs::File::from(output)
}

#[cfg(not(unix))]
fn take_stdout() -> impl Write {
    io::stdout()
}
