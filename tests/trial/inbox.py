"""A webhook that keeps the notifications of a cluster."""
import http.server
import json
import threading
import time
import typing

from hosts import OUTSIDE


class Message(typing.NamedTuple):
    id: str
    status: str
    kind: str
    subject: str
    text: str
    arrived: float

    def names(self, *names):
        return any(f'"{name}"' in self.subject + self.text for name in names)

    def __str__(self):
        return f"{self.kind} ({self.status}): {self.subject}: {' '.join(self.text.split())[:400]}"


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        about = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["metadata"]
        message = Message(*(about.get(field, "") for field in Message._fields[:-1]), time.time())
        if not any(other[:2] == message[:2] for other in self.server.messages):  # a new leader may repeat a message
            self.server.messages.append(message)
            print(f"{time.strftime('%T', time.gmtime())}   message {message}", flush=True)
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass


class Inbox(http.server.ThreadingHTTPServer):
    """Listens on the cluster link, so a server that is cut off cannot reach it."""

    def __init__(self):
        super().__init__((OUTSIDE, 0), Handler)
        self.messages = []
        self.config = {"logging.trial.target.type": "webhook", "logging.trial.target.address": f"http://{OUTSIDE}:{self.server_port}/",
                       "logging.trial.types": "warning"}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def openings(self):
        return [message for message in self.messages if message.status == "open"]

    def unresolved(self):
        resolved = {message.id for message in self.messages if message.status == "resolved"}
        return [message for message in self.openings() if message.id not in resolved]
