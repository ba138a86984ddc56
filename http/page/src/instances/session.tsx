/** A terminal, the text console, or the screen of a VM. */
import { KeyboardEvent, useEffect, useRef, useState } from "react";

import { messageOf } from "../api/client";
import type { Named } from "../api/types";
import { loadBundle } from "../bundles";
import { Card, Notice } from "../components/basics";
import { Dialog, openDialog } from "../components/dialog";

interface Connection { close(): void; sendCtrlAltDel?(): void }

let lastAreaId = 0;

export function Session({ instance, kind }: { instance: Named; kind: "terminal" | "console" | "screen" }): JSX.Element {
  const frame = useRef<HTMLDivElement>(null);
  const reconnect = useRef<HTMLButtonElement>(null);
  const [attempt, setAttempt] = useState({ force: false });
  const [connection, setConnection] = useState<Connection>();
  const [problem, setProblem] = useState("");
  useEffect(() => {
    const area = Object.assign(document.createElement("div"), { id: `session-${++lastAreaId}` });
    let isCurrent = true;
    frame.current?.append(area);
    setProblem("");
    const onEnd = (): void => void (isCurrent && setProblem("The connection has ended."));
    const attached: Promise<Connection> = kind === "screen" ? loadBundle("screen").then(({ attach }) => attach(area, instance, onEnd))
      : loadBundle("terminal").then(({ attach }) => attach(area, instance, { kind, force: attempt.force }, onEnd));
    attached.then(setConnection, (error) => {
      if (!isCurrent) return;
      setProblem(messageOf(error));
      if (messageOf(error).includes("Force is required")) {
        openDialog(<Dialog title="Take over the console?" verb="Take over" onSubmit={() => setAttempt({ force: true })}>
          <p>Another client is connected to the console of {instance.name}, and will be disconnected.</p>
        </Dialog>);
      }
    });
    return () => {
      isCurrent = false;
      area.hidden = true;
      document.body.append(area);  // spice-html5 looks for the element while it disconnects
      void attached.then((open) => open.close(), () => undefined).finally(() => area.remove());
    };
  }, [attempt]);
  // The guest receives Tab and Escape. Modifier keys are avoided, because the guest would miss their release.
  const releaseKeyboard = (event: KeyboardEvent): void => {
    if (event.key !== "F9" || event.shiftKey || event.ctrlKey || event.altKey) return;
    event.stopPropagation();
    reconnect.current?.focus();
  };
  const confirmKeys = <Dialog title="Send Ctrl+Alt+Del?" verb="Send" onSubmit={() => connection?.sendCtrlAltDel?.()}><p>Most Linux systems reboot.</p></Dialog>;
  return <Card>
    <div className="heading"><small>Click below to type. F9 returns the keyboard to this page.</small><div className="buttons">
      {kind === "screen" && <button disabled={!connection || !!problem} onClick={() => openDialog(confirmKeys)}>Ctrl+Alt+Del</button>}
      <button ref={reconnect} onClick={() => setAttempt({ force: false })}>Reconnect</button>
    </div></div>
    {problem && <Notice tone="bad">{problem}</Notice>}
    <div ref={frame} className={kind === "screen" ? "session vga" : "session text"} role="group" aria-label={`${kind} of ${instance.name}`} onKeyDownCapture={releaseKeyboard} />
  </Card>;
}
