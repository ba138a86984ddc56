/** The emulator of xterm.js 3, as in Debian 12. */
import { Terminal } from "xterm-core";
import { fit } from "xterm3-fit";

import { Emulator, options } from "./emulator.js";

export function openEmulator(screen: HTMLElement, onInput: (typed: string) => void): Emulator {
  const terminal = new Terminal(options);
  terminal.open(screen);
  terminal.on("data", onInput);
  return { terminal, fit: () => fit(terminal), close: () => terminal.destroy() };
}
