"""Keeps a deployment up, and takes orders for faults from other terminals over a Unix socket."""

import json
import shlex
import socket
import sys
from pathlib import Path

from harness import toolchain

from .deployment import USER, Deployment
from .node import Node

ORDERS = """\
  silence NODE         drop all its packets
  cut-off NODE         drop its packets to and from the other nodes
  kill NODE            SIGKILL
  stop NODE            SIGTERM
  start NODE           start it with the binary under test
  fill NODE PERCENT    fill its disk with a foreign file
  slow-names SECONDS   delay the nodes' look-ups
  rotate-addresses     give each node the address of the next; the names stay
  renew-addresses      give b the address of a, and the others new ones; the names stay
  publish-names        let the names follow
  heal                 end all faults, and start the nodes that are down
  down                 end the set-up
NODE is a, b, c, or the master or a slave of the first replica group: `master`, `slave`."""


def keep(deployment: Deployment) -> None:
    directory = deployment.directory
    with socket.socket(socket.AF_UNIX) as server:
        server.bind(str(directory / "orders"))
        server.listen()
        _write_scripts(deployment)
        print(_instructions(deployment))
        words: list[str] = []
        while words != ["down"]:
            connection, _ = server.accept()
            with connection, connection.makefile("r") as request:
                words = json.loads(request.readline() or "[]")
                try:
                    _carry_out(deployment, words)
                    error = ""
                except (AssertionError, OSError, RuntimeError, ValueError) as problem:
                    error = str(problem)
                print(f"{shlex.join(words)}: {error.splitlines()[0] if error else 'done'}")
                try:
                    connection.sendall(json.dumps(error).encode())
                except BrokenPipeError:
                    continue  # the other terminal did not wait


def order(directory: Path, words: list[str]) -> str:
    """Has the process that keeps a deployment carry out an order. Returns its error, or an empty string."""
    with socket.socket(socket.AF_UNIX) as connection:
        try:
            connection.connect(str(directory / "orders"))
        except OSError as problem:
            return f"no set-up is running in {directory} ({problem.strerror}); start one with `tests/production/run up`"
        connection.sendall(json.dumps(words).encode() + b"\n")
        error: str = json.loads(connection.makefile("r").read() or '"the set-up has ended"')
        return error


def _carry_out(deployment: Deployment, words: list[str]) -> None:
    def node(name: str) -> Node:
        if name in deployment.nodes:
            return deployment.nodes[name]
        if name in ("master", "slave"):
            return deployment.master() if name == "master" else deployment.slave()
        raise ValueError(f"no node is called `{name}`; use a, b, c, master or slave")

    match words:
        case ["silence", name]:
            deployment.silence(node(name))
        case ["cut-off", name]:
            deployment.cut_off(node(name))
        case ["kill", name]:
            node(name).kill()
        case ["stop", name]:
            node(name).stop()
        case ["start", name]:
            node(name).start(deployment.plan.binary)
        case ["fill", name, percent]:
            node(name).fill_disk(int(percent))
        case ["slow-names", seconds]:
            deployment.slow_names(float(seconds))
        case ["rotate-addresses"]:
            deployment.rotate_addresses()
        case ["renew-addresses"]:
            deployment.renew_addresses()
        case ["publish-names"]:
            deployment.publish_names()
        case ["heal"]:
            deployment.heal()
        case ["down"]:
            pass
        case _:
            raise ValueError(f"no such order; there are:\n{ORDERS}")


def _write_scripts(deployment: Deployment) -> None:
    directory, hosts = deployment.directory, deployment.network.hosts
    choices = "".join(f'  {name}) shift; exec {shlex.join(host.prefix)} "$@" ;;\n' for name, host in hosts.items())
    usage = f'  *) echo "usage: $0 {"|".join(hosts)} COMMAND..." >&2; exit 2 ;;\n'
    run = [str(toolchain.REPOSITORY / "tests/production/run"), "fault", str(directory)]
    for name, text in {"on": f'case "$1" in\n{choices}{usage}esac', "fault": f'exec {shlex.join(run)} "$@"'}.items():
        (directory / name).write_text(f"#!/bin/sh\n{text}\n")
        (directory / name).chmod(0o755)


def _instructions(deployment: Deployment) -> str:
    directory = deployment.directory
    return f"""\
Run a command on a host ({", ".join(deployment.network.hosts)}). On `client`, metaq connects as the super user:
  {directory}/on client metaq cluster health

Settings for clients on `client`:
  NameServers   {deployment.nameservers}
  gRPC          {" or ".join(deployment.grpc_endpoints)}
  TLS           the CA is {deployment.ca}
  user          {USER}, with Pub and Sub on everything; its secret is in {directory}/{USER}.secret

A node's log is {directory}/NODE/metaq.log. Its data is in `disk`, which only its own host sees.

Bring about a fault with `{directory}/fault ORDER`:
{ORDERS}

ready{"; Ctrl-C ends the set-up" if sys.stdin.isatty() else ""}"""
