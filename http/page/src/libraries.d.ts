/** The parts of Debian's libjs-chart.js and spice-html5 that are used here. Neither package has type declarations. */
declare module "chart.js/chart.mjs" {
  export class Chart {
    static register(...parts: object[]): void;
    constructor(canvas: HTMLCanvasElement, config: { type: "line"; data: object; options: object });
    destroy(): void;
  }
  export const Filler: object, LinearScale: object, LineController: object, LineElement: object, PointElement: object, Tooltip: object;
}

declare module "spice-html5/main.js" {
  export class SpiceMainConn {
    constructor(options: { uri: string; password: string; screen_id: string; onerror: (error: unknown) => void });
    stop(): void;
  }
  export function sendCtrlAltDel(connection: SpiceMainConn): void;
}
