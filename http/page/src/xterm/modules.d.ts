/** The parts of Debian's node-xterm that are used here. xterm.cmake maps these module names to the installed files. */
declare module "xterm-core" {
  export class Terminal {
    constructor(options: { cursorBlink?: boolean; fontSize?: number });
    readonly cols: number;
    readonly rows: number;
    open(inside: HTMLElement): void;
    write(output: string): void;
    focus(): void;
    // These methods exist only in xterm.js 3.
    on(event: "data", handler: (typed: string) => void): void;
    destroy(): void;
    // These methods exist only in xterm.js 5.
    onData(handler: (typed: string) => void): void;
    loadAddon(addon: object): void;
    dispose(): void;
  }
}

declare module "xterm3-fit" {
  export function fit(terminal: import("xterm-core").Terminal): void;
}

declare module "xterm5-fit" {
  export class FitAddon {
    fit(): void;
  }
}

declare module "xterm5-canvas" {
  export class CanvasAddon {}
}

/** The adapter for the installed version of xterm.js: either xterm3.ts or xterm5.ts. */
declare module "installed-xterm" {
  export function openEmulator(screen: HTMLElement, onInput: (typed: string) => void): import("./emulator.js").Emulator;
}
