"""Apache's `mqadmin` commands for controllers. What they print has to agree with what metaq's controllers say."""

import re
from collections.abc import Callable

from ..mqadmin import MqAdmin
from .trio import NAME, Member, State, Trio

CLUSTER = "DefaultCluster"


def expect(printed: str, *lines: str) -> None:
    """Each line has to be there, with any white space between its words."""
    for line in lines:
        if not re.search(r"\s+".join(map(re.escape, line.split())) + r"(?!\w)", printed):
            raise AssertionError(f"`{line}` is missing from: {printed}")


def slave_of(state: State) -> Member:
    return next(member for member in state.trusted if member is not state.master)


class Tools:
    def __init__(self, trio: Trio, admin: MqAdmin) -> None:
        self.trio = trio
        self.admin = admin

    def checks(self) -> dict[str, Callable[[], None]]:
        return {
            "getControllerMetaData": self.meta_data,
            "getSyncStateSet": self.sync_state_set,
            "electMaster": self.elect_master,
            "getBrokerEpoch": self.broker_epoch,
            "cleanBrokerMetadata": self.clean,
        }

    def ask(self, state: State, command: str, *words: object) -> str:
        """Names a controller that is not the leader, so the tool has to find the leader."""
        other = next(member for member in self.trio.members if member.runs and member is not state.leader)
        printed: str = self.admin.run(command, "-a", other.nameserver, *map(str, words))
        return printed

    def meta_data(self) -> None:
        state = self.trio.whole()
        peers = (member.nameserver for member in self.trio.members)
        expect(self.ask(state, "getControllerMetaData"), f"#ControllerLeaderAddress {state.leader.nameserver}", *peers)

    def sync_state_set(self) -> None:
        state = self.trio.whole()
        printed = self.ask(state, "getSyncStateSet", "-b", NAME)
        expect(printed, f"#MasterBrokerId {state.ids[state.master]}", f"#MasterAddr {state.master.broker}")
        expect(printed, f"#MasterEpoch {state.epoch}", "#SyncStateSetNums 3")

    def elect_master(self) -> None:
        state = self.trio.whole()
        chosen = slave_of(state)
        printed = self.ask(state, "electMaster", "-c", CLUSTER, "-bn", NAME, "-b", state.ids[chosen])
        expect(printed, f"#BrokerMasterAddr {chosen.broker}")
        after = self.trio.wait(lambda now: now.master is chosen, f"{chosen.name} to be the master")
        expect(printed, f"#MasterEpoch {after.epoch}")

    def broker_epoch(self) -> None:
        state = self.trio.whole()
        printed = self.admin.run("getBrokerEpoch", "-n", self.trio.peers, "-b", NAME)
        expect(printed, f"#brokerAddr {state.master.broker}", f"epoch={state.epoch}")

    def clean(self) -> None:
        state = self.trio.whole()
        gone = slave_of(state)
        words = ["-c", CLUSTER, "-bn", NAME, "-b", state.ids[gone]]
        refused = self.ask(state, "cleanBrokerMetadata", *words)
        if "success" in refused or gone not in self.trio.whole().ids:
            raise AssertionError(f"a member of the set was removed: {refused}")
        gone.stop()
        expect(self.ask(self.trio.without(gone), "cleanBrokerMetadata", *words), "success")
        self.trio.wait(lambda now: gone not in now.ids, f"{gone.name} to be forgotten")
