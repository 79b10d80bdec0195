"""The `applications` scenario: the commands, scripts and job queue that applications send, against Redis 8.8.

    catalog   the loads, and the servers that each load runs on
    clients   the load generators, which check every reply
    scenario  the options, the rounds and the report
"""
