"""Serves the containers' logs to the API server, as the kubelet does. Arguments: the hosts' folder, and the port."""

import http.server
import ssl
import sys
from pathlib import Path
from urllib.parse import urlsplit


class Logs(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        *_, pod, container = urlsplit(self.path).path.split("/")
        files = list(Path(sys.argv[1]).glob(f"*/{pod}.{container}.log"))
        if not files:
            self.send_error(404)
            return
        self.send_response(200)
        self.end_headers()
        self.wfile.write(max(files, key=lambda file: file.stat().st_mtime).read_bytes())


if __name__ == "__main__":
    server = http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[2])), Logs)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain("apiserver.crt", "apiserver.key")
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    server.serve_forever()
