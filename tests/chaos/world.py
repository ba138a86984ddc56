"""Three members, each an isolated server with a small disk and a clock of its own."""
import contextlib
import os
import signal
import subprocess

from hosts import Hosts, HostWithClock, run

DISK_MIB = 512


class Server(HostWithClock):
    def __init__(self, folder, number):
        super().__init__(folder, number)
        self.ballast = os.path.join(self.dir, "ballast")
        self.is_paused = False
        self.heals_until_strict = 0  # while its disk is full, and until it surely has seen that, it may stop
        os.mkdir(self.dir, 0o711)
        run("mount", "-t", "tmpfs", "-o", f"size={DISK_MIB}m,mode=711", "chaos", self.dir)

    def boot(self):
        super().boot()
        self._nft("table inet chaos {\n set deaf { type ipv4_addr; }\n"
                  " chain hear { type filter hook input priority 0; ip saddr @deaf drop; }\n"
                  " chain loss { type filter hook input priority 1; }\n}\n")
        return self

    def _nft(self, text):
        self.run("nft", "-f", "-", text=text)

    # --- faults ---------------------------------------------------------------------------------------

    def hear_nothing_of(self, others):
        """Drops what comes from them; what goes to them still does."""
        self._nft(f"add element inet chaos deaf {{ {', '.join(o.host_address for o in others)} }}")

    def lose(self, percent):
        """Drops so many of the packets that come."""
        self._nft(f"add rule inet chaos loss numgen random mod 100 < {percent} drop")

    def heal_network(self):
        self._nft("flush set inet chaos deaf\nflush chain inet chaos loss")

    def pause(self):
        if self.is_running():
            self.process.send_signal(signal.SIGSTOP)
            self.is_paused = True

    def go_on(self):
        if self.is_paused and self.is_running():
            self.process.send_signal(signal.SIGCONT)
        self.is_paused = False

    def fill_disk(self):
        """Not a byte is left."""
        self.heals_until_strict = 2
        with contextlib.suppress(OSError), open(self.ballast, "wb", buffering=0) as f:
            while True:
                f.write(bytes(1 << 20))

    def empty_disk(self):
        if os.path.exists(self.ballast):
            os.unlink(self.ballast)


class World(Hosts):
    def __init__(self, forgetful=False):
        super().__init__(3, {"MUSTER_TEST_STORAGE": "forgetful"} if forgetful else None, Server)
        self.stopped_by_themselves = 0
        self.wait_voters(3)

    def heal(self):
        """Everything works again, and who had stopped runs."""
        for m in self.members:
            m.heal_network()
            m.go_on()
            m.empty_disk()
            m.clock.set_ahead(0)
        for m in self.members:
            m.heals_until_strict = max(0, m.heals_until_strict - 1)
            if not m.is_running():
                self.stopped_by_themselves += m.process.poll() != -signal.SIGKILL
                m.start(env=self.env)

    def unexpected_ends(self):
        """Members that have ended without anybody having ended them, or without a word."""
        ended = [m for m in self.members if m.process.poll() not in (None, -signal.SIGKILL)]
        return [m for m in ended if not (m.heals_until_strict and "this member stops: " in m.log_text())]

    def monitors(self):
        """How many containers run, by their monitors."""
        found = subprocess.run(["pgrep", "-c", "-f", f"lxc monitor.*{self.folder}"], capture_output=True,
                               text=True, check=False)
        return int(found.stdout or 0)
