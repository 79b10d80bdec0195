"""redis-py over TLS with a client certificate: over_tls.py AUTHORITY CERTIFICATE KEY PORT CLUSTER_PORT HTTP_PORT"""
import os
import socket
import ssl
import sys

import redis

authority, certificate, key, port, cluster_port, http_port = sys.argv[1:]
tls = {
    "host": "127.0.0.1", "socket_timeout": 30, "ssl": True, "ssl_ca_certs": authority, "ssl_certfile": certificate, "ssl_keyfile": key,
    "ssl_cert_reqs": "required", "ssl_check_hostname": True}

client = redis.Redis(port=int(port), **tls)
large = os.urandom(1_500_000)
assert client.set("py:large", large) and client.get("py:large") == large

pipeline = client.pipeline(transaction=False)
for _ in range(300):
    pipeline.incr("py:count")
assert pipeline.execute() == list(range(1, 301))

subscriber = client.pubsub()
subscriber.subscribe("py:news")
assert subscriber.get_message(timeout=30)["type"] == "subscribe"
client.publish("py:news", "hello")
assert subscriber.get_message(timeout=30)["data"] == b"hello"

cluster = redis.RedisCluster(port=int(cluster_port), **tls)
for number in range(20):
    assert cluster.set(f"py:{number}", number) and int(client.get(f"py:{number}")) == number

# Uses TLS 1.2 and the strict certificate checks of newer Python versions, and requires a close_notify alert.
context = ssl.create_default_context(cafile=authority)
context.maximum_version = ssl.TLSVersion.TLSv1_2
context.verify_flags |= ssl.VERIFY_X509_STRICT
context.options &= ~ssl.OP_IGNORE_UNEXPECTED_EOF
context.load_cert_chain(certificate, key)
for at, request, ending in ((port, b"QUIT\r\n", b"+OK\r\n"), (http_port, b"GET /healthz HTTP/1.0\r\n\r\n", b"\r\n\r\nok\n")):
    plain = socket.create_connection(("127.0.0.1", int(at)), 30)
    with context.wrap_socket(plain, server_hostname="db0", suppress_ragged_eofs=False) as raw:
        raw.sendall(request)
        assert raw.makefile("rb").read().endswith(ending)
print("ok")
