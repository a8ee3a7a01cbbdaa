//! Drives a RawNode, which has no threads and does no I/O: it takes an input, and returns its work as a Ready.

use std::time::Duration;

use raft::prelude::{Config, Entry, EntryType, HardState, Message, MessageType, RawNode, Ready};
use raft::{ReadState, SnapshotStatus, StateRole, INVALID_ID};
use serde_json::{json, Value};
use upheld::{decode, Env, Node};

use crate::disk::Disk;
use crate::store::{Command, Store};
use crate::{address, pack, raft_id, unpack, ELECTION_TICKS, TICK};

pub struct Server {
    raw: RawNode<Disk>,
    store: Store,
    next_tick: Duration,
    snapshot_every: u64,
    applied: u64,
    /// The last term in which this node was the leader.
    led_term: u64,
    /// Confirmed reads that wait for their index to be applied.
    reads: Vec<ReadState>,
}

impl Node for Server {
    fn start(env: &mut Env) -> Self {
        // Every node, also one that joins, begins with a snapshot of the initial members at index 0.
        let initial = Store { members: env.peers.clone(), ..Default::default() };
        let disk = Disk::open(env, initial.snapshot());
        let config = Config {
            id: raft_id(&env.id),
            election_tick: ELECTION_TICKS as usize,
            heartbeat_tick: 1,
            applied: disk.snapshot_index(),
            max_inflight_msgs: 16,
            max_size_per_msg: env.setting("message_bytes").unwrap_or(4096),
            pre_vote: env.setting("pre_vote").unwrap_or(false),
            check_quorum: env.setting("check_quorum").unwrap_or(false),
            ..Default::default()
        };
        // Nodes that start together must not tick together.
        let delay = TICK - Duration::from_nanos(env.rng.below(TICK.as_nanos() as u64 / 2));
        env.set_timer("tick", delay);
        let mut server = Server {
            raw: RawNode::new(&config, disk, &slog::Logger::root(slog::Discard, slog::o!())).unwrap(),
            store: initial,
            next_tick: env.monotonic + delay,
            snapshot_every: env.setting("snapshot_every").unwrap_or(1000),
            applied: 0,
            led_term: 0,
            reads: Vec::new(),
        };
        server.load_snapshot(env);
        server.handle_ready(env);
        server
    }

    /// Ticks. After a pause it makes up for the missed ticks, so that a timeout expires as it would with a clock.
    fn on_timer(&mut self, env: &mut Env, _name: &str) {
        while self.next_tick <= env.monotonic && !self.raw.has_ready() {
            // The library draws a timeout from the system's generator when it resets this count. Replace that timeout.
            if self.raw.raft.election_elapsed == 0 {
                let ticks = u64::from(ELECTION_TICKS);
                self.raw.raft.set_randomized_election_timeout((ticks + env.rng.below(ticks)) as usize);
            }
            self.raw.tick();
            self.next_tick += TICK;
        }
        self.next_tick = env.monotonic + TICK;
        env.set_timer("tick", TICK);
        self.handle_ready(env);
    }

    fn on_message(&mut self, env: &mut Env, from: &str, message: Value) {
        match message["bytes"].as_str() {
            Some(text) => _ = self.raw.step(unpack(text)), // It refuses the responses of nodes that are not members.
            None => self.handle_request(env, &Command { client: from.to_owned(), request: decode(&message) }),
        }
        self.handle_ready(env);
    }

    fn state(&self) -> Value {
        let raft = &self.raw.raft;
        json!({
            "role": format!("{:?}", raft.state),
            "term": raft.term,
            "vote": address(raft.vote),
            "leader": address(raft.leader_id),
            "snapshot": self.raw.store().snapshot_index(),
            "applied": self.applied,
            "last_index": raft.raft_log.last_index(),
            "members": self.store.members,
            "data": self.store.data,
        })
    }
}

impl Server {
    /// Passes a request to the library. If the library drops it, the client retries.
    ///
    /// The library matches heartbeat responses to a read by its context. If it gets a context twice, old responses
    /// confirm new reads, which may be stale. So each read has a random number, and followers do not forward reads,
    /// because the network may duplicate that message.
    fn handle_request(&mut self, env: &mut Env, command: &Command) {
        let leader = self.raw.raft.leader_id;
        if command.request.kind == "get" && leader == self.raw.raft.id {
            self.raw.read_index(serde_json::to_vec(&(env.rng.next_u64(), command)).unwrap());
        } else if leader != self.raw.raft.id {
            env.redirect(&command.client, command.request.msg_id, address(leader).as_deref());
        } else if self.store.needs_change(command) {
            _ = self.raw.propose_conf_change(command.encode(), command.conf_change());
        } else {
            _ = self.raw.propose(command.encode(), Vec::new());
        }
    }

