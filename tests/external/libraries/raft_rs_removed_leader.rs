//! Shows without upheld that a leader of raft-rs serves a stale read after it has removed itself from a cluster of two.
//!
//! It remains the leader, and confirms a read alone because there is only one voter, although that is the other node.
//! It prints the read index that the library returns, and the index that was committed before the read began.

use raft::prelude::{ConfChange, ConfChangeType, Config, RawNode};
use raft::storage::MemStorage;
use raft::ReadState;

/// Delivers the messages between these nodes until there are none, and drops all others. Returns the confirmed reads.
fn settle(nodes: &mut [RawNode<MemStorage>]) -> Vec<ReadState> {
    let mut reads = Vec::new();
    while let Some(node) = nodes.iter_mut().find(|node| node.has_ready()) {
        let mut ready = node.ready();
        node.store().wl().append(ready.entries()).unwrap();
        reads.extend(ready.take_read_states());
        let messages =
            [ready.take_messages(), ready.take_persisted_messages(), node.advance(ready).take_messages()].concat();
        for message in messages {
            if let Some(receiver) = nodes.iter_mut().find(|node| node.raft.id == message.to) {
                receiver.step(message).unwrap();
            }
        }
    }
    reads
}

fn main() {
    let logger = slog::Logger::root(slog::Discard, slog::o!());
    let storage = || MemStorage::new_with_conf_state((vec![1, 2], vec![]));
    let mut nodes = [1, 2].map(|id| RawNode::new(&Config::new(id), storage(), &logger).unwrap());

    // Node 1 leads, and commits its own removal. Both nodes apply it.
    nodes[0].campaign().unwrap();
    settle(&mut nodes);
    let removal = ConfChange { change_type: ConfChangeType::RemoveNode, node_id: 1, ..Default::default() };
    nodes[0].propose_conf_change(Vec::new(), removal.clone()).unwrap();
    settle(&mut nodes);
    for node in &mut nodes {
        assert_eq!(node.raft.raft_log.committed, 2);
        node.apply_conf_change(&removal).unwrap();
    }

    // Node 2 elects itself, and commits a write.
    nodes[1].campaign().unwrap();
    nodes[1].propose(Vec::new(), b"write".to_vec()).unwrap();
    settle(&mut nodes[1..]);
    let committed = nodes[1].raft.raft_log.committed;

    nodes[0].read_index(b"read".to_vec());
    let read = settle(&mut nodes[..1]).pop().expect("the read was not confirmed");
    println!("read index {}, committed {committed}", read.index);
}
