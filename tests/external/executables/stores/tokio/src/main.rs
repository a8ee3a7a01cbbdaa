//! `store PORT MODE`: the store of tests/executables/programs/store.c, on tokio's thread pool.

use std::{collections::HashMap, io::Result, sync::Arc};

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::{fs, sync::Mutex};

struct Store {
    table: HashMap<String, String>,
    log: fs::File,
    syncs: bool,
}

impl Store {
    fn apply(&mut self, line: &str) -> &str {
        let parts: Vec<_> = line.split('\t').collect();
        if parts[0] == "put" {
            self.table.insert(parts[1].into(), parts[2].into());
        }
        self.table.get(parts[1]).map_or("null", String::as_str)
    }
}

async fn serve(store: Arc<Mutex<Store>>, mut connection: TcpStream) -> Result<()> {
    let mut line = String::new();
    BufReader::new(&mut connection).read_line(&mut line).await?;
    if !line.ends_with('\n') {
        return Ok(());
    }
    let mut store = store.lock().await;
    if line.starts_with("put") {
        store.log.write_all(line.as_bytes()).await?;
        store.log.flush().await?;
        if store.syncs {
            store.log.sync_data().await?;
        }
    }
    let reply = format!("{}\n", store.apply(line.trim_end()));
    connection.write_all(reply.as_bytes()).await
}

async fn run(port: &str, syncs: bool) -> Result<()> {
    let log = fs::OpenOptions::new().create(true).append(true).open("log").await?;
    log.sync_all().await?;
    let mut store = Store { table: HashMap::new(), log, syncs };
    for line in fs::read_to_string("log").await?.lines() {
        store.apply(line);
    }
    println!("{:?} {:p}", store.table, &store); // the order and the address must repeat
    let store = Arc::new(Mutex::new(store));
    let listener = TcpListener::bind(format!("0.0.0.0:{port}")).await?;
    loop {
        let (connection, _) = listener.accept().await?;
        tokio::spawn(serve(store.clone(), connection));
    }
}

fn main() -> Result<()> {
    let words: Vec<String> = std::env::args().collect();
    tokio::runtime::Runtime::new()?.block_on(run(&words[1], words[2] != "no-sync"))
}
