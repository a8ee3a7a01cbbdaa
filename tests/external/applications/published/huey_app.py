import time

from huey import RedisHuey

huey = RedisHuey("mail")


@huey.task(retries=5)
def send_mail(number):
    time.sleep(0.2)
    print(f"sent {number}")
