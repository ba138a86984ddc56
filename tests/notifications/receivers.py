"""Mail and HTTP servers that keep what they receive."""
import asyncio
import email
import email.policy
import http.server
import json
import logging
import pathlib
import ssl
import threading
import time
import typing

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult

from hosts import run
from loopback import free_port

PASSWORD = "hunter2-smtp"
HOOK_PATH = "/hooks/hunter2-url"
RETRY_AFTER_S = 4
logging.getLogger("mail.log").setLevel(logging.CRITICAL)


def target_config(name, keys):
    return {f"logging.{name}.{key}": value for key, value in keys.items()}


class MailServer:
    """Requires STARTTLS and a password. Defers the recipients in `deferred`, and rejects a subject that contains `rejected`."""
    confirmation_delay_s = 0

    def __init__(self, directory, host="127.0.0.1"):
        self.mails, self.refusals, self.deferred, self.rejected, port = [], [], set(), None, free_port()
        certificate, key = (pathlib.Path(directory, f"smtp-{port}.{end}") for end in ("crt", "key"))
        run("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=mail", "-addext", f"subjectAltName=IP:{host}",
            "-out", certificate, "-keyout", key)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        self.controller = Controller(self, host, port, server_hostname="mail", ready_timeout=30, tls_context=context, require_starttls=True, auth_required=True,
                                     authenticator=lambda *given: AuthResult(success=given[-1].password == PASSWORD.encode(), handled=False))
        self.controller.start()
        self.keys = {"target.type": "mail", "target.address": f"smtp://{host}:{port}", "target.from": "muster@example.org",
                     "target.to": "ops@example.org, night@example.org", "target.username": "muster", "target.password": PASSWORD,
                     "target.ca_cert": certificate.read_text()}

    async def handle_RCPT(self, server, session, envelope, address, options):
        if address.startswith("gone@"):
            return "550 No such user"
        if address.startswith("surplus@") and envelope.rcpt_tos:
            return "552 Too many recipients"
        if address in self.deferred:
            return "451-4.7.1 Greylisted,\r\n451 try again later"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):
        mail = email.message_from_bytes(envelope.content, policy=email.policy.default)
        if self.rejected and self.rejected in mail["Subject"]:
            self.refusals.append(mail["Subject"])
            return "554 5.7.1 Message content rejected"
        mail.recipients, mail.arrived = envelope.rcpt_tos, time.time()
        self.mails.append(mail)
        await asyncio.sleep(self.confirmation_delay_s)
        return "250 OK"

    def subjects(self, recipient=None):
        return [mail["Subject"] for mail in self.mails if recipient in (None, *mail.recipients)]

    def close(self):
        self.controller.stop()


class Request(typing.NamedTuple):
    path: str
    headers: object
    json: object
    body: bytes
    arrived: float


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        request = Request(self.path, self.headers, json.loads(body) if self.headers["Content-Type"] == "application/json" else None, body, time.monotonic())
        self.server.attempts.append(request)
        status = self.server.status(request) if callable(self.server.status) else self.server.status
        if status is None:
            self.rfile.read()
            return
        if status == 200:
            self.server.accepted.append(request)
        self.send_response(status)
        if status == 429:
            self.send_header("Retry-After", str(RETRY_AFTER_S))
        self.end_headers()

    do_GET = do_POST

    def log_message(self, *_):
        pass


class WebServer(http.server.ThreadingHTTPServer):
    status = 200  # or a function of the request. None: requests hang until the client gives up

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.attempts, self.accepted = [], []
        self.url = f"http://127.0.0.1:{self.server_port}{HOOK_PATH}"
        self.keys = {"target.type": "webhook", "target.address": self.url}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def received(self, field):
        return [request.json["metadata"].get(field) for request in self.accepted]

    def close(self):
        self.shutdown()
        self.server_close()
