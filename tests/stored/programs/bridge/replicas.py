"""A counter that replicates by updates, deltas and states. Its mutant `forgetful` loads nothing."""

from wire import serve

DESCRIPTION = {
    "methods": ["create", "add", "run_transaction", "value", "apply", "version", "export", "merge", "save", "load"],
    "transports": ["updates", "deltas", "states", "mixed"],
    "delivery": "any",
    "duplicates": True,
    "restarts": True,
    "mutants": ["forgetful"],
}


class Counter:
    def __init__(self, replica, mutant):
        self.replica, self.mutant, self.amounts = replica, mutant, {}

    def add(self, amount):
        update = {f"{self.replica}/{len(self.amounts)}": amount}
        self.apply(update)
        return update

    def run_transaction(self, edits):
        update = {}
        for method, amount in edits:
            update |= getattr(self, method)(amount)
        return update

    def value(self):
        return sum(self.amounts.values())

    def apply(self, update):
        self.amounts |= update

    def version(self):
        return sorted(self.amounts)

    def export(self, since):
        return {name: amount for name, amount in self.amounts.items() if name not in (since or ())}

    def save(self):
        return self.amounts

    def load(self, saved):
        self.amounts = {} if self.mutant == "forgetful" else saved


def handle_event(event, replicas):
    assert event["event"] == "call"
    handle, method, arguments = event["handle"], event["method"], event["args"]
    if method == "create":
        replicas[handle] = Counter(*arguments, event.get("mutant"))
        return None
    if method == "merge":
        return replicas[handle].apply(replicas[arguments[0]].amounts)
    return getattr(replicas[handle], method)(*arguments)


serve(DESCRIPTION, handle_event)
