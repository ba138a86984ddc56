/** The bundle with xterm.js. */
import { openEmulator } from "installed-xterm";

import { begin, Channels, channelUrl, instancePath } from "./api/client";
import type { Named } from "./api/types";

const shell = ["sh", "-c", "command -v bash >/dev/null && exec bash -l || exec sh -l"];

/** Attaches a terminal to a new shell in the instance, or to its console. */
export async function attach(screen: HTMLElement, instance: Named, { kind, force }: { kind: string; force: boolean },
  onEnd: () => void): Promise<{ close(): void }> {
  // Buffer input typed before the WebSocket opens: a command that lost its beginning would be a
  // different command.
  let early = "";
  let send = (typed: string): void => void (early += typed);
  const emulator = openEmulator(screen, (typed) => send(typed));
  const shown = emulator.terminal;
  emulator.fit();
  const size = { width: shown.cols, height: shown.rows };
  const asked = kind === "console" ? { type: "console", force, ...size }
    : { command: shell, interactive: true, "wait-for-websocket": true, environment: { TERM: "xterm-256color", HOME: "/root" }, ...size };
  const session = await begin<Channels>(instancePath(instance, kind === "console" ? "/console" : "/exec"), asked).catch((error: unknown) => {
    emulator.close();
    throw error;
  });
  const open = (name: string): WebSocket => new WebSocket(channelUrl(session, name));
  const data = open("0");
  const control = open("control");
  data.binaryType = "arraybuffer";
  const reader = new TextDecoder();
  data.addEventListener("message", (said: MessageEvent<ArrayBuffer | string>) =>
    shown.write(typeof said.data === "string" ? said.data : reader.decode(said.data, { stream: true })));
  data.addEventListener("close", onEnd);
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
  const close = (): void => {
    removeEventListener("resize", resized);
    data.close();
    control.close();
    emulator.close();
  };
  return { close };
}
