import type { Terminal } from "xterm-core";

/** An open terminal emulator, whichever version of xterm.js provides it. */
export interface Emulator {
  terminal: Pick<Terminal, "cols" | "rows" | "write" | "focus">;
  /** Resizes the terminal to fill its HTML element. */
  fit(): void;
  close(): void;
}

export const options = { cursorBlink: true, fontSize: 14 };
