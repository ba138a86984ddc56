type Child = Node | string | null | false | undefined;
type Property = string | boolean | ((event: Event) => void);

/** Creates an HTML element with children. Strings become text nodes: the web UI never parses HTML. */
export function el(tag: string, properties: Record<string, Property> = {}, ...children: Child[]): HTMLElement {
  const made = document.createElement(tag);
  for (const [name, value] of Object.entries(properties)) {
    if (typeof value === "function") made.addEventListener(name, value);
    else if (typeof value === "boolean") made.toggleAttribute(name, value);
    else made.setAttribute(name, value);
  }
  for (const child of children) if (child) made.append(child);
  return made;
}

/** Creates a status label with a symbol, a colour and text, so that it is readable without any one of them. */
export function mark(isGood: boolean, text: string): HTMLElement {
  return el("span", { class: isGood ? "good" : "bad" }, el("span", { class: "sign", "aria-hidden": "true" }, isGood ? "✓" : "✕"), text);
}

/** Creates a table. On small screens each row becomes a card whose cells are labelled with their column. */
export function table(columns: string[], rows: Child[][]): HTMLElement {
  const cell = (child: Child, n: number): HTMLElement =>
    el("td", columns[n] ? { "data-of": columns[n] ?? "" } : { class: "act" }, child);
  return el("div", { class: "wide" }, el("table", { class: "folds" },
    el("thead", {}, el("tr", {}, ...columns.map((name) => el("th", {}, name)))),
    el("tbody", {}, ...rows.map((row) => el("tr", {}, ...row.map(cell))))));
}

/** Asks the user to confirm a disruptive action in a dialog. Resolves to true if the user confirms. */
export function confirmAction(question: string, verb: string): Promise<boolean> {
  return new Promise((decide) => {
    const asked = el("dialog", {}, el("p", {}, question), el("div", { class: "row" },
      el("button", { click: () => asked.close("yes") }, verb),
      el("button", { click: () => asked.close(), autofocus: true }, "Cancel"))) as HTMLDialogElement;
    asked.addEventListener("close", () => {
      asked.remove();
      decide(asked.returnValue === "yes");
    });
    document.body.append(asked);
    asked.showModal();
  });
}

/** Remembers the focused element, and returns a function that restores the focus after a redraw. */
export function saveFocus(): () => void {
  const nameOf = (e: Element): string => [e.tagName, e.textContent, e.closest("tr")?.querySelector("a")?.href].join();
  const was = document.activeElement;
  if (!was || was === document.body) return () => undefined;
  const name = nameOf(was);
  const cursor = was instanceof HTMLInputElement ? was.selectionStart : null;
  return () => {
    if (was.isConnected) return;
    const now = Array.from(document.querySelectorAll<HTMLElement>("a, button, input")).find((e) => nameOf(e) === name);
    now?.focus({ preventScroll: true });
    if (now instanceof HTMLInputElement) now.setSelectionRange(cursor, cursor);
  };
}

export function size(bytes: number): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  let at = 0;
  for (; bytes >= 1024 && at + 1 < units.length; ++at) bytes /= 1024;
  return `${bytes < 10 && at > 0 ? bytes.toFixed(1) : Math.round(bytes)} ${units[at]}`;
}
