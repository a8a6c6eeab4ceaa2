"""nginx with a plain `grpc_pass`, which opens a connection for each call."""

import socket
import subprocess
from pathlib import Path

from ..cluster import Node
from ..process import free_port
from .agent import Agent

CONFIGURATION = """
daemon off;
master_process off;
pid nginx.pid;
error_log stderr info;
events {{ worker_connections 1024; }}
http {{
    client_body_temp_path temp;
    fastcgi_temp_path temp;
    proxy_temp_path temp;
    scgi_temp_path temp;
    uwsgi_temp_path temp;
    log_format calls '$time_iso8601 $http_x_mq_client_id $status $request_time $uri $upstream_addr';
    access_log calls.log calls;
    upstream nodes {{ {servers} {keepalive} }}
    server {{
        listen {plain} http2;
        listen {tls} http2 ssl;
        ssl_certificate cert.pem;
        ssl_certificate_key key.pem;
        location / {{ grpc_pass grpc://nodes; }}
        {locations}
    }}
}}
"""
SERVICE = "/apache.rocketmq.v2.MessagingService"
CERTIFY = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -keyout key.pem -out cert.pem"


class Nginx(Node):
    def __init__(
        self, directory: Path, nodes: list[str], pinned: dict[str, str] | None = None, reuse: bool = False
    ) -> None:
        """Calls go to `nodes` in turn, except those of the methods for which `pinned` has an address.

        With `reuse`, connections to `nodes` stay open for later calls of any client.
        """
        super().__init__("nginx", directory)
        self.nodes = nodes
        self.reuse = reuse
        self.pinned = pinned or {}
        self.plain_port, self.tls_port = free_port(), free_port()

    def endpoint(self, agent: Agent) -> str:
        return f"127.0.0.1:{self.tls_port if agent.name in ('java', 'go') else self.plain_port}"

    def reached(self, method: str) -> set[str]:
        """The nodes that have answered calls of this method."""
        lines = (self.directory / "calls.log").read_text().splitlines()
        return {line.split()[-1] for line in lines if f"{SERVICE}/{method} " in line}

    def argv(self) -> list[str]:
        subprocess.run(CERTIFY.split(), cwd=self.directory, capture_output=True, check=True)
        locations = [f"location = {SERVICE}/{name} {{ grpc_pass grpc://{to}; }}" for name, to in self.pinned.items()]
        text = CONFIGURATION.format(
            servers=" ".join(f"server {node};" for node in self.nodes),
            keepalive="keepalive 64;" if self.reuse else "",
            plain=f"127.0.0.1:{self.plain_port}",
            tls=f"127.0.0.1:{self.tls_port}",
            locations=" ".join(locations),
        )
        (self.directory / "nginx.conf").write_text(text)
        return ["nginx", "-e", "stderr", "-p", str(self.directory), "-c", "nginx.conf"]

    def wait_ready(self) -> None:
        def listens(port: int) -> bool:
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        self.wait(lambda: listens(self.plain_port) and listens(self.tls_port), "nginx to listen")
