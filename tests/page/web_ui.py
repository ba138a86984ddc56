"""Operates muster's web UI as a person does: with the mouse and the keyboard, on controls that are visible and enabled."""
import json
import subprocess

from browser import Browser
from loopback import wait_for

WATCH = """window.problems = [];
addEventListener('securitypolicyviolation', e => problems.push(`${e.violatedDirective} ${e.blockedURI}`));
addEventListener('error', e => problems.push(e.message));
addEventListener('unhandledrejection', e => problems.push(String(e.reason)));"""
FIND = """((name, within) => {
  const root = document.querySelector('dialog') ?? document;
  const places = within ? [...root.querySelectorAll('tr, li, nav, form, .toolbar')].filter(e => e.innerText.includes(within)) : [root];
  return places.flatMap(place => [...place.querySelectorAll('a, button, input, select, summary')]).find(e =>
    !e.disabled && e.checkVisibility() && (e.ariaLabel ?? (e.labels?.[0] ?? e).innerText).trim() === name);
})"""
# Returns where to click. The page may move the control before the click arrives, so a click that misses is suppressed and reported.
AIM = """(target => {
  if (!target) return null;
  target.scrollIntoView({block: 'center'});
  window.hasHit = false;
  window.guard?.abort();
  window.guard = new AbortController();
  addEventListener('click', e => (hasHit = target.contains(e.target)) || (e.preventDefault(), e.stopPropagation()),
                   {capture: true, once: true, signal: guard.signal});
  const [box] = target.getClientRects();
  return {x: box.x + box.width / 2, y: box.y + box.height / 2};
})"""
KEY_CODES = {"Tab": 9, "Enter": 13, "Escape": 27, " ": 32, "F9": 120, "/": 191}


class WebUi(Browser):
    """A browser that is logged in to a member through `muster page`."""

    def __init__(self, member):
        super().__init__()
        self.proxy = subprocess.Popen(member.muster_command("page"), stdout=subprocess.PIPE, text=True)
        self.proxy.stdout.readline()
        self.login_url = self.proxy.stdout.readline().strip()
        self.call("Page.enable")
        self.call("Page.addScriptToEvaluateOnNewDocument", source=WATCH)
        self.open(self.login_url)
        self.wait_text("voters reachable", 60)

    def __exit__(self, *failure):
        self.proxy.kill()
        self.proxy.wait()
        super().__exit__(*failure)

    def go(self, path):
        self.value(f"new Promise(done => {{ location.hash = {json.dumps('#/' + path)}; setTimeout(done, 50); }})")

    def wait_until(self, condition, deadline_s=40):
        try:
            return wait_for(condition, deadline_s, 0.1)
        except AssertionError as late:
            raise AssertionError(f"Timed out while the page shows {self.text()!r}") from late

    def offers(self, name, within=""):
        return self.value(f"!!{FIND}({json.dumps(name)}, {json.dumps(within)})")

    def click_at(self, x, y):
        for kind in ("mousePressed", "mouseReleased"):
            self.call("Input.dispatchMouseEvent", type=kind, x=x, y=y, button="left", clickCount=1)

    def click(self, name, within=""):
        """Clicks the control with this name in the open dialog, or else on the page. `within` is text of the control's row."""
        def has_hit():
            if point := self.value(f"{AIM}({FIND}({json.dumps(name)}, {json.dumps(within)}))"):
                self.click_at(**point)
            return point and self.value("hasHit")
        self.wait_until(has_hit)

    def fill(self, label, text):
        self.click(label)
        self.value("document.activeElement.select()")
        self.call("Input.insertText", text=text)

    def choose(self, label, option):
        self.wait_until(lambda: self.value(f"""(list => {{
          const option = [...list?.options ?? []].find(o => o.text === {json.dumps(option)});
          return option && (option.selected = true) && list.dispatchEvent(new Event('change', {{bubbles: true}}));
        }})({FIND}({json.dumps(label)}))"""))

    def press(self, key):
        text = "\r" if key == "Enter" else key if len(key) == 1 else ""
        code = KEY_CODES.get(key) or ord(key.upper())
        self.call("Input.dispatchKeyEvent", type="keyDown", key=key, text=text, windowsVirtualKeyCode=code)
        self.call("Input.dispatchKeyEvent", type="keyUp", key=key, windowsVirtualKeyCode=code)

    def focused(self):
        return self.value("(e => (e.ariaLabel ?? (e.labels?.[0] ?? e).innerText).trim())(document.activeElement)")

    def tab_to(self, name):
        self.wait_until(lambda: self.offers(name))
        for _ in range(100):
            if self.focused() == name:
                return
            self.press("Tab")
        raise AssertionError(f"Tab does not reach {name!r}")

    def wait_task(self, title, outcome="done"):
        """Waits for the outcome of an action, dismisses its notification, and returns the notification's text."""
        def ended():
            text = self.value("document.querySelector('.tasks').innerText")
            return f"{title}: " in text and text
        text = self.wait_until(ended, 120)
        self.value("document.querySelectorAll('.tasks button').forEach(b => b.click())")
        assert f"{title}: {outcome}" in text, text
        return text

    def problems(self):
        """Returns and forgets the script errors and the violations of the content security policy."""
        return self.value("problems.splice(0)")
