"""Computes the arguments of the actions of Jobs.tla, which TLC 2.15 does not write."""


def arguments(action, before, after):
    if action == "Submit":
        return {"job": after["waiting"][-1]}
    (worker,) = set(before["running"]) ^ set(after["running"])
    return {"worker": worker}
