import time

import dramatiq
from dramatiq.brokers.redis import RedisBroker

dramatiq.set_broker(RedisBroker(middleware=[]))  # the default middleware starts a server for metrics


@dramatiq.actor
def send_mail(number):
    time.sleep(0.2)
    print(f"sent {number}")
