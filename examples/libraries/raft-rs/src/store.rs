//! The replicated state machine.

use std::collections::BTreeMap;

use raft::prelude::{ConfChange, ConfChangeType, Entry, Snapshot};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use upheld::Request;

use crate::raft_id;

/// A request with its sender. It is the context of a log entry.
#[derive(Deserialize, Serialize)]
pub struct Command {
    pub client: String,
    #[serde(flatten)]
    pub request: Request,
}

impl Command {
    /// Returns the command of an entry, or None for a no-op.
    pub fn of(entry: &Entry) -> Option<Self> {
        (!entry.context.is_empty()).then(|| serde_json::from_slice(&entry.context).unwrap())
    }

    pub fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap()
    }

    pub fn conf_change(&self) -> ConfChange {
        let joins = self.request.kind == "join";
        let change_type = if joins { ConfChangeType::AddNode } else { ConfChangeType::RemoveNode };
        ConfChange { change_type, node_id: raft_id(&self.request.node), ..Default::default() }
    }
}

/// The last request of a client that was executed.
#[derive(Deserialize, Serialize)]
pub struct Session {
    pub msg_id: u64,
    pub result: Value,
}

#[derive(Default, Deserialize, Serialize)]
pub struct Store {
    pub data: BTreeMap<String, Value>,
    pub sessions: BTreeMap<String, Session>,
    pub members: Vec<String>,
    pub members_index: u64,
}

impl Store {
    pub fn restore(snapshot: &Snapshot) -> Self {
        serde_json::from_slice(&snapshot.data).unwrap()
    }

    /// Returns a snapshot without an index and a term.
    pub fn snapshot(&self) -> Snapshot {
        let mut snapshot = Snapshot { data: serde_json::to_vec(self).unwrap().into(), ..Default::default() };
        snapshot.mut_metadata().mut_conf_state().voters = self.members.iter().map(|member| raft_id(member)).collect();
        snapshot
    }

    pub fn is_duplicate(&self, command: &Command) -> bool {
        self.sessions.get(&command.client).is_some_and(|last| command.request.msg_id <= last.msg_id)
    }

    /// Returns whether the command asks for other members than the current ones.
    pub fn needs_change(&self, command: &Command) -> bool {
        let is_member = self.members.contains(&command.request.node);
        command.request.kind == if is_member { "leave" } else { "join" } && !self.is_duplicate(command)
    }

    pub fn execute(&mut self, command: &Command) {
        let Request { kind, msg_id, key, value, expected, .. } = command.request.clone();
        let matches = *self.data.get(&key).unwrap_or(&Value::Null) == expected;
        if kind == "put" || (kind == "cas" && matches) {
            self.data.insert(key, value);
        } else if kind == "delete" {
            self.data.remove(&key);
        }
        let result = if kind == "cas" { matches.into() } else { Value::Null };
        self.sessions.insert(command.client.clone(), Session { msg_id, result });
    }
}
