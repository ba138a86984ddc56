"""Provides a server that caches a member's responses, so that a benchmark can measure the time that the client itself takes."""
import contextlib
import functools
import http.server
import os
import socketserver
import threading
from collections.abc import Iterator
from typing import Any


@contextlib.contextmanager
def caching_server(member: Any, directory: str) -> Iterator[str]:
    """Runs the caching server, and yields the directory that contains its unix.socket."""
    @functools.cache
    def answer_to(path: str) -> bytes:
        return bytes(member.unix(60).get(path).body)

    class CachingHandler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            body = answer_to(self.path)
            self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n" % len(body) + body)

    os.mkdir(directory)
    with socketserver.UnixStreamServer(os.path.join(directory, "unix.socket"), CachingHandler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield directory
        finally:
            server.shutdown()
