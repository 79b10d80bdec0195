"""Checks Python libraries that are built on Redis: libraries.py CHECK PORT..."""
import datetime
import operator
import sys
import uuid

import redis


def jobs(ports):
    """Checks RQ with plain, dependent, scheduled and failing jobs, which are enqueued through different nodes."""
    import rq
    from rq.registry import ScheduledJobRegistry

    name = f"queue-{uuid.uuid4()}"
    queues = [rq.Queue(name, connection=redis.Redis(port=port)) for port in ports]
    enqueued = [queues[number % len(queues)].enqueue(operator.neg, number) for number in range(12)]
    dependent = queues[0].enqueue(operator.neg, 100, depends_on=enqueued[-1])
    failing = queues[-1].enqueue(operator.truediv, 1, 0)
    scheduled = queues[0].enqueue_in(datetime.timedelta(hours=1), operator.neg, 7)
    worker = rq.SimpleWorker([queues[-1]], connection=redis.Redis(port=ports[-1]))
    worker.log.disabled = True
    assert worker.work(burst=True, logging_level="CRITICAL")
    assert [job.result for job in enqueued] == [-number for number in range(12)]
    assert dependent.result == -100
    assert failing.get_status(refresh=True) == "failed"
    assert failing.id in queues[0].failed_job_registry
    assert scheduled.id in ScheduledJobRegistry(queue=queues[-1])
    assert queues[0].count == 0


def django(ports):
    """Checks Django's cache and sessions with django-redis, writing through one node and reading through another."""
    import django
    from django.conf import settings

    caches = {name: {
        "BACKEND": "django_redis.cache.RedisCache",
        "LOCATION": f"redis://127.0.0.1:{port}/1",
        "KEY_PREFIX": "django",
    } for name, port in zip(("default", "other"), (ports[0], ports[-1]))}
    settings.configure(CACHES=caches, SESSION_ENGINE="django.contrib.sessions.backends.cache")
    django.setup()
    from django.contrib.sessions.backends.cache import SessionStore
    from django.core.cache import caches

    here, there = caches["default"], caches["other"]
    here.set("user", {"name": "ada"}, 60)
    assert there.get("user") == {"name": "ada"}
    assert not there.add("user", "bob")
    assert 0 < there.ttl("user") <= 60
    many = {f"many{number}": number for number in range(50)}
    here.set_many(many)
    assert there.get_many(many) == many
    assert there.delete_pattern("many*") == 50
    here.set("count", 1)
    assert there.incr("count", 4) == 5
    with here.lock("lock", timeout=20):
        assert not there.lock("lock", timeout=20).acquire(blocking=False)
    session = SessionStore()
    session["visits"] = 3
    session.save()
    assert SessionStore(session.session_key)["visits"] == 3
    session.flush()
    assert not SessionStore().exists(session.session_key)


if __name__ == "__main__":
    {"jobs": jobs, "django": django}[sys.argv[1]]([int(port) for port in sys.argv[2:]])
    print("ok")
