/** The bundle with spice-html5, which shows the screen of a virtual machine. */
import { sendCtrlAltDel, SpiceMainConn } from "spice-html5/main.js";

import { begin, Channels, channelUrl, instancePath } from "./api/client";
import type { Named } from "./api/types";

export interface Screen { close(): void; sendCtrlAltDel(): void }

/** @param area an element with an id, to which spice-html5 adds its canvas */
export async function attach(area: HTMLElement, instance: Named, onEnd: () => void): Promise<Screen> {
  const session = await begin<Channels>(instancePath(instance, "/console"), { type: "vga" });
  const control = new WebSocket(channelUrl(session, "control"));
  control.addEventListener("close", onEnd);
  const connection = new SpiceMainConn({ uri: channelUrl(session, "0"), password: "", screen_id: area.id, onerror: onEnd });
  return {
    sendCtrlAltDel: () => sendCtrlAltDel(connection),
    close() {
      control.close();
      connection.stop();
    },
  };
}
