//! A skeleton for the suite raft. Fill in the TODOs. As it is, it works only as a cluster of one node:
//!
//!     cargo build --release
//!     upheld conform raft --bin target/release/skeleton --nodes 1 --tier black-box

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{json, Value};
use upheld::{decode, Env, Node, Request};

const ELECTION_MIN_NS: u64 = 150_000_000;
const ELECTION_MAX_NS: u64 = 300_000_000;

fn main() {
    upheld::serve_nodes::<Server>(json!({
        "settings": {"election_min_ns": ELECTION_MIN_NS, "election_max_ns": ELECTION_MAX_NS},
        "features": [], // "cas", "delete", "exactly-once", "snapshots", "membership"
    }));
}

struct Server {
    leader: Option<String>,
    term: u64,
    data: BTreeMap<String, Value>,
}

impl Node for Server {
    /// Restores a node from its disk. TODO: restore the vote and the log, and record the note "restored".
    fn start(env: &mut Env) -> Self {
        let timeout_ns = ELECTION_MIN_NS + env.rng.below(ELECTION_MAX_NS - ELECTION_MIN_NS);
        env.set_timer("election", Duration::from_nanos(timeout_ns));
        Server { leader: None, term: env.load("term").unwrap_or(0), data: env.load("data").unwrap_or_default() }
    }

    /// Starts an election. TODO: request votes with `env.send`, and send heartbeats.
    fn on_timer(&mut self, env: &mut Env, _name: &str) {
        self.term += 1;
        env.store("term", self.term);
        env.sync();
        if env.peers.len() == 1 {
            self.leader = Some(env.id.clone());
            env.note("leads", [self.term]); // Notes are optional. They enable the white-box tier.
        }
    }

    /// Executes a request. TODO: handle the messages of other nodes.
    fn on_message(&mut self, env: &mut Env, from: &str, message: Value) {
        let request: Request = decode(&message);
        if self.leader.as_ref() != Some(&env.id) {
            env.redirect(from, request.msg_id, self.leader.as_deref());
        } else if request.kind == "get" {
            env.reply(from, request.msg_id, self.data.get(&request.key));
        } else {
            // TODO: append the write to the log, and execute it once a majority has it.
            self.data.insert(request.key, request.value);
            env.store("data", &self.data);
            env.sync();
            env.reply(from, request.msg_id, Value::Null);
        }
    }

    /// Optional. The debugger shows it.
    fn state(&self) -> Value {
        json!({"term": self.term, "leader": self.leader, "data": self.data})
    }
}
