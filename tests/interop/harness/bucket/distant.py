"""An S3 server in this process, which makes each GET wait as a distant one would. It checks no signature."""

import contextlib
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, urlsplit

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
        if query := parse_qs(urlsplit(self.path).query, keep_blank_values=True):
            self._respond(200, self._listing(query["prefix"][0]).encode())
        elif (content := self.server.objects.get(self.path)) is None:
            self._respond(404, b"<Error><Code>NoSuchKey</Code></Error>")
        elif wanted := self.headers["range"]:
            first, last = map(int, wanted.removeprefix("bytes=").split("-"))
            self._respond(206, content[first : last + 1])
        else:
            self._respond(200, content)

    def handle(self) -> None:
        """A broker that stops does not wait for what it has read ahead."""
        with contextlib.suppress(ConnectionError):
            super().handle()

    def _listing(self, prefix: str) -> str:
        """All objects on one page, each as if it had just been written."""
        now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        sizes = {path.removeprefix("/bucket/"): len(content) for path, content in self.server.objects.copy().items()}
        entries = (
            f"<Contents><Key>{key}</Key><Size>{size}</Size><LastModified>{now}</LastModified></Contents>"
            for key, size in sorted(sizes.items())
            if key.startswith(prefix)
        )
        return f"<ListBucketResult>{''.join(entries)}</ListBucketResult>"

    def _respond(self, status: int, body: bytes) -> None:
        self.send_response_only(status)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)
