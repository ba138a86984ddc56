import { ReactNode, useState } from "react";

import { Empty } from "./basics";

interface TableProps<T> {
  rows: T[];
  keyOf: (row: T) => string | number;
  /** The cells by the name of their column. A column that is false is left out. "Select" and "Actions" hold controls. */
  columns: Record<string, false | ((row: T) => ReactNode)>;
  /** Replaces the names of columns with controls. */
  headers?: Record<string, ReactNode>;
  empty?: ReactNode;
  pageSize?: number;
}

const controlClasses: Record<string, string> = { Select: "select", Actions: "actions" };

/** A table with pages. On a narrow screen, each row becomes a block whose cells are labelled with their column. */
export function Table<T>({ rows, keyOf, columns, headers = {}, empty = "None", pageSize = 50 }: TableProps<T>): JSX.Element {
  const [wantedPage, setPage] = useState(0);
  if (rows.length === 0) return <Empty>{empty}</Empty>;
  const pages = Math.ceil(rows.length / pageSize);
  const page = Math.min(wantedPage, pages - 1);
  const shown = Object.entries(columns).flatMap(([name, cell]) => cell ? [{ name, cell }] : []);
  return <>
    <table>
      <thead><tr>{shown.map(({ name }) => <th key={name} scope="col" className={controlClasses[name]}>
        {headers[name] ?? (name === "Actions" ? <span className="unseen">{name}</span> : name)}</th>)}</tr></thead>
      <tbody>{rows.slice(page * pageSize, (page + 1) * pageSize).map((row) => <tr key={keyOf(row)}>
        {shown.map(({ name, cell }) => <td key={name} data-label={name} className={controlClasses[name]}><div>{cell(row)}</div></td>)}</tr>)}</tbody>
    </table>
    {pages > 1 && <div className="buttons pages">
      <span className="muted">Page {page + 1} of {pages}</span>
      <button type="button" disabled={page === 0} onClick={() => setPage(page - 1)}>Previous</button>
      <button type="button" disabled={page === pages - 1} onClick={() => setPage(page + 1)}>Next</button>
    </div>}
  </>;
}
