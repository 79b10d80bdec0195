"""Runs .ci/nightly in a temporary repository, with a stand-in for dotnet that only reports a result."""
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import schedule

FOLDER = Path(__file__).parent
DOTNET = """#!/bin/sh
case "$*" in *"$FAILING"*) echo "Failed: 1, Passed: 0, Skipped: 0"; exit 1 ;; esac
echo "Failed: 0, Passed: 1, Skipped: 0"
"""


class NightlyTests(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(FOLDER, self.root / ".ci")
        (self.root / ".ci/setup").write_text("")
        (self.root / "dotnet").write_text(DOTNET)
        (self.root / "dotnet").chmod(0o755)
        self.record = self.root / ".ci/nightly-passes"
        self.parts = [line.split()[0] for line in self.nightly("--list").stdout.splitlines()]
        rows = {part: "2020-01-01T00:00Z 500" for part in self.parts}
        rows |= {"browser": "2020-03-01T00:00Z 5", "soak": "2020-02-01T00:00Z ~9", "feeds": "2020-04-01T00:00Z 1"}
        self.record.write_text("# heading\n" + "".join(f"{part} old {row}\n" for part, row in rows.items()))
        self.git("init")
        self.git("add", ".")
        self.git("-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--message", "test")
        self.commit = self.git("rev-parse", "--short=8", "HEAD").strip()

    def git(self, *arguments: str) -> str:
        return subprocess.run(["git", *arguments], cwd=self.root, check=True, capture_output=True, text=True).stdout

    def nightly(self, *arguments: str, failing: str = "no such command") -> subprocess.CompletedProcess[str]:
        variables = os.environ | {"PATH": f"{self.root}:{os.environ['PATH']}", "FAILING": failing}
        return subprocess.run([self.root / ".ci/nightly", *arguments], env=variables, capture_output=True, text=True)

    def parts_run(self, *arguments: str, failing: str = "no such command") -> list[str]:
        steps = re.findall(r"^== (\S+) took", self.nightly(*arguments, failing=failing).stdout, re.MULTILINE)
        return [step for step in steps if step in self.parts]

    def recorded(self) -> set[str]:
        return {part for part, each in schedule.read(self.record).items() if each.commit == self.commit}

    def test_the_parts_that_fit_run_oldest_first_and_are_recorded(self) -> None:
        self.assertEqual(self.parts_run("--minutes", "20"), ["soak", "browser", "feeds"])
        self.assertEqual(self.recorded(), {"soak", "browser", "feeds"})
        self.assertTrue(self.record.read_text().startswith("# heading\n"))

    def test_a_part_that_is_too_long_is_named_and_makes_room_for_shorter_ones(self) -> None:
        output = self.nightly("--minutes", "8").stdout
        self.assertEqual(self.recorded(), {"browser", "feeds"})
        self.assertRegex(output, r"did not fit:.* soak ")
        self.assertEqual(output.splitlines()[-1], "4 passed, 0 failed")

    def test_a_failed_part_is_not_recorded_and_runs_first_next_time(self) -> None:
        self.assertEqual(self.nightly("--minutes", "20", failing="Nightly=browser").returncode, 1)
        self.assertEqual(self.recorded(), {"soak", "feeds"})
        self.assertEqual(self.parts_run("--minutes", "20")[0], "browser")

    def test_nothing_runs_after_a_failed_build(self) -> None:
        self.assertEqual(self.parts_run("browser", failing="build -c"), [])

    def test_a_pass_with_uncommitted_changes_is_not_recorded(self) -> None:
        (self.root / "new-file").write_text("")
        self.assertEqual(self.parts_run("browser"), ["browser"])
        self.assertEqual(self.recorded(), set())

    def test_invalid_arguments_are_refused(self) -> None:
        for arguments in (["--minutes"], ["--minutes", "0"], ["--minutes", "soon"], ["no-such-part"]):
            self.assertEqual(self.nightly(*arguments).returncode, 2, arguments)

    def test_a_part_that_never_passed_comes_first_while_time_is_left(self) -> None:
        passes = schedule.read(self.record)
        self.assertEqual(schedule.next_part(passes, ["feeds", "new"], 1), "new")
        self.assertIsNone(schedule.next_part(passes, ["feeds", "new"], 0))

    def test_the_record_in_the_repository_names_only_existing_parts(self) -> None:
        self.assertLessEqual(set(schedule.read(FOLDER / "nightly-passes")), set(self.parts))
