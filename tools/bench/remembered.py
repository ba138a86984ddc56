"""A server that asks a member once and then repeats the answer: what a client takes against it, it takes by itself."""
import contextlib
import functools
import http.server
import os
import socketserver
import threading
from collections.abc import Iterator
from typing import Any


@contextlib.contextmanager
def remembered(member: Any, folder: str) -> Iterator[str]:
    """Gives the folder, which has its socket."""
    @functools.cache
    def answer_to(path: str) -> bytes:
        return bytes(member.unix(60).get(path).body)

    class Repeats(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            body = answer_to(self.path)
            self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n" % len(body) + body)

    os.mkdir(folder)
    with socketserver.UnixStreamServer(os.path.join(folder, "unix.socket"), Repeats) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield folder
        finally:
            server.shutdown()
