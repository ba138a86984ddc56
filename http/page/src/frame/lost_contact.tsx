import type { Member } from "../api/types";
import { Notice } from "../components/basics";
import { dateTime, duration } from "../format";
import { useNow } from "../state/clock";
import { lastAnswer } from "../state/contact";
import { server } from "../state/events";
import { useStore } from "../state/store";

const linksShownMax = 10;

/** Says how old the page is, and links to the same view on the other members. */
export function LostContact({ members }: { members: Member[] }): JSX.Element {
  const answeredAt = useStore(lastAnswer);
  const own = useStore(server)?.environment?.server_name;
  const others = members.filter(({ name, address }) => name !== own && address)
    .sort((a, b) => Number(b.reachable) - Number(a.reachable)).slice(0, linksShownMax);
  const hrefOf = ({ address }: Member): string => `https://${address}${location.pathname}${location.hash}`;
  return <div className="lost-contact"><Notice tone="bad">
    The member that serves this page does not answer, so the page is out of date.
    Its last answer was at {dateTime(answeredAt).split(" ")[1]}<span aria-hidden="true">, {duration(useNow() - answeredAt)} ago</span>. The page keeps trying.{" "}
    Every other member also serves the web UI{others.map((member, n) => <span key={member.name}>{n ? ", " : ": "}<a href={hrefOf(member)}>{member.name}</a></span>)}.
  </Notice></div>;
}
