from asynciolimiter import LeakyBucketLimiter


def test_every_request_gets_its_turn(stress):
    stress(lambda: LeakyBucketLimiter(1, capacity=2), methods=["wait"], must_finish=True)
