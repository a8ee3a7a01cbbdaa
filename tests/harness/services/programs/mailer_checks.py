"""Checks that a property in `mailer.py` imports."""


def asserts(calls):
    for call in calls:
        assert call.node


def returns(calls):
    return all(call.node for call in calls)


def validates(calls):
    if calls is None:
        raise ValueError("there are no calls")
