//! TiKV's raft-rs on the log interface, with its own disk writes, ReadIndex, snapshots, pre-vote and membership changes:
//!
//!     cargo build --release
//!     upheld conform raft --bin target/release/raft-rs-adapter
//!
//! The library's build brings its own `protoc`, except on Macs with Apple silicon, where `PROTOC` must name a version 3.

use std::collections::BTreeMap;
use std::str::from_utf8;

use base64::prelude::{Engine, BASE64_STANDARD};
use protobuf::Message as Protobuf;
use raft::{prelude::*, storage::MemStorage, StateRole, INVALID_ID};
use serde_json::json;
use upheld::{address, number, Env, Input, Log};

fn main() {
    upheld::serve_log::<Node>(json!({
        "log": {"persists": true, "reads": true},
        "features": ["snapshots", "membership", "leadership-transfer", "pre-vote", "partial-partitions"],
        "settings": {"tick_ns": 50_000_000, "election_min_ns": 150_000_000, "election_max_ns": 300_000_000},
        // The defaults are false and 0. ReadOnlyOption::LeaseBased is left out, because it is unsafe if a node pauses.
        "ranges": {
            "pre_vote": [true, false],
            "check_quorum": [true, false],
            "skip_bcast_commit": [true, false],
            "batch_append": [true, false],
            "message_bytes": [0, 4096],
        },
    }));
}

/// Drives a RawNode, which has no threads and does no I/O: it takes an input, and returns its work as a Ready.
struct Node {
    raw: RawNode<MemStorage>,
    /// The last snapshot. MemStorage does not keep its data.
    snapshot: Snapshot,
}

impl Log for Node {
    fn start(env: &mut Env) -> Self {
        let storage = MemStorage::new_with_conf_state((env.peers.iter().map(|peer| number(peer)), []));
        let snapshot: Snapshot = env.load::<String>("snapshot").map(unpack).unwrap_or_default();
        if !snapshot.is_empty() {
            storage.wl().apply_snapshot(snapshot.clone()).unwrap();
        }
        let entries: Vec<String> = env.load("entries").unwrap_or_default();
        storage.wl().append(&Vec::from_iter(entries.iter().map(unpack))).unwrap();
        let config = Config {
            election_tick: 3,
            heartbeat_tick: 1,
            max_inflight_msgs: 16,
            max_size_per_msg: env.setting("message_bytes").unwrap(),
            pre_vote: env.setting("pre_vote").unwrap(),
            check_quorum: env.setting("check_quorum").unwrap(),
            skip_bcast_commit: env.setting("skip_bcast_commit").unwrap(),
            batch_append: env.setting("batch_append").unwrap(),
            ..Config::new(number(&env.id))
        };
        let mut raw = RawNode::new(&config, storage, &slog::Logger::root(slog::Discard, slog::o!())).unwrap();
        // MemStorage must not get the hard state, or it would label the snapshot with the commit index.
        raw.raft.load_state(&env.load::<String>("hard_state").map(unpack).unwrap_or_default());
        let mut node = Node { raw, snapshot };
        node.report(env);
        node.handle_ready(env);
        node
    }

    fn step(&mut self, env: &mut Env, input: Input) {
        match input {
            Input::Tick | Input::Timer(_) => {
                // When the library resets this count, it draws a timeout from the system's generator. Replace that.
                if self.raw.raft.election_elapsed == 0 {
                    self.raw.raft.set_randomized_election_timeout(3 + env.rng.below(3) as usize);
                }
                self.raw.tick();
            }
            Input::Message { message, .. } => _ = self.raw.step(unpack(message["bytes"].as_str().unwrap())),
            Input::Propose(command) => _ = self.raw.propose(command.into(), Vec::new()),
            // Followers must not forward reads. If the network duplicates one, old heartbeat responses confirm new reads.
            Input::Read(context) if self.raw.raft.state == StateRole::Leader => self.raw.read_index(context.into()),
            Input::Read(context) => env.refuse(&context, address(self.raw.raft.leader_id).as_deref()),
            Input::Change { node, joins } => {
                let change_type = if joins { ConfChangeType::AddNode } else { ConfChangeType::RemoveNode };
                let change = ConfChange { change_type, node_id: number(&node), ..Default::default() };
                _ = self.raw.propose_conf_change(Vec::new(), change);
            }
            Input::Snapshot { index, data } => {
                let mut snapshot = Snapshot { data: data.into(), ..Default::default() };
                snapshot.mut_metadata().index = index;
                snapshot.mut_metadata().term = self.raw.store().term(index).unwrap();
                snapshot.mut_metadata().set_conf_state(self.raw.raft.prs().conf().to_conf_state());
                let mut entries = self.raw.raft.raft_log.all_entries();
                entries.retain(|entry| entry.index > index);
                self.save(env, &snapshot, &entries); // The next sync makes it durable.
            }
        }
        self.handle_ready(env);
    }

