# A set that a thread sends to all other nodes, at random times.
require "json"

$stdout.sync = true
elements = []
$stdin.each_line do |line|
  src, me, body = JSON.parse(line).values_at("src", "dest", "body")
  tell = ->(to, told) { print "#{JSON.generate(src: me, dest: to, body: told)}\n" }
  case body["type"]
  when "merge" then next elements |= body["elements"]
  when "add" then elements |= [body["element"]]
  when "init"
    Thread.new do
      loop do
        sleep 1 + rand
        (body["node_ids"] - [me]).each { |to| tell.(to, { type: "merge", elements: elements }) }
      end
    end
  end
  result = body["type"] == "read" ? { value: elements } : {}
  tell.(src, { type: "#{body["type"]}_ok", in_reply_to: body["msg_id"], **result })
end
