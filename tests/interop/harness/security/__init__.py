"""TLS, users and rights: foreign clients and tools against metaq, and metaq's client and slave against Apache."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from ..report import Report
from . import apache, clients, tools


def run(report: Report, binary: Path, classpath: str, directory: Path) -> None:
    """The parts run side by side, each on servers of its own."""
    with ThreadPoolExecutor() as pool:
        parts = [
            pool.submit(apache.run, report, binary, classpath, directory / "apache"),
            pool.submit(tools.run, report, binary, classpath, directory / "mqadmin"),
            pool.submit(clients.run, report, binary, directory / "clients"),
        ]
    for part in parts:
        part.result()
