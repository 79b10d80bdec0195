"""The figures that the project holds itself to, as paired ratios of Torc's figure through the other's.

By contest and load: figure, what has to be reached, what is aimed at. A rate has to be at least that, a cost at most.
"""
from dataclasses import dataclass


@dataclass(frozen=True)
class Goal:
    figure: str
    bound: float
    aim: float

    @property
    def more_is_better(self):
        return self.figure == "rate"

    def verdict(self, ratio):
        def reaches(mark):
            return ratio >= mark if self.more_is_better else ratio <= mark

        return "aim" if reaches(self.aim) else "met" if reaches(self.bound) else "MISSED"


def one_node_goals(rates):
    """`rates` by load: bound and aim. At depth 1 the client's one thread is the limit, so the cost counts beside the rate."""
    goals = {load: [Goal("rate", *marks)] for load, marks in rates.items()}
    for load in ("SET -P 1", "GET -P 1"):
        goals.setdefault(load, []).extend([Goal("cpu_us", 1.15, 1.0), Goal("p99_ms", 1.2, 1.2)])
    return goals


STRING_LOADS = ("SET -P 16", "GET -P 16", "SET -P 64", "GET -P 64")
GOALS = {
    "deployed": {
        "bullmq 3x1": [Goal("rate", 0.35, 0.7)],
        "bullmq 3x4": [Goal("rate", 0.5, 0.8)],
        "bullmq-dev dev": [Goal("rate", 0.7, 1)],
        **{f"bullmq-tagged {six}": [Goal("rate", 0.25, 0.6)] for six in ("6x1", "6x4")},
        "bullmq 6x1": [Goal("rate", 0.08, 0.25)],
        "bullmq 6x4": [Goal("rate", 0.25, 0.5)],
        "get 3x4": [Goal("rate", 0.6, 0.8)],
        "get-local 3x4": [Goal("rate", 1, 1.5)],
        "multi 3x4": [Goal("rate", 0.5, 0.8)],
        "lpush 3x4": [Goal("rate", 0.25, 0.4)],
        "limiter-one-key 3x4": [Goal("rate", 0.33, 0.5)],
        "limiter 3x4": [Goal("rate", 0.6, 0.8)],
        "limiter 6x4": [Goal("rate", 0.25, 0.4)],
        **{f"{load} 3x4": [Goal("rate", 0.65, 1)] for load in ("set", "incr")},
        **{f"{load} 6x4": [Goal("rate", 0.33, 0.5)] for load in ("set", "incr")}},
    "feed": {
        "uncovered": [Goal("rate", 0.97, 1)], "covered": [Goal("rate", 0.3, 0.7)],
        "half rate": [Goal("p99_ms", 250, 20)]},  # in milliseconds, not a ratio
    "memory": one_node_goals({
        "SET -P 1": (0.95, 1.05), "GET -P 1": (0.95, 1.05), "SET -P 16": (2.2, 3), "GET -P 16": (2.2, 3),
        "SET -P 64": (2.8, 4.5), "GET -P 64": (2.8, 4.5)}),
    "everysec": one_node_goals({
        "SET -P 1": (0.95, 1.05), "GET -P 1": (0.95, 1.05), "SET -P 16": (2.5, 3.5), "GET -P 16": (2.2, 3),
        "SET -P 64": (3.5, 5), "GET -P 64": (2.8, 4.5)}),
    "always": one_node_goals({
        "SET -P 1": (1.3, 1.6), "GET -P 1": (0.95, 1.05), "SET -P 16": (1.5, 3), "GET -P 16": (2.2, 3),
        "SET -P 64": (2.8, 4.5), "GET -P 64": (2.8, 4.5)}),
    "tls": {load: [Goal("rate", 1, 1.5)] for load in ("SET -P 16", "GET -P 16")},
    "quorum: SET": {"SET -P 1": [Goal("rate", 0.6, 0.9)], "SET -P 16": [Goal("rate", 1.5, 2.5)]},
    "quorum: SET, WAIT each": {"SET -P 16": [Goal("rate", 1.5, 2.5)]},
    "quorum: GET": {"GET -P 16": [Goal("rate", 0.6, 1)]},
    "quorum: cost": {"SET -P 16": [Goal("cpu_us", 3.5, 2.8)]},
    "large": {
        f"{command} -P 16": [Goal("rate", 0.7, 1.2)]
        for command in ("HSET HGET SADD SISMEMBER ZADD ZINCRBY ZRANK ZRANGE LPUSH LPOP LINDEX LRANGE SETRANGE GETRANGE "
                        "XADD SETBIT BRPOPLPUSH BLMOVE BLPOP").split()},
    "paged": {
        "reads: strings": [Goal("rate", 0.3, 0.8)], "writes: strings": [Goal("rate", 0.1, 0.5)],
        "reads: kvrocks": [Goal("rate", 0.4, 1.2)],
        "p99": [Goal("p99_ms", 50, 10)],  # in milliseconds, not a ratio
        "memory": [Goal("peak_bytes", 1.1, 1)]},  # against maxmemory
    "units": {load: [Goal("rate", 0.8, 1)] for load in ("EVAL -P 16", "MULTI -P 16", "XADD -P 16", "PUBLISH -P 16")},
    "series": {load: [Goal("rate", 1, 1.5)] for load in ("ADD -P 100", "MADD -P 256")},
    "applications": {
        "set": [Goal("rate", 0.85, 1.5)],
        **{load: [Goal("rate", 0.7, 1)] for load in ("incr", "set-nx-px", "hset")},
        **{load: [Goal("rate", 0.5, 1)] for load in ("lpush", "zincrby", "xadd", "limiter")},
        "job-tagged": [Goal("rate", 0.4, 1)],
        "job-untagged": [Goal("rate", 0.3, 0.7)],
        "bullmq": [Goal("rate", 0.5, 0.8)],
        "bullmq-one-node": [Goal("rate", 0.7, 1)]},
    "strings: redis": {load: [Goal("rate", 1.3, 2.5)] for load in STRING_LOADS},
    "strings: quorum": {"GET -P 16": [Goal("rate", 0.6, 1)]},
    "strings: garnet": {load: [Goal("rate", 1, 1.5)] for load in STRING_LOADS},
    "strings: release": {load: [Goal("rate", 1, 1.2)] for load in STRING_LOADS},
    "loops": {load: [Goal("cpu_us", 1.2, 1.05)] for load in STRING_LOADS},
    "startup": {"set": [Goal("rate", 0.6, 0.9)]},
    "nodes": {"10 against 3": [Goal("rate", 2.6, 3.1)]},
    "registers": {"CAS -P 1": [Goal("rate", 5, 8)]},
    "etcd": {"SET -P 1": [Goal("rate", 8, 12)], "GET -P 1": [Goal("rate", 8, 12)]},
}


def goals_of(contest_name, load_name):
    return GOALS.get(contest_name, {}).get(load_name, [])
