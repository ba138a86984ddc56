import { openEmulator } from "installed-xterm";

import { begin, pathOf, socket } from "./server.js";

interface Channels {
  fds: Record<string, string>;
}

const shell = ["sh", "-c", "command -v bash >/dev/null && exec bash -l || exec sh -l"];

/** Attaches a terminal to a new shell in the instance, or to its console. Returns a function that closes the session. */
export async function attach(screen: HTMLElement, i: { name: string; project: string }, kind: string,
  mayTakeOver: () => Promise<boolean>): Promise<() => void> {
  // Buffer input typed before the WebSocket opens: a command that lost its beginning would be a
  // different command.
  let early = "";
  let send = (typed: string): void => void (early += typed);
  const emulator = openEmulator(screen, (typed) => send(typed));
  const shown = emulator.terminal;
  emulator.fit();
  const size = { width: shown.cols, height: shown.rows };
  const asked = kind === "console" ? { type: "console", ...size }
    : { command: shell, interactive: true, "wait-for-websocket": true, environment: { TERM: "xterm-256color", HOME: "/root" }, ...size };
  const path = pathOf(i, kind === "console" ? "/console" : "/exec");
  const session = await begin<Channels>(path, asked).catch(async (why: Error) => {
    if (!why.message.includes("Force is required") || !(await mayTakeOver())) throw why;
    return begin<Channels>(path, { ...asked, force: true });
  });
  const open = (name: string): WebSocket =>
    socket(`/1.0/operations/${session.id}/websocket?secret=${encodeURIComponent(session.metadata.fds[name] ?? "")}`);
  const data = open("0");
  const control = open("control");
  data.binaryType = "arraybuffer";
  const reader = new TextDecoder();
  data.addEventListener("message", (said: MessageEvent<ArrayBuffer | string>) =>
    shown.write(typeof said.data === "string" ? said.data : reader.decode(said.data, { stream: true })));
  data.addEventListener("close", () => shown.write("\r\n[ended]\r\n"));
  const writer = new TextEncoder();
  data.addEventListener("open", () => {
    send = (typed) => void (data.readyState === WebSocket.OPEN && data.send(writer.encode(typed)));
    if (early) send(early);
  });
  const resized = (): void => {
    emulator.fit();
    const now = { width: String(shown.cols), height: String(shown.rows) };
    if (control.readyState === WebSocket.OPEN) control.send(JSON.stringify({ command: "window-resize", args: now }));
  };
  addEventListener("resize", resized);
  shown.focus();
  return () => {
    removeEventListener("resize", resized);
    data.close();
    control.close();
    emulator.close();
  };
}
