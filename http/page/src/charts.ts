/** The bundle with Chart.js. */
import { Chart, Filler, LinearScale, LineController, LineElement, PointElement, Tooltip } from "chart.js/chart.mjs";

import type { Measure, Usage } from "./api/types";
import { dateTime } from "./format";

Chart.register(Filler, LinearScale, LineController, LineElement, PointElement, Tooltip);

export interface Graph {
  title: string;
  lines: { measure: Measure; label: string }[];
  format: (value: number) => string;
  /** The vertical axis ends at this value times a power of two. */
  scaleMin: number;
}

interface Point { x: number; y: number }

/** Interrupts the line where steps are missing. */
function pointsOf(usage: Usage, measure: Measure): Point[] {
  return usage.time.flatMap((x, n) => {
    const point = { x, y: usage[measure][n] ?? NaN };
    return x - (usage.time[n - 1] ?? x) > usage.step ? [{ x: x - usage.step, y: NaN }, point] : [point];
  });
}

/** Returns an axis with ticks at round local times. */
function timeAxis(usage: Usage, text: object): object {
  const length = usage.to - usage.from;
  const isWeek = length > 86_400;
  const step = isWeek ? 86_400 : length / 4;
  const offset = new Date().getTimezoneOffset() * 60;
  const first = Math.ceil((usage.from - offset) / step) * step + offset;
  return {
    type: "linear", min: usage.from, max: usage.to, grid: { display: false, drawBorder: false },
    afterBuildTicks: (axis: { ticks: object[] }) => axis.ticks = Array.from({ length: length / step }, (_, n) => ({ value: first + n * step })),
    ticks: { ...text, maxRotation: 0, callback: (x: number) => isWeek ? dateTime((x + 3_600) * 1000).slice(5, 10) : dateTime(x * 1000).slice(11, 16) },
  };
}

/** Draws a graph in the colors of the current theme, and returns a function that removes the graph. */
export function draw(canvas: HTMLCanvasElement, graph: Graph, usage: Usage): () => void {
  const style = getComputedStyle(canvas);
  const color = (name: string): string => style.getPropertyValue(name).trim();
  const peak = Math.max(graph.scaleMin, ...graph.lines.flatMap((line) => usage[line.measure]));
  const max = graph.scaleMin * 2 ** Math.ceil(Math.log2(peak / graph.scaleMin));
  const datasets = graph.lines.map(({ measure, label }, n) => {
    const data = pointsOf(usage, measure);
    const isAlone = (at: number): boolean => isNaN(data[at - 1]?.y ?? NaN) && isNaN(data[at + 1]?.y ?? NaN);
    return {
      label, data, fill: n === 0, borderWidth: 1.5, borderDash: n === 0 ? [] : [4, 2], clip: 3,
      borderColor: color(`--line-${n}`), backgroundColor: `${color(`--line-${n}`)}26`, pointRadius: data.map((_, at) => isAlone(at) ? 2 : 0),
    };
  });
  const callbacks = {
    title: ([item]: { raw: Point }[]) => item ? dateTime(item.raw.x * 1000) : "",
    label: (item: { raw: Point; dataset: { label: string } }) => `${item.dataset.label}: ${graph.format(item.raw.y)}`,
  };
  const text = { color: color("--muted"), font: { family: style.fontFamily, size: 11 } };
  const ticks = { ...text, stepSize: max / 2, callback: graph.format };
  const chart = new Chart(canvas, {
    type: "line", data: { datasets },
    options: {
      animation: false, maintainAspectRatio: false, interaction: { mode: "index", intersect: false }, plugins: { tooltip: { callbacks } },
      scales: { x: timeAxis(usage, text), y: { min: 0, max, ticks, grid: { color: color("--border"), drawBorder: false } } },
    },
  });
  return () => chart.destroy();
}
