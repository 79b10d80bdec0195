"""A pytest plugin that makes redis-py select its tests by the version of the search module.

Torc reports Redis 7.2, but its search, JSON and time series commands follow Redis 8.2, as MODULE LIST says. Without
this plugin, redis-py would skip its tests for Redis 8 and expect the replies of RediSearch 2 in others.
"""
from typing import Any


def pytest_collection(session: Any) -> None:
    """Runs after redis-py has read INFO, and before it imports the tests and evaluates their skip conditions."""
    info = session.config.REDIS_INFO
    version = next(module["ver"] for module in info["modules"] if module["name"] == "search")
    info["version"] = f"{version // 10000}.{version // 100 % 100}.{version % 100}"
