"""What `bench/compare` is made of; `command` is where to begin reading.

    command      the command line, and the order of everything
    scenarios    who meets whom under which loads: the list to extend
    contests     runs one meeting: start, warm up, measure A B A B, stop
    contenders   how a redis-server, Torc, Garnet, etcd or memcached is started and made ready
    loads        the programs that load a server, and what they report
    deployed     growth       every command that takes a key, on values of three sizes, against Redis
    clusters with a network delay and default durability, against Redis behind the same delay
    sites        round trips between data centers, for each deployment and kind of command
    applications the loads that applications send, on three nodes against Redis with replicas
    strings      GET and SET on one node in memory, against Redis and Garnet in the same run
    vectors      recall and speed of similarity searches, against Redis
    paged        every type with more data than memory, against Kvrocks
    steady       loads whose data soon goes away: whether memory, disk and latency level off
    clusters     three nodes that can be killed and started again
    client       a RESP connection that parses its replies
    bulk         loads gigabytes of incompressible data
    imports      torc import against redis-cli --pipe
    overload     more load than three nodes can serve, and rate limits
    startups     new nodes: the time to their first reply, and their speed before they are warm
    sizes        memory for each key, and the time to come back with millions of keys
    processes    a started process: its end, its processor time, its memory
    machine      what this machine is, and when it is quiet
    goals        the figures that the project holds itself to
    report       tables and JSON
"""
