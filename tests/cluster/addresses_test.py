"""Servers whose address becomes another while they run. Needs root."""
import unittest

from hosts import LINK, Hosts
from loopback import wait_for


def name_third(cluster, ip):
    for host in cluster.hosts:
        host.replace_file("/etc/hosts", f"127.0.0.1 localhost\n{ip} third.test\n")


def give(m, ip):
    """Another address, and nothing of the old one."""
    m.run("ip", "addr", "del", f"{m.host_address}/24", "dev", "eth0")
    m.run("ip", "addr", "add", f"{ip}/24", "dev", "eth0")
    m.host_address = ip


class Addresses(unittest.TestCase):
    def test_a_server_is_found_where_it_is_now(self):
        with Hosts(0) as c:
            first, second, third = (c.add_host() for _ in range(3))
            second.advertised, third.advertised = "eth0", "third.test"
            name_third(c, third.host_address)
            for host in c.hosts:
                c.join(host)
            url = lambda name: first.unix().get(f"/1.0/cluster/members/{name}").metadata["url"]
            self.assertEqual(url("n2"), f"https://{LINK}.2:{second.port}")
            give(second, f"{LINK}.22")
            wait_for(lambda: url("n2") == f"https://{LINK}.22:{second.port}", 40)
            self.assertEqual(second.tls().get("/1.0").status, 200)

            name_third(c, f"{LINK}.33")
            give(third, f"{LINK}.33")
            wait_for(lambda: "which now uses third.test" in third.log_text(), 40)
            self.assertEqual(third.tls().get("/1.0").status, 200)

            # Both are reached by each other, and by nobody else.
            first.kill()
            wait_for(lambda: second.unix().ask("POST", "/1.0/profiles", {"name": "p"}).status in (201, 409), 40)
            wait_for(lambda: third.unix().get("/1.0/profiles/p").status == 200)

    def test_it_is_said_what_to_do(self):
        with Hosts(2) as c:
            c.members[1].run("ip", "addr", "del", f"{LINK}.2/24", "dev", "eth0")
            wait_for(lambda: "or with --address INTERFACE:PORT" in c.members[1].log_text(), 40)


if __name__ == "__main__":
    unittest.main()
