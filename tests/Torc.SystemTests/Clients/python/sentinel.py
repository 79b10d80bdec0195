"""redis-py configured for Sentinel: sentinel.py PASSWORD SENTINEL_PORT...

For each input line, it adds the line to a set, and prints the size of the set and the port of its node.
"""
import sys

from redis.backoff import ConstantBackoff
from redis.exceptions import ConnectionError
from redis.retry import Retry
from redis.sentinel import Sentinel


def main() -> None:
    password, *ports = sys.argv[1:]
    sentinel = Sentinel(
        [("127.0.0.1", int(port)) for port in ports],
        min_other_sentinels=1,
        sentinel_kwargs={"password": password},
        password=password,
        retry=Retry(ConstantBackoff(0.1), 20),
        retry_on_error=[ConnectionError],
    )
    master = sentinel.master_for("mymaster")
    replica = sentinel.slave_for("mymaster")
    for member in sys.stdin:
        master.sadd("redis-py", member)
        print(replica.scard("redis-py"), master.info("server")["tcp_port"], flush=True)


main()
