from upheld.specs.protocols import step
from upheld.specs.protocols.raft_election import Election, RequestVote


class Elections:
    protocol = Election(nodes=3)

    def steps(self, event, state):
        match event["did"]:
            case "stand":
                yield step("time_out", event["node"])
            case "vote":
                yield step("vote", event["node"], RequestVote(event["term"], event["for"]))
            case "restart":
                yield step("restart", event["node"])

    def expected_fields(self, event, state):
        node = state.nodes[event["node"]]
        return {"term": node.term, "role": node.role}


MAP = Elections()
