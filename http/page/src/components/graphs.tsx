import { useEffect, useRef, useState } from "react";

import { messageOf } from "../api/client";
import type { Usage } from "../api/types";
import { loadBundle } from "../bundles";
import type { Graph } from "../charts";
import { bytes, cpus, listOf } from "../format";
import { Loadable, useResource } from "../state/resources";
import { Store, useStore } from "../state/store";
import { isDark } from "../state/theme";
import { Card, Empty, Loaded, Notice, Parent, Toggle } from "./basics";

const rate = (amount: number): string => `${bytes(amount)}/s`;
const graphs: Graph[] = [
  { title: "CPU", format: (amount) => `${cpus(amount)} CPUs`, scaleMin: 62_500, lines: [{ measure: "cpu", label: "Used" }] },
  { title: "Memory", format: bytes, scaleMin: 1 << 20, lines: [{ measure: "memory", label: "Used" }] },
  { title: "Disk", format: rate, scaleMin: 2048, lines: [{ measure: "disk_written", label: "Write" }, { measure: "disk_read", label: "Read" }] },
  { title: "Network", format: rate, scaleMin: 2048, lines: [{ measure: "network_received", label: "In" }, { measure: "network_sent", label: "Out" }] },
];
const period = new Store("hour");

function Figure({ graph, usage }: { graph: Graph; usage: Usage }): JSX.Element {
  const canvas = useRef<HTMLCanvasElement>(null);
  const [charts, setCharts] = useState<typeof import("../charts")>();
  const [error, setError] = useState("");
  useEffect(() => void loadBundle("charts").then(setCharts, (failure) => setError(messageOf(failure))), []);
  useEffect(() => canvas.current ? charts?.draw(canvas.current, graph, usage) : undefined, [charts, usage, useStore(isDark)]);
  const peaks = graph.lines.map(({ label, measure }) => `${label}: peak ${graph.format(Math.max(...usage[measure]))}`);
  return <figure>
    <figcaption><h3>{graph.title}</h3><div>{peaks.map((text, n) => <span key={n} className={`legend line-${n}`}>{text}</span>)}</div></figcaption>
    {error ? <Notice tone="bad">{error}</Notice> : <div className="plot"><canvas ref={canvas} role="img" aria-label={`${graph.title}. ${peaks.join(". ")}`} /></div>}
  </figure>;
}

export function useUsage(path: string | false): Loadable<Usage> {
  const range = useStore(period);
  return useResource<Usage>(path && `${path}${path.includes("?") ? "&" : "?"}period=${range}`,
    { ignoresEvents: true, pollMs: (usage) => usage?.time.length ? 30_000 : 5_000 });
}

export function UsageCard({ path, children }: { path: string } & Parent): JSX.Element {
  const ranges = <Toggle label="Period" options={{ hour: "Hour", day: "Day", week: "Week" }} value={useStore(period)} onChange={(range) => period.set(range)} />;
  return <Card title="Usage" actions={ranges}>
    {children}
    <Loaded from={useUsage(path)}>{(usage) => <>
      {usage.time.length === 0 ? <Empty>No samples in this period. The graphs begin about a minute after a start.</Empty>
        : <div className="graphs">{graphs.map((graph) => <Figure key={graph.title} graph={graph} usage={usage} />)}</div>}
      {usage.step > 60 && usage.time.length > 0 && <small>Each point is an average of {usage.step / 60} minutes, so short peaks appear lower.</small>}
      {Object.keys(usage.problems).length > 0 && <p className="muted">
        The graphs may lack samples from {listOf(Object.entries(usage.problems).map(([name, problem]) => `${name} (${problem})`), 3)}.</p>}
    </>}</Loaded>
  </Card>;
}