    /// Does the library's pending work. Nothing is sent or applied before the state is durable.
    fn handle_ready(&mut self, env: &mut Env) {
        while self.raw.has_ready() {
            let mut ready = self.raw.ready();
            let before = self.raw.store().hard_state.clone();
            self.raw.mut_store().save(env, &ready);
            self.note_saved(env, &ready, &before);
            self.reads.extend(ready.take_read_states());
            let messages = [ready.take_messages(), ready.take_persisted_messages()].concat();
            let committed = ready.take_committed_entries();

            // With its own entries durable, a leader may commit more.
            let mut rest = self.raw.advance_append(ready);
            if rest.commit_index().is_some() {
                let hard_state = self.raw.raft.hard_state();
                self.raw.mut_store().set_hard_state(env, hard_state);
            }
            for message in messages.iter().chain(rest.messages()) {
                self.send(env, message);
            }
            self.apply(env, &[committed, rest.take_committed_entries()].concat());
            self.raw.advance_apply();
            self.serve_reads(env);
        }
        // A new member ignores a snapshot that does not list it, so take one after each membership change.
        let last = self.raw.store().snapshot_index();
        if self.applied >= last + self.snapshot_every || self.store.members_index > last {
            self.raw.mut_store().compact(env, self.applied, self.store.snapshot());
        }
    }

    /// Adopts the snapshot of a Ready that is durable, and records the notes about the Ready.
    fn note_saved(&mut self, env: &mut Env, ready: &Ready, before: &HardState) {
        if !ready.snapshot().is_empty() {
            let metadata = ready.snapshot().get_metadata();
            env.note("installed", (metadata.index, metadata.term));
            self.load_snapshot(env);
        }
        let HardState { term, vote, .. } = self.raw.store().hard_state;
        if vote != INVALID_ID && (term, vote) != (before.term, before.vote) {
            env.note("voted", (term, address(vote)));
        }
        if ready.ss().is_some_and(|soft_state| soft_state.raft_state == StateRole::Leader) {
            self.led_term = term;
            env.note("leads", [term]);
        }
        for entry in ready.entries() {
            env.note("appended", (entry.index, entry.term, Command::of(entry)));
        }
    }

    /// Sends a message of the library. The fields other than `bytes` only make traces readable.
    fn send(&mut self, env: &mut Env, message: &Message) {
        let Message { msg_type, to, term, index, commit, reject, .. } = *message;
        let packet = json!({
            "type": format!("{msg_type:?}"), "term": term, "index": index, "commit": commit, "reject": reject,
            "bytes": pack(message),
        });
        env.send(&address(to).unwrap(), packet);
        if msg_type == MessageType::MsgSnapshot {
            self.raw.report_snapshot(to, SnapshotStatus::Finish); // The leader sends nothing more without this report.
        }
    }

    fn apply(&mut self, env: &mut Env, entries: &[Entry]) {
        if let Some(last) = entries.last() {
            env.note("committed", (last.index, last.term));
        }
        for entry in entries {
            self.applied = entry.index;
            match Command::of(entry) {
                Some(command) => self.apply_command(env, entry, &command),
                None => env.note("applied", (entry.index, entry.term, Value::Null)),
            }
        }
    }

    /// Executes a command unless it is a duplicate. Only the leader that appended it replies.
    ///
    /// A membership change gets no reply. Nodes use the new members only once they know that the change is committed,
    /// and until then they may need the node that leaves. The client repeats its request, which is then an ordinary entry.
    fn apply_command(&mut self, env: &mut Env, entry: &Entry, command: &Command) {
        let (index, term, client, msg_id) = (entry.index, entry.term, &command.client, command.request.msg_id);
        if self.store.needs_change(command) {
            env.note("applied", (index, term, command));
            if entry.entry_type == EntryType::EntryConfChange {
                self.change_members(env, command);
            }
            return;
        }
        if self.store.is_duplicate(command) {
            env.note("applied", (index, term, command));
        } else {
            self.store.execute(command);
            env.note("applied", (index, term, command, client, msg_id));
        }
        let last = &self.store.sessions[client];
        if term == self.led_term && last.msg_id == msg_id {
            env.note("acknowledged", (index, term, client, msg_id));
            env.reply(client, msg_id, &last.result);
        }
    }

    fn change_members(&mut self, env: &mut Env, command: &Command) {
        let mut voters = self.raw.apply_conf_change(&command.conf_change()).unwrap().voters;
        voters.sort_unstable();
        self.store.members = voters.into_iter().filter_map(address).collect();
        self.store.members_index = self.applied;
        env.note("configured", (self.applied, &self.store.members));
        // The library leaves it to the application to stop a leader that has removed itself.
        if self.raw.raft.state == StateRole::Leader && !self.store.members.contains(&env.id) {
            self.raw.raft.become_follower(self.raw.raft.term, INVALID_ID);
        }
    }

    /// Answers the confirmed reads whose index is applied, and keeps the others.
    fn serve_reads(&mut self, env: &mut Env) {
        for read in std::mem::take(&mut self.reads) {
            if read.index <= self.applied {
                let (_, Command { client, request }): (u64, _) = serde_json::from_slice(&read.request_ctx).unwrap();
                env.reply(&client, request.msg_id, self.store.data.get(&request.key));
            } else {
                self.reads.push(read);
            }
        }
    }

    /// Replaces the state machine with the disk's snapshot.
    fn load_snapshot(&mut self, env: &mut Env) {
        self.store = Store::restore(&self.raw.store().snapshot);
        self.applied = self.raw.store().snapshot_index();
        env.note("configured", (self.store.members_index, &self.store.members));
    }
}
