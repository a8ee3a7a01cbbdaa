//! The library's storage. It keeps everything in memory, and copies each change to the simulated disk.

use raft::prelude::{ConfState, Entry, HardState, RaftState, Ready, Snapshot, Storage};
use raft::{GetEntriesContext, StorageError};
use upheld::Env;

use crate::{address, pack, unpack};

pub struct Disk {
    pub hard_state: HardState,
    pub snapshot: Snapshot,
    /// The entries after the snapshot.
    log: Vec<Entry>,
}

fn entry_key(index: u64) -> String {
    format!("log/{index}")
}

impl Disk {
    /// Restores what the node had synced before it crashed. An empty disk begins with the given snapshot.
    pub fn open(env: &mut Env, initial: Snapshot) -> Self {
        let mut disk = Disk {
            hard_state: env.load::<String>("hard_state").map(unpack).unwrap_or_default(),
            snapshot: env.load::<String>("snapshot").map_or(initial, unpack),
            log: Vec::new(),
        };
        while let Some(text) = env.load::<String>(&entry_key(disk.end())) {
            disk.log.push(unpack(text));
        }
        let terms: Vec<u64> = disk.log.iter().map(|entry| entry.term).collect();
        env.note("restored", (disk.hard_state.term, address(disk.hard_state.vote), terms, disk.snapshot_index()));
        disk
    }

    pub fn snapshot_index(&self) -> u64 {
        self.snapshot.get_metadata().index
    }

    /// Makes the snapshot, entries and hard state of a Ready durable. A new commit index alone needs no sync.
    pub fn save(&mut self, env: &mut Env, ready: &Ready) {
        if !ready.snapshot().is_empty() {
            self.truncate(env, self.snapshot_index() + 1);
            self.set_snapshot(env, ready.snapshot().clone());
        }
        for entry in ready.entries() {
            self.truncate(env, entry.index);
            env.store(&entry_key(entry.index), pack(entry));
            self.log.push(entry.clone());
        }
        if let Some(hard_state) = ready.hs() {
            self.set_hard_state(env, hard_state.clone());
        }
        if ready.must_sync() {
            env.sync();
        }
    }

    pub fn set_hard_state(&mut self, env: &mut Env, hard_state: HardState) {
        env.store("hard_state", pack(&hard_state));
        self.hard_state = hard_state;
    }

    /// Replaces the entries up to the index with a snapshot. The next sync makes both changes durable at once.
    pub fn compact(&mut self, env: &mut Env, index: u64, mut snapshot: Snapshot) {
        snapshot.mut_metadata().index = index;
        snapshot.mut_metadata().term = self.term(index).unwrap();
        for entry in self.log.drain(..=self.position(index)) {
            env.erase(&entry_key(entry.index));
        }
        self.set_snapshot(env, snapshot);
    }

    fn set_snapshot(&mut self, env: &mut Env, snapshot: Snapshot) {
        env.store("snapshot", pack(&snapshot));
        self.snapshot = snapshot;
    }

    /// Deletes the entries from the index on.
    fn truncate(&mut self, env: &mut Env, index: u64) {
        for entry in self.log.drain(self.position(index)..) {
            env.erase(&entry_key(entry.index));
        }
    }

    fn position(&self, index: u64) -> usize {
        (index - self.snapshot_index() - 1) as usize
    }

    /// Returns the index after the last entry.
    fn end(&self) -> u64 {
        self.snapshot_index() + 1 + self.log.len() as u64
    }
}

impl Storage for Disk {
    fn initial_state(&self) -> raft::Result<RaftState> {
        let members: &ConfState = self.snapshot.get_metadata().get_conf_state();
        Ok(RaftState::new(self.hard_state.clone(), members.clone()))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _context: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        if low <= self.snapshot_index() {
            return Err(StorageError::Compacted.into());
        }
        let mut entries = self.log[self.position(low)..self.position(high)].to_vec();
        raft::util::limit_size(&mut entries, max_size.into());
        Ok(entries)
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        if index < self.snapshot_index() {
            Err(StorageError::Compacted.into())
        } else if index == self.snapshot_index() {
            Ok(self.snapshot.get_metadata().term)
        } else {
            Ok(self.log.get(self.position(index)).ok_or(StorageError::Unavailable)?.term)
        }
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.snapshot_index() + 1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.end() - 1)
    }

    fn snapshot(&self, _request_index: u64, _to: u64) -> raft::Result<Snapshot> {
        Ok(self.snapshot.clone())
    }
}
