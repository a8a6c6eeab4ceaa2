"""An S3 server in this process, which makes each GET wait as a distant one would. It checks no signature."""

import contextlib
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

GET_SECONDS = 0.030


class Distant(ThreadingHTTPServer):
    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.objects: dict[str, bytes] = {}
        self.url = f"http://127.0.0.1:{self.server_port}/bucket"
        threading.Thread(target=self.serve_forever, daemon=True).start()


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Distant

    def do_PUT(self) -> None:
        self.server.objects[self.path] = self.rfile.read(int(self.headers["content-length"]))
        self._respond(200, b"")

    def do_DELETE(self) -> None:
        self.server.objects.pop(self.path, None)
        self._respond(200, b"")

    def do_GET(self) -> None:
        time.sleep(GET_SECONDS)
        first, last = map(int, self.headers["range"].removeprefix("bytes=").split("-"))
        self._respond(206, self.server.objects[self.path][first : last + 1])

    def handle(self) -> None:
        """A broker that stops does not wait for what it has read ahead."""
        with contextlib.suppress(ConnectionError):
            super().handle()

    def _respond(self, status: int, body: bytes) -> None:
        self.send_response_only(status)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)
