import { Store } from "./store";

const system = matchMedia("(prefers-color-scheme: dark)");
const storageKey = "muster-theme";

export const isDark = new Store(false);

function apply(): void {
  const theme = localStorage.getItem(storageKey) ?? (system.matches ? "dark" : "light");
  document.documentElement.dataset["theme"] = theme;
  isDark.set(theme === "dark");
}

/** Switching back to the system's theme makes the page follow the system again. */
export function toggleTheme(): void {
  if (isDark.get() === system.matches) localStorage.setItem(storageKey, isDark.get() ? "light" : "dark");
  else localStorage.removeItem(storageKey);
  apply();
}

system.addEventListener("change", apply);
apply();
