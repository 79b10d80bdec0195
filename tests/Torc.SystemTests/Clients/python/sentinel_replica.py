"""redis-py configured for a replica: sentinel_replica.py PASSWORD SENTINEL_PORT

For each input line, it prints the value of that key and the client port of the node that it uses.
"""
import sys

from redis.sentinel import Sentinel


def main() -> None:
    password, port = sys.argv[1:]
    replica = Sentinel([("127.0.0.1", int(port))], password=password, decode_responses=True).slave_for("mymaster")
    for key in sys.stdin:
        print(replica.get(key.strip()), replica.info("server")["tcp_port"], flush=True)


main()
