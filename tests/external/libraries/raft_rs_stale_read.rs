//! Shows the stale read of raft-rs without upheld: a deposed leader confirms a read with old heartbeat responses.
//!
//! It prints the read index that the library returns, and the index that was committed before the read began.

use raft::prelude::{Config, Message, MessageType, RawNode};
use raft::storage::MemStorage;

struct Cluster {
    nodes: Vec<RawNode<MemStorage>>,
    delivered: Vec<Message>,
    reads: Vec<raft::ReadState>,
}

impl Cluster {
    /// Delivers the messages between these nodes until there are none, and drops all others.
    fn settle(&mut self, connected: &[u64]) {
        while let Some(node) = self.nodes.iter_mut().find(|node| node.has_ready()) {
            let mut ready = node.ready();
            node.store().wl().append(ready.entries()).unwrap();
            self.reads.extend(ready.take_read_states());
            let messages =
                [ready.take_messages(), ready.take_persisted_messages(), node.advance(ready).take_messages()].concat();
            for message in messages {
                if connected.contains(&message.from) && connected.contains(&message.to) {
                    self.delivered.push(message.clone());
                    self.nodes[message.to as usize - 1].step(message).unwrap();
                }
            }
        }
    }
}

fn main() {
    let logger = slog::Logger::root(slog::Discard, slog::o!());
    let storage = || MemStorage::new_with_conf_state((vec![1, 2, 3], vec![]));
    let nodes = (1..=3).map(|id| RawNode::new(&Config::new(id), storage(), &logger).unwrap()).collect();
    let mut cluster = Cluster { nodes, delivered: Vec::new(), reads: Vec::new() };

    // Node 1 leads, and serves a read that node 2 forwards.
    cluster.nodes[0].campaign().unwrap();
    cluster.settle(&[1, 2, 3]);
    cluster.nodes[1].read_index(b"first".to_vec());
    cluster.settle(&[1, 2, 3]);
    let mut duplicates = std::mem::take(&mut cluster.delivered);
    duplicates.retain(|each| matches!(each.msg_type, MessageType::MsgReadIndex | MessageType::MsgHeartbeatResponse));

    // Node 2 takes over without node 1, and commits a write.
    cluster.nodes[1].campaign().unwrap();
    cluster.settle(&[2, 3]);
    cluster.nodes[1].propose(Vec::new(), b"write".to_vec()).unwrap();
    cluster.settle(&[2, 3]);
    let committed = cluster.nodes[1].raft.raft_log.committed;

    // Node 1 starts a read, and then receives duplicates of the first read's messages.
    cluster.nodes[0].read_index(b"second".to_vec());
    for message in duplicates {
        cluster.nodes[0].step(message).unwrap();
    }
    cluster.settle(&[]);
    let read = cluster.reads.iter().find(|read| read.request_ctx == b"second").expect("the read was not confirmed");
    println!("read index {}, committed {committed}", read.index);
}
