// Every kind of value that Quint writes.
module values {
  type Message = Ping | Vote(int) | Ack(int) | Put({ key: str, from: int })

  var value: { big: int, pair: (int, str), list: List[bool], messages: Set[Message], owners: (int, int) -> Set[str] }

  action init = value' = {
    big: -(2 ^ 70),
    pair: (1, "é"),
    list: [true, false],
    messages: Set(Ping, Vote(1), Ack(1), Put({ key: "k", from: 2 })),
    owners: Map((1, 2) -> Set("a"), (2, 1) -> Set()),
  }

  action wait = value' = value

  action step = any { wait }
}
