"""Checks Celery with producers on the worker's node and on another node: celery_jobs.py PORT..."""
import os
import subprocess
import sys
import uuid

import celery

TIMEOUT_S = 45
QUEUE = "TORC_CELERY_QUEUE"


def make_app(port):
    app = celery.Celery("jobs", broker=f"redis://127.0.0.1:{port}/2", backend=f"redis://127.0.0.1:{port}/3")
    app.conf.update(task_default_queue=os.environ[QUEUE], broker_connection_retry_on_startup=True, worker_hijack_root_logger=False)
    return app


def make_tasks(app):
    @app.task(name="add")
    def add(*numbers):
        return sum(numbers)

    @app.task(name="total")
    def total(numbers):
        return sum(numbers)

    @app.task(name="divide")
    def divide(one, other):
        return one / other

    @app.task(name="fails_twice", bind=True, max_retries=5)
    def fails_twice(self):
        if self.request.retries < 2:
            raise self.retry(countdown=0.1)
        return self.request.retries

    return add, total, divide, fails_twice


def work(port):
    app = make_app(port)
    make_tasks(app)
    app.worker_main(["worker", "--pool=solo", "--loglevel=ERROR", f"--hostname={os.environ[QUEUE]}"])


def run_tasks(port):
    add, total, divide, fails_twice = make_tasks(make_app(port))
    assert celery.group(add.s(number, 1) for number in range(20))().get(TIMEOUT_S) == list(range(1, 21))
    assert celery.chain(add.s(1, 2), add.s(3), add.s(4))().get(TIMEOUT_S) == 10
    assert celery.chord(add.s(number) for number in range(10))(total.s()).get(TIMEOUT_S) == 45
    assert add.apply_async((1, 1), countdown=1).get(TIMEOUT_S) == 2
    assert fails_twice.delay().get(TIMEOUT_S) == 2
    failed = divide.delay(1, 0)
    assert isinstance(failed.get(TIMEOUT_S, propagate=False), ZeroDivisionError)
    assert failed.state == "FAILURE"


def main(ports):
    os.environ[QUEUE] = f"queue-{uuid.uuid4()}"
    worker = subprocess.Popen([sys.executable, "-B", __file__, "work", ports[0]], stdout=subprocess.DEVNULL)
    try:
        run_tasks(ports[0])
        print("half-way", flush=True)
        run_tasks(ports[-1])
    finally:
        worker.terminate()
        worker.wait()
    print("ok")


if __name__ == "__main__":
    if sys.argv[1] == "work":
        work(sys.argv[2])
    else:
        main(sys.argv[1:])
