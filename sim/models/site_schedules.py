"""Schedules for three sites, with the nodes 0 and 3, 1 and 4, and 2. Each describes the run without its rule."""
from collections.abc import Callable
from functools import partial

from .cluster import FIVE
from .settings import Rule
from .stage import Stage


def minority_commit(absent: int, is_wiped: bool, without: Rule | None) -> Stage:
    """The second site commits although only two replicas have locked a, so the other three update it too."""
    stage = Stage(without, FIVE, sites=True)
    coordinator, bystander = (0, 4) if absent == 3 else (2, 3)
    acceptor = 2 if absent == 3 else 1
    others = [number for number in range(5) if number not in (coordinator, acceptor)]
    stage.block("prepare", to=[number for number in others if number != absent or not is_wiped])
    late = stage.block("prepare", to=[acceptor])
    stage.block("pull", to=[coordinator])
    stage.submit(coordinator, "ADD a, ADD b")
    if is_wiped:
        stage.wipe(absent)
    stage.release(late)
    stage.submit(bystander, "ADD a", avoiding=[coordinator, acceptor])
    stage.recover(acceptor, "a")
    stage.submit(acceptor, "GET b")
    return stage


def overlooked_write(rule: Rule, without: Rule | None) -> Stage:
    """A write reaches the nodes 1, 3 and 4. A proposal passes node 3, and node 2 accepts it on the older base."""
    stage = Stage(without, FIVE, sites=True)
    write = stage.block("store", by=[1], to=[] if rule is Rule.CHAIN_BASE else [3])
    stage.submit(1, "SET a", avoiding=[0, 2])
    stage.block("pull", to=[0])
    late = stage.block("propose", to=[2])
    stage.submit(0, "ADD a")
    if rule is Rule.CHAIN_RUN:
        stage.wipe(3)
    stage.release(write)
    stage.submit(4, "GET a", avoiding=[0, 2])
    stage.release(late)
    return stage


SITE_SCHEDULES: dict[Rule, Callable[[Rule | None], Stage]] = {
    Rule.SITE_FIRST: partial(minority_commit, 3, False),
    Rule.SITE_ALL: partial(minority_commit, 4, False),
    Rule.SITE_RUN: partial(minority_commit, 3, True),
    **{rule: partial(overlooked_write, rule) for rule in (Rule.CHAIN_BASE, Rule.CHAIN_PROMISE, Rule.CHAIN_RUN)},
}
