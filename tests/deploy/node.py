"""A container in which the tests run metaq's commands."""

from abc import ABC, abstractmethod


class Node(ABC):
    @abstractmethod
    def exec(self, *argv: str) -> str:
        """Runs a command to its end, and returns its standard output."""

    def metaq(self, *words: str) -> str:
        return self.exec("metaq", *words)

    def master_host(self) -> str:
        """The first label of the host that has the master of broker-a."""
        rows = self.metaq("cluster", "list", "--broker=broker-a", "--format={role} {address}").splitlines()
        (address,) = (row.split()[1] for row in rows if row.startswith("master "))
        return address.split(":")[0].split(".")[0]
