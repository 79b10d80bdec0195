"""Runs redis-py's tests of search, JSON and time series: synchronous and asyncio, in RESP2 and RESP3."""
import subprocess
import sys
import tempfile
from pathlib import Path
from xml.etree import ElementTree

from .results import Outcome, Result

MODULES = ("search", "json", "timeseries")
FILES = [f"tests/{folder}test_{module}.py" for folder in ("", "test_asyncio/") for module in MODULES]
SECONDS_MAX = 900


def run(checkout: Path, port: int) -> list[Result]:
    return [result for protocol in (2, 3) for result in run_protocol(checkout, port, protocol)]


def run_protocol(checkout: Path, port: int, protocol: int) -> list[Result]:
    url = f"redis://127.0.0.1:{port}/0"
    with tempfile.NamedTemporaryFile(suffix=".xml") as report:
        subprocess.run(
            [sys.executable, "-B", "-m", "pytest", "-q", "--tb=no", "-rN", "-o", "filterwarnings=",
             "-m", "not onlycluster", "-p", "no:cacheprovider",
             f"--junitxml={report.name}", f"--redis-url={url}", f"--redis-mod-url={url}", f"--protocol={protocol}",
             *FILES],
            cwd=checkout, timeout=SECONDS_MAX, check=False)
        return [result_of(test) for test in ElementTree.parse(report.name).iter("testcase")]


def result_of(test: ElementTree.Element) -> Result:
    """The variants of a test share one name, so that one line of the reasons covers them."""
    path = test.attrib["classname"].split(".")
    module = next((module for module in MODULES if f"test_{module}" in path), "collection")
    name = f"{module}: {test.attrib['name'].partition('[')[0]}"
    for tag, outcome in (("failure", Outcome.FAILED), ("error", Outcome.FAILED), ("skipped", Outcome.SKIPPED)):
        if (found := test.find(tag)) is not None:
            return Result(name, outcome, found.get("message", ""))
    return Result(name, Outcome.PASSED)
