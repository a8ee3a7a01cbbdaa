//! A skeleton for the CRDT suites: a state-based grow-only counter. Replace it with calls to your library.
//!
//!     cargo build --release
//!     upheld conform crdt-counter --bin target/release/counter

use std::collections::BTreeMap;

use serde_json::{json, Value};
use upheld::{decode, Replica, ReplicaEnv};

fn main() {
    upheld::serve_replicas::<Counter>(json!({
        "methods": ["create", "add", "value", "merge", "save", "load"],
        "grow_only": true,
    }));
}

struct Counter {
    counts: BTreeMap<u64, i64>,
}

impl Replica for Counter {
    fn create(_env: &mut ReplicaEnv) -> Self {
        Counter { counts: BTreeMap::new() }
    }

    fn call(&mut self, env: &mut ReplicaEnv, method: &str, arguments: &[Value]) -> Value {
        match method {
            "add" => *self.counts.entry(env.id).or_default() += decode::<i64>(&arguments[0]),
            "value" => return json!(self.counts.values().sum::<i64>()),
            "save" => return json!(self.counts),
            "load" => self.counts = decode(&arguments[0]),
            _ => panic!("unknown method {method}"),
        }
        Value::Null
    }

    /// An operation-based CRDT returns an update from each edit, and has the method `apply` instead.
    fn merge(&mut self, _env: &mut ReplicaEnv, other: Self) {
        for (id, count) in other.counts {
            let own = self.counts.entry(id).or_default();
            *own = count.max(*own);
        }
    }
}
