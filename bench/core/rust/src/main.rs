//! The workload of ../../rate.ts for the `omnipaxos` crate: three servers in one thread, in memory.
//!
//! core-rate BATCH_SIZE ENTRY_COUNT prints the entries per second that all three servers decide.

use omnipaxos::{macros::Entry, messages::Message, ClusterConfig, OmniPaxos, OmniPaxosConfig, ServerConfig};
use omnipaxos_storage::memory_storage::MemoryStorage;
use serde::{Deserialize, Serialize};
use std::time::Instant;

#[derive(Clone, Debug, Entry, Serialize, Deserialize)]
struct KeyValue {
    key: String,
    value: u64,
}

type Server = OmniPaxos<KeyValue, MemoryStorage<KeyValue>>;

const PIDS: [u64; 3] = [1, 2, 3];

fn new_server(pid: u64) -> Server {
    let server_config = ServerConfig { pid, election_tick_timeout: 5, ..Default::default() };
    let cluster_config = ClusterConfig { configuration_id: 1, nodes: PIDS.to_vec(), ..Default::default() };
    OmniPaxosConfig { server_config, cluster_config }.build(MemoryStorage::default()).unwrap()
}

/// Delivers each server's messages once, and returns their number.
fn exchange(servers: &mut [Server], messages: &mut Vec<Message<KeyValue>>) -> usize {
    let mut count = 0;
    for from in 0..servers.len() {
        servers[from].take_outgoing_messages(messages);
        for message in messages.drain(..) {
            count += 1;
            let to = message.get_receiver() as usize - 1;
            servers[to].handle_incoming(message);
        }
    }
    count
}

fn rate(batch_size: usize, entry_count: usize) -> f64 {
    let mut servers = PIDS.map(new_server);
    let mut messages = vec![];
    for _ in 0..200 {
        servers.iter_mut().for_each(Server::tick);
        while exchange(&mut servers, &mut messages) > 0 {}
    }
    let leader = servers[0].get_current_leader().expect("no leader").0 as usize - 1;
    let start = Instant::now();
    let mut length = 0;
    while length < entry_count {
        for i in 0..batch_size {
            let entry = KeyValue { key: format!("key{i}"), value: (length + i) as u64 };
            servers[leader].append(entry).unwrap();
        }
        length += batch_size;
        while servers.iter().any(|server| server.get_decided_idx() < length) {
            if exchange(&mut servers, &mut messages) == 0 {
                servers.iter_mut().for_each(Server::tick);
            }
        }
    }
    length as f64 / start.elapsed().as_secs_f64()
}

fn main() {
    let argument = |at| std::env::args().nth(at).unwrap().parse::<usize>().unwrap();
    let (batch_size, entry_count) = (argument(1), argument(2));
    // A run that is not counted comes first, as it does for omnikv.
    rate(batch_size, entry_count / 4);
    println!("{}", rate(batch_size, entry_count));
}
