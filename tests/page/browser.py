"""A headless Chromium, controlled through its DevTools protocol."""
import base64
import http.client
import json
import os
import shutil
import socket
import subprocess
import tempfile
from types import TracebackType
from typing import Any

from loopback import WebSocket, wait_for


class Browser:
    """One browser tab. Expressions are JavaScript, and promises are awaited."""

    def __init__(self) -> None:
        self.folder = tempfile.mkdtemp(prefix="muster.browser.")
        as_root = ["--no-sandbox"] if os.geteuid() == 0 else []
        self.process = subprocess.Popen(
            ["chromium", "--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
             "--disable-component-update", "--disable-sync", "--remote-debugging-port=0", f"--user-data-dir={self.folder}",
             "--window-size=1200,900", *as_root, "about:blank"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.asked = 0
        port = self.port()
        pages = http.client.HTTPConnection("127.0.0.1", port, timeout=20)
        pages.request("GET", "/json/list")
        page = next(one for one in json.loads(pages.getresponse().read()) if one["type"] == "page")
        line = socket.create_connection(("127.0.0.1", port), timeout=60)
        self.socket = WebSocket(line, "/" + page["webSocketDebuggerUrl"].split("/", 3)[3], host="localhost")

    def port(self) -> int:
        port_file = os.path.join(self.folder, "DevToolsActivePort")
        wait_for(lambda: os.path.exists(port_file) and os.path.getsize(port_file) > 0, 60)
        with open(port_file, encoding="ascii") as f:
            return int(f.readline())

    def __enter__(self) -> "Browser":
        return self

    def __exit__(self, kind: type[BaseException] | None, why: BaseException | None, trace: TracebackType | None) -> None:
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)

    def call(self, method: str, **what: Any) -> Any:
        self.asked += 1
        self.socket.send(json.dumps({"id": self.asked, "method": method, "params": what}))
        while True:
            said = json.loads(self.socket.read()[1])
            if said.get("id") == self.asked:
                assert "error" not in said, said
                return said["result"]

    def value(self, expression: str) -> Any:
        said = self.call("Runtime.evaluate", expression=expression, awaitPromise=True, returnByValue=True)
        assert "exceptionDetails" not in said, said
        return said["result"].get("value")

    def open(self, address: str) -> None:
        self.call("Page.navigate", url=address)

    def text(self) -> str:
        return str(self.value("document.body ? document.body.innerText : ''"))

    def wait_text(self, wanted: str, deadline_s: float = 20) -> None:
        try:
            wait_for(lambda: wanted in self.text(), deadline_s, 0.1)
        except AssertionError as late:
            raise AssertionError(f"{wanted!r} is not in {self.text()!r}") from late

    def click(self, name: str, within: str = "") -> None:
        """Clicks the button or link with this name, in the table row or dialog that contains `within`, or anywhere if `within` is empty."""
        places = f"[...document.querySelectorAll('dialog, tr')].filter(e => {json.dumps(within)} && e.innerText.includes({json.dumps(within)}))"
        button = f"[...({places}[0] ?? document).querySelectorAll('button, a')].find(b => b.innerText.trim() === {json.dumps(name)})"
        wait_for(lambda: self.value(f"!!{button}"))
        self.value(f"{button}.click()")

    def type(self, text: str) -> None:
        for one in text:
            if one == "\n":
                self.call("Input.dispatchKeyEvent", type="keyDown", key="Enter", code="Enter", text="\r", windowsVirtualKeyCode=13)
                self.call("Input.dispatchKeyEvent", type="keyUp", key="Enter", code="Enter", windowsVirtualKeyCode=13)
            else:
                self.call("Input.dispatchKeyEvent", type="char", text=one)

    def show_as(self, width: int, scheme: str, height: int = 600) -> None:
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=width < 600)
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def picture(self, path: str) -> None:
        with open(path, "wb") as f:
            f.write(base64.b64decode(self.call("Page.captureScreenshot")["data"]))
