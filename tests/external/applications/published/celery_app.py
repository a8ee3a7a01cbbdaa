import gc

from celery import Celery

app = Celery("mail", broker="redis://localhost:6379")


@app.task
def send_mail(number):
    gc.collect()  # as real work soon would; otherwise the bug takes dozens of tasks
    print(f"sent {number}")
