// A broadcast that tells its neighbours until they have answered; with the argument `once` it never tries again.
const known = new Set();
const unanswered = new Set();
let neighbours = [];

require("readline").createInterface({ input: process.stdin }).on("line", (line) => {
  const { src, dest, body } = JSON.parse(line);
  const send = (to, told) => console.log(JSON.stringify({ src: dest, dest: to, body: told }));
  const tell = (to, msg_id) => {
    if (!unanswered.has(msg_id)) return;
    send(to, { type: "broadcast", message: body.message, msg_id });
    if (process.argv[2] !== "once") setTimeout(tell, 500 + 500 * Math.random(), to, msg_id);
  };
  if (body.type === "broadcast_ok") return unanswered.delete(body.in_reply_to);
  if (body.type === "topology") neighbours = body.topology[dest];
  if (body.type === "broadcast" && !known.has(body.message)) {
    known.add(body.message);
    for (const to of neighbours.filter((each) => each !== src)) {
      const id = Math.floor(Math.random() * 2 ** 48);
      unanswered.add(id);
      tell(to, id);
    }
  }
  send(src, { type: `${body.type}_ok`, in_reply_to: body.msg_id, ...(body.type === "read" && { messages: [...known] }) });
});
