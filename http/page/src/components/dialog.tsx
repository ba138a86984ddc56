/** Modal dialogs and their fields. The browser's <dialog> keeps the focus inside, and returns it afterwards. */
import { FormEvent, Fragment, InputHTMLAttributes, ReactNode, useId, useLayoutEffect, useRef, useState } from "react";

import { messageOf } from "../api/client";
import { refreshAll } from "../state/resources";
import { Store, useStore } from "../state/store";
import { runTask } from "../state/tasks";
import { Notice, Parent } from "./basics";

const current = new Store<JSX.Element | null>(null);
let opened = 0;

export function openDialog(dialog: JSX.Element): void {
  current.set(<Fragment key={++opened}>{dialog}</Fragment>);
}

export function DialogOutlet(): JSX.Element | null {
  return useStore(current);
}

addEventListener("hashchange", () => current.set(null));

/** Returns the trimmed value of a field; "" for a checkbox that is off. */
export type Values = (name: string) => string;

interface DialogProps extends Parent {
  title: string;
  /** The label of the confirming button. A dialog without a verb only informs. */
  verb?: string;
  isDestructive?: boolean;
  isReady?: boolean;
  /** If this function fails, the dialog stays open and shows the error. */
  onSubmit?: (value: Values) => unknown;
}

export function Dialog({ title, verb, isDestructive, isReady = true, onSubmit, children }: DialogProps): JSX.Element {
  const element = useRef<HTMLDialogElement>(null);
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState("");
  useLayoutEffect(() => {
    const dialog = element.current;
    dialog?.showModal();
    return () => dialog?.close();
  }, []);
  const close = (): void => void (element.current && current.set(null));
  const submit = async (event: FormEvent<HTMLFormElement>): Promise<void> => {
    event.preventDefault();
    if (isBusy) return;
    const form = new FormData(event.currentTarget);
    const own = current.get();
    setBusy(true);
    setError("");
    try {
      await onSubmit?.((name) => String(form.get(name) ?? "").trim());
      if (current.get() === own) close();
    } catch (failure) {
      setError(messageOf(failure));
      if (!element.current) runTask(title, () => Promise.reject(failure));  // the user has closed the dialog meanwhile
    }
    setBusy(false);
    refreshAll(true);
  };
  return <dialog ref={element} onClose={close} aria-labelledby="dialog-title"><form onSubmit={(event) => void submit(event)}>
    <h2 id="dialog-title">{title}</h2>
    {children}
    <div className="footer">
      {error && <Notice tone="bad">{error}</Notice>}
      <div className="buttons">
        <button type="button" onClick={close}>{verb && !isBusy ? "Cancel" : "Close"}</button>
        {verb && <button className={isDestructive ? "primary danger" : "primary"} disabled={!isReady} aria-disabled={isBusy}>{isBusy ? "Working…" : verb}</button>}
      </div>
    </div>
  </form></dialog>;
}

type InputProps = { label: string; hint?: ReactNode } & InputHTMLAttributes<HTMLInputElement>;

export function Field({ label, hint, ...input }: InputProps): JSX.Element {
  const id = useId();
  return <div className="field">
    <label htmlFor={id}>{label}</label>
    <input id={id} autoComplete="off" autoCapitalize="off" spellCheck={false} aria-describedby={hint ? `${id}hint` : undefined} {...input} />
    {hint && <small id={`${id}hint`}>{hint}</small>}
  </div>;
}

export function Checkbox({ label, ...input }: InputProps): JSX.Element {
  return <label className="checkbox"><input type="checkbox" {...input} />{label}</label>;
}

/** A value, or a value with its label. */
export type Option = string | [string, string];

export function Select({ label, options, onChange, ...select }:
  { label: string; options: Option[]; name?: string; value?: string; defaultValue?: string; required?: boolean; onChange?: (value: string) => void }): JSX.Element {
  const id = useId();
  return <div className="field">
    <label htmlFor={id}>{label}</label>
    <select id={id} onChange={(event) => onChange?.(event.target.value)} {...select}>
      {options.map((option) => typeof option === "string" ? [option, option] : option).map(([value, text]) => <option key={value} value={value}>{text}</option>)}
    </select>
  </div>;
}
