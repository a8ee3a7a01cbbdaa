//! A key-value store on TiKV's raft-rs, with ReadIndex, snapshots, pre-vote and membership changes:
//!
//!     cargo build --release
//!     upheld conform raft --bin target/release/raft-rs-adapter
//!
//! The library's build brings its own `protoc`, except on Macs with Apple silicon, where `PROTOC` must name a version 3.
//!
//! node.rs drives the library, disk.rs saves and restores its state, and store.rs is the state machine.

mod disk;
mod node;
mod store;

use std::time::Duration;

use base64::prelude::{Engine, BASE64_STANDARD};
use serde_json::json;

const TICK: Duration = Duration::from_millis(50);
const ELECTION_TICKS: u32 = 3; // Each timeout is from this to twice as many.

fn main() {
    upheld::serve_nodes::<node::Server>(json!({
        "features": ["cas", "delete", "exactly-once", "snapshots", "membership", "pre-vote", "partial-partitions"],
        "settings": {
            "heartbeat_ns": TICK.as_nanos(),
            "election_min_ns": (TICK * ELECTION_TICKS).as_nanos(),
            "election_max_ns": (TICK * ELECTION_TICKS * 2).as_nanos(),
        },
        "ranges": {"pre_vote": [true, false], "check_quorum": [true, false], "message_bytes": [1, 4096]},
    }));
}

/// Returns the library's number for an address such as "n1".
fn raft_id(address: &str) -> u64 {
    address[1..].parse().unwrap()
}

/// Returns the address of a node, or None for the library's "no node".
fn address(id: u64) -> Option<String> {
    (id != raft::INVALID_ID).then(|| format!("n{id}"))
}

/// Encodes a value of the library as text, for a message or the disk.
fn pack(value: &impl protobuf::Message) -> String {
    BASE64_STANDARD.encode(value.write_to_bytes().unwrap())
}

fn unpack<T: protobuf::Message>(text: impl AsRef<[u8]>) -> T {
    T::parse_from_bytes(&BASE64_STANDARD.decode(text).unwrap()).unwrap()
}
