/** What is used here of Debian's node-xterm, which comes without types. */
declare module "xterm" {
  export class Terminal {
    constructor(options: { cursorBlink?: boolean; fontSize?: number });
    readonly cols: number;
    readonly rows: number;
    open(inside: HTMLElement): void;
    write(said: string): void;
    on(event: "data", take: (typed: string) => void): void;
    focus(): void;
    destroy(): void;
  }
}

declare module "xterm/lib/addons/fit/fit" {
  import { Terminal } from "xterm";
  export function fit(shown: Terminal): void;
}
