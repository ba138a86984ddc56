/** The services that the page's frame provides to the view that it currently shows. */
export interface View {
  /** Runs a long action, and shows its progress and any error to the user. */
  work(what: string, doing: () => Promise<void>): Promise<void>;
  /** Shows the cluster's state in the page header. */
  showClusterState(isGood: boolean, state: string): void;
  /** Registers a cleanup function that is called when the user navigates to another view. */
  onLeave(end: () => void): void;
}
