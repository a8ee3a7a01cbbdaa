"""Checks that a property in `mailer.py` imports."""


def asserts(calls):
    for call in calls:
        assert call.node


def returns(calls):
    return all(call.node for call in calls)


def validates(calls):
    if calls is None:
        raise ValueError("there are no calls")


class ViolationError(AssertionError):
    pass


def raises_a_subclass(calls):
    for call in calls:
        if not call.node:
            raise ViolationError(call)


def parses(calls):
    for call in calls:
        try:
            int(call.argument)
        except ValueError as error:
            raise AssertionError(call) from error
