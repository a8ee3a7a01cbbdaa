//! Ids made of luck and the time, by a thread that answers whenever its channel has been silent for a while.
use std::hash::{BuildHasher, RandomState};
use std::time::{Duration, SystemTime};

fn field<'a>(line: &'a str, name: &str) -> &'a str {
    line.split(['"', ':', ',', '}']).filter(|word| !word.is_empty()).skip_while(|&word| word != name).nth(1).unwrap()
}

fn main() {
    let (sender, receiver) = std::sync::mpsc::channel::<String>();
    std::thread::spawn(move || loop {
        let lines: Vec<_> = std::iter::from_fn(|| receiver.recv_timeout(Duration::from_millis(50)).ok()).collect();
        for line in lines {
            let [src, dest, kind, number] = ["src", "dest", "type", "msg_id"].map(|name| field(&line, name));
            let id = RandomState::new().hash_one(SystemTime::now());
            let body = format!(r#"{{"type":"{kind}_ok","in_reply_to":{number},"id":{id}}}"#);
            println!(r#"{{"src":"{dest}","dest":"{src}","body":{body}}}"#);
        }
    });
    std::io::stdin().lines().for_each(|line| sender.send(line.unwrap()).unwrap());
}
