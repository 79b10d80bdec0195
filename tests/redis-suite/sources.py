"""The suites, and their download from Debian's source packages into a cache. Nothing in them is compiled."""
import os
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

CACHE = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "torc-redis-suite"
KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"


@dataclass(frozen=True)
class Suite:
    package: str
    major_version: int
    debian_release: str
    server: str  # the reference: only the tests that it passes count
    torc_options: tuple[str, ...] = ()

    @property
    def name(self) -> str:
        return f"{self.package}-{self.major_version}"

    @property
    def folder(self) -> Path:
        return CACHE / self.name


SUITES = {suite.name: suite for suite in (
    Suite("redis", 7, "bookworm", "redis-server"),
    Suite("redis", 8, "experimental", str(Path.home() / ".cache/torc-redis/bin/redis-server")),
    Suite("valkey", 9, "forky", str(Path.home() / ".cache/torc-valkey/bin/valkey-server"),
          ("--compatibility", "valkey")),
)}


def fetch(suite: Suite) -> None:
    """Unpacks the suite, unless it is in the cache. Private package lists leave the system's apt as it is."""
    if suite.folder.exists():
        return
    CACHE.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=CACHE) as temporary:
        folder = Path(temporary)
        (folder / "lists/partial").mkdir(parents=True)
        source = f"deb-src [signed-by={KEYRING}] {debian_mirror()} {suite.debian_release} main\n"
        (folder / "sources.list").write_text(source)
        apt = ["apt-get", f"-oDir::Etc::SourceList={folder}/sources.list", "-oDir::Etc::SourceParts=-",
               f"-oDir::State::Lists={folder}/lists", f"-oDir::Cache={folder}"]
        output([*apt, "update"], folder)
        output([*apt, "source", "--download-only", suite.package], folder)
        package = next(folder.glob("*.dsc")).name
        if not package.startswith(f"{suite.package}_{suite.major_version}."):
            sys.exit(f"Debian {suite.debian_release} now has {package}. Choose another release in sources.py")
        output(["dpkg-source", "--no-check", "-x", package, "source"], folder)
        helpers = folder / "source/tests/support/util.tcl"
        helpers.write_text(helpers.read_text() + "\nsource $::env(REDIS_SUITE_ADDITION)\n")
        (folder / "source").rename(suite.folder)


def debian_mirror() -> str:
    mirrors = output(["apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian"], CACHE).split()
    if not mirrors:
        sys.exit("apt knows no Debian mirror. Run apt-get update on a Debian system")
    return mirrors[0]


def output(command: list[str], folder: Path) -> str:
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True)
    if done.returncode:
        sys.exit(f"{done.stderr}\nCannot fetch the suite, because this command failed: {' '.join(command)}")
    return done.stdout
