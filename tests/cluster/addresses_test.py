"""Servers whose address becomes another while they run. Needs root."""
import os
import unittest

from apart import Apart, ApartMember, sh
from loopback import wait_for


class NamedMember(ApartMember):
    """Given an interface or a name as its address."""
    given = None

    @property
    def address(self):
        return f"{self.given or self.ip}:{self.port}"


class Moving(Apart):
    """n2 has the address of its interface, n3 a name; all look names up in one file."""

    def __init__(self):
        self.given = {"n2": "eth0", "n3": "third.test"}
        super().__init__()

    def member(self, name):
        self.names = os.path.join(self.folder, "hosts")
        if not os.path.exists(self.names):
            self.name_third("10.77.0.3")
        m = NamedMember(self.folder, name)
        m.given = self.given.get(name)
        m.prefix = ["unshare", "--mount", "sh", "-ec", f'mount --bind {self.names} /etc/hosts; exec "$@"', "-"]
        return m

    def host(self, m, number):
        with_names = m.prefix
        super().host(m, number)
        m.prefix += with_names

    def name_third(self, ip):
        with open(self.names, "w") as f:
            f.write(f"127.0.0.1 localhost\n{ip} third.test\n")

    def give(self, m, ip):
        """Another address, and nothing of the old one."""
        inside = m.prefix[:2]
        sh(*inside, "ip", "addr", "del", f"{m.ip}/24", "dev", "eth0")
        sh(*inside, "ip", "addr", "add", f"{ip}/24", "dev", "eth0")
        m.ip = ip


class Addresses(unittest.TestCase):
    def test_a_server_is_found_where_it_is_now(self):
        with Moving() as c:
            first, second, third = c.members
            url = lambda name: first.unix().get(f"/1.0/cluster/members/{name}").metadata["url"]
            self.assertEqual(url("n2"), f"https://10.77.0.2:{second.port}")
            c.give(second, "10.77.0.22")
            wait_for(lambda: url("n2") == f"https://10.77.0.22:{second.port}", 40)
            self.assertEqual(second.tls().get("/1.0").status, 200)

            c.name_third("10.77.0.33")
            c.give(third, "10.77.0.33")
            wait_for(lambda: "which now uses third.test" in third.log_text(), 40)
            self.assertEqual(third.tls().get("/1.0").status, 200)

            # Both are reached by each other, and by nobody else.
            first.kill()
            wait_for(lambda: second.unix().ask("POST", "/1.0/profiles", {"name": "p"}).status in (201, 409), 40)
            wait_for(lambda: third.unix().get("/1.0/profiles/p").status == 200)

    def test_it_is_said_what_to_do(self):
        with Apart(2) as c:
            sh(*c.members[1].prefix, "ip", "addr", "del", "10.77.0.2/24", "dev", "eth0")
            wait_for(lambda: "or with --address INTERFACE:PORT" in c.members[1].log_text(), 40)


if __name__ == "__main__":
    unittest.main()