    fn transfer(&mut self, env: &mut Env, node: &str) {
        self.raw.transfer_leader(number(node));
        self.handle_ready(env);
    }
}

impl Node {
    /// Does the library's pending work. Nothing is reported or sent before the state is durable.
    fn handle_ready(&mut self, env: &mut Env) {
        while self.raw.has_ready() {
            let mut ready = self.raw.ready();
            if ready.must_sync() {
                self.save(env, ready.snapshot(), ready.entries());
                env.sync();
            }
            for read in ready.read_states() {
                env.readable(from_utf8(&read.request_ctx).unwrap(), read.index);
            }
            let messages = [ready.take_messages(), ready.take_persisted_messages()].concat();
            let committed = ready.take_committed_entries();
            let mut rest = self.raw.advance_append(ready); // With its own entries durable, a leader may commit more.
            for entry in committed.iter().chain(rest.committed_entries()) {
                if entry.entry_type == EntryType::EntryConfChange {
                    self.raw.apply_conf_change(&ConfChange::parse_from_bytes(&entry.data).unwrap()).unwrap();
                }
            }
            self.raw.advance_apply();
            self.report(env);
            for message in messages.into_iter().chain(rest.take_messages()) {
                self.send(env, message);
            }
            // The library leaves it to the application to stop a leader that has removed itself.
            // That must not wait: if one voter remains, such a leader confirms reads without asking it.
            if self.raw.raft.state == StateRole::Leader && !self.raw.raft.promotable() {
                self.raw.raft.become_follower(self.raw.raft.term, INVALID_ID);
            }
        }
    }

    /// Replaces the log with the snapshot unless that is empty, appends the entries, and writes the state to the disk.
    fn save(&mut self, env: &mut Env, snapshot: &Snapshot, entries: &[Entry]) {
        if !snapshot.is_empty() {
            self.snapshot = snapshot.clone();
            self.raw.store().wl().apply_snapshot(snapshot.clone()).unwrap();
            env.store("snapshot", pack(snapshot));
        }
        self.raw.store().wl().append(entries).unwrap();
        env.store("entries", Vec::from_iter(self.raw.raft.raft_log.all_entries().iter().map(pack)));
        env.store("hard_state", pack(&self.raw.raft.hard_state()));
    }

    fn send(&mut self, env: &mut Env, mut message: Message) {
        if message.msg_type == MessageType::MsgSnapshot {
            message.set_snapshot(self.snapshot.clone());
            self.raw.report_snapshot(message.to, SnapshotStatus::Finish); // The leader waits for this report.
        }
        let packet = json!({"type": format!("{:?}", message.msg_type), "term": message.term, "bytes": pack(&message)});
        env.send(&address(message.to).unwrap(), packet);
    }

    fn report(&self, env: &mut Env) {
        let (raft, metadata) = (&self.raw.raft, self.snapshot.get_metadata());
        let entries = raft.raft_log.all_entries();
        env.report(json!({
            "term": raft.term,
            "vote": address(raft.vote),
            "leader": address(raft.leader_id),
            "commit": raft.raft_log.applied,
            "snapshot": (metadata.index, metadata.term, from_utf8(&self.snapshot.data).unwrap()),
            "entries": Vec::from_iter(entries.iter().map(|entry| (entry.term, from_utf8(&entry.context).unwrap()))),
            "match": BTreeMap::from_iter(raft.prs().iter().map(|(id, peer)| (address(*id).unwrap(), peer.matched))),
            "members": Vec::from_iter(raft.prs().conf().voters().ids().iter().map(address)),
        }));
    }
}

/// Encodes a value of the library as text, for a message or the disk.
fn pack(value: &impl Protobuf) -> String {
    BASE64_STANDARD.encode(value.write_to_bytes().unwrap())
}

fn unpack<T: Protobuf>(text: impl AsRef<[u8]>) -> T {
    T::parse_from_bytes(&BASE64_STANDARD.decode(text).unwrap()).unwrap()
}
