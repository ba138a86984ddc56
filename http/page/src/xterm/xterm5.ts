/** The emulator of xterm.js 5, as in Debian 13 and later. */
import { Terminal } from "xterm-core";
import { CanvasAddon } from "xterm5-canvas";
import { FitAddon } from "xterm5-fit";

import { Emulator, options } from "./emulator.js";

export function openEmulator(screen: HTMLElement, onInput: (typed: string) => void): Emulator {
  const terminal = new Terminal(options);
  const fitter = new FitAddon();
  terminal.loadAddon(fitter);
  // Use the canvas renderer: the default renderer writes inline styles, which the
  // Content-Security-Policy forbids. The addon's own dispose() would restore that renderer, and
  // throws while the terminal is being disposed.
  terminal.loadAddon(Object.assign(new CanvasAddon(), { dispose() {} }));
  terminal.open(screen);
  terminal.onData(onInput);
  return { terminal, fit: () => fitter.fit(), close: () => terminal.dispose() };
}
