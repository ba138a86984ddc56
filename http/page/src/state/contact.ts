/** Notices when the member that serves the page falls silent. After a power cut or a freeze, its connections stay open. */
import { abortReads, ApiError, getText, socketUrl } from "../api/client";
import { Store } from "./store";

export const isSilent = new Store(false);
/** When the member last answered a probe, in milliseconds since the epoch. */
export const lastAnswer = new Store(Date.now());

const probeEveryMs = 2_000;
const secondProbeAfterMs = 2_000;
const silentAfterMs = 6_000;

/** Returns whether the member answers a request that needs neither a quorum nor another member. */
function answersRequest(signal: AbortSignal): Promise<boolean> {
  return getText("/1.0/access?consistency=stale", signal)
    .then(() => true, (error: unknown) => error instanceof ApiError && error.status > 0 && error.status < 500);
}

/** Slow requests can occupy all six connections of the browser. A WebSocket does not wait for them. */
function acceptsSocket(signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => {
      const socket = new WebSocket(socketUrl("/1.0/events?type=lifecycle&all-projects=true"));
      socket.addEventListener("open", () => resolve(true));
      signal.addEventListener("abort", () => socket.close());
    }, secondProbeAfterMs);
    signal.addEventListener("abort", () => {
      clearTimeout(timer);
      resolve(false);
    });
  });
}

async function probe(): Promise<boolean> {
  const end = new AbortController();
  const deadline = setTimeout(() => end.abort(), silentAfterMs);
  const bySocket = acceptsSocket(end.signal);
  const hasAnswered = await Promise.race([answersRequest(end.signal).then((isAnswered) => isAnswered || bySocket), bySocket]);
  clearTimeout(deadline);
  end.abort();
  return hasAnswered;
}

/** @param onReturn is called when the member answers again */
export async function watchMember(onReturn: () => void): Promise<void> {
  if (!document.hidden) {
    const hasAnswered = await probe();
    if (hasAnswered) lastAnswer.set(Date.now());
    if (hasAnswered && isSilent.get()) {
      abortReads();  // they may wait on connections that the member has forgotten
      onReturn();
    }
    isSilent.set(!hasAnswered);
  }
  setTimeout(watchMember, isSilent.get() || document.hidden ? 500 : probeEveryMs, onReturn);
}
