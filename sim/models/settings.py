"""The rules that a run can switch off, and the protocol's parameters. All times are in ticks."""
from dataclasses import dataclass
from enum import Enum, Flag, auto


class Rule(Enum):
    """README.md states each rule."""
    BASE = auto()
    PROMISES = auto()
    EXPIRED_PROMISES = auto()
    READ_EQUAL = auto()
    READ_LOCKS = auto()
    GET_WAITS = auto()
    SET_WAITS = auto()
    PROMISE_WAITS = auto()
    DURABLE = auto()
    VALIDATE = auto()
    TWICE = auto()
    HELD_BASE = auto()
    HELD_EQUAL = auto()
    FENCE = auto()
    ADOPT = auto()
    ACCEPT_ROUND = auto()
    COPIED_ACCEPT = auto()
    NO_GUESS = auto()
    FINISHED = auto()
    REUSE = auto()
    VOTERS_APPLY = auto()
    SPLIT_PART = auto()
    NEW_RECORDS = auto()
    SWEEP_ENDED = auto()
    SWEEP_RELEASED = auto()
    SWEEP_REFUSES = auto()
    FORCE_APPLY = auto()
    EPOCH = auto()
    JOINT = auto()
    IN_SYNC = auto()
    ALL_REPLICAS = auto()
    NEWCOMERS = auto()
    DRAIN = auto()
    COPY_PROMISED = auto()
    COPY_ACCEPTED = auto()
    STALE_VOTES = auto()
    STALE_BALLOTS = auto()
    SAME_RUN = auto()
    EARLY_RUN = auto()
    EARLY_STABLE = auto()
    EARLY_DURABLE = auto()
    EARLY_MAJORITY = auto()
    EARLY_STALE = auto()
    SAME_BATCH = auto()
    OLDER_RECORD = auto()
    NOT_RUN = auto()
    CANCEL = auto()
    ONLY_RECORD = auto()
    OWN_RESULTS = auto()
    NO_VALUE_NO_PROOF = auto()
    KEEP_TOMBSTONE = auto()
    REMOVED_ORIGIN = auto()
    SITE_FIRST = auto()
    SITE_ALL = auto()
    SITE_RUN = auto()
    CHAIN_BASE = auto()
    CHAIN_PROMISE = auto()
    CHAIN_RUN = auto()
    REQUEST_IDS = auto()
    UPDATES_KEEP_IDS = auto()
    BATCHES_KEEP_IDS = auto()
    WRITE_BACK = auto()
    NEXT_VERSION = auto()
    REPLACED_SETS = auto()
    FORGOTTEN_SETS = auto()
    SILENT_HOLDERS = auto()
    EXACT_VERSION = auto()
    STORE_FIRST = auto()
    HEDGE_RETRIES = auto()
    HEDGE_WRITES_BACK = auto()
    NEWER_SET = auto()
    NEVER_ABSORBS = auto()
    NEVER_JOINS = auto()
    SILENT_HERE = auto()
    SILENT_TO_PEERS = auto()
    VOUCH = auto()
    THIRD_CHECKER = auto()
    READABLE_COPY = auto()
    WAIVED_COPY = auto()
    LATE_READ = auto()
    LATE_WRITE = auto()
    RETRACT = auto()
    PEER_SUCCESSOR = auto()


class Policy(Flag):
    """How a coordinator responds to conflicts, apart from retrying."""
    RETRIES = 0
    HOLDS = auto()
    FORWARDING = auto()
    CLAIMS = auto()


@dataclass(frozen=True)
class Settings:
    without: Rule | None = None
    policy: Policy = Policy.HOLDS | Policy.CLAIMS
    early_commit: bool = True
    aborts_before_holds: int = 3
    round_ticks: int = 15
    recovery_ticks: int = 20
    recovery_doublings: int = 0  # how many aborts of a group may double recovery_ticks for its next batch
    lease_ticks: int = 30  # the lifetime of a claim, a hold and a promise
    request_ticks: int = 100
    syncs: bool = False  # `durability always`
    sites: bool = False  # the nodes are in three sites
    retries: bool = False  # every single-key write is an update with a request ID
    retries_sets: bool = False  # a blind SET that is not acknowledged is retried
    hedges: bool = False  # such SETs race with hedged SETs and updates, and outcome checks ignore silent replicas
    shares_records: bool = False  # a commit record may live in another partition that has the same replicas
    stall_ticks: int = 60  # how long an origin waits for the home, or before it hedges an update
    stall_chance: float = 1  # that a replica which answers an outcome check has noticed the silence of others
    record_ticks: int = 300  # how long a request record keeps its value

    def follows(self, rule: Rule) -> bool:
        return rule is not self.without
