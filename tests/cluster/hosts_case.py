"""Provides the base class for tests of networks on isolated servers."""
import contextlib
import unittest

from hosts import Hosts
from loopback import wait_for


class HostsTest(unittest.TestCase):
    """Base class for tests that share one cluster. Objects created through its methods are deleted after each test."""
    host_count = 1

    @classmethod
    def setUpClass(cls):
        cls.cluster = Hosts(cls.host_count)
        cls.addClassCleanup(cls.cluster.close)
        cls.outside, cls.n1 = cls.cluster.outside, cls.cluster[0]

    @property
    def api(self):
        return self.cluster.api

    def delete_later(self, url):
        """Deletes the object at `url` after the test, if the object exists then."""
        def delete():
            if self.api.get(url).status != 404:
                self.api.done("DELETE", url)
        self.addCleanup(delete)

    def create(self, collection, body, project="default"):
        """Creates an object, and returns its URL."""
        url = f"{collection}/{body.get('name') or body['listen_address']}?project={project}"
        self.delete_later(url)
        self.api.done("POST", f"{collection}?project={project}", body)
        return url

    def overlay(self, config=None):
        return self.create("/1.0/networks", {"name": "lan", "type": "ovn", "config": {"ipv4.address": "10.7.0.1/24", "ipv4.nat": "true", **(config or {})}})

    def bridge(self, config=None):
        return self.create("/1.0/networks", {"name": "br0", "config": {"ipv4.address": "10.20.0.1/24", "ipv4.nat": "true", **(config or {})}})

    def acl(self, name, ingress=(), egress=()):
        """Creates an ACL that allows the TCP ports listed in `ingress` and `egress`."""
        rules = lambda ports: [{"action": "allow", "state": "enabled", "protocol": "tcp", "destination_port": str(port)} for port in ports]
        return self.create("/1.0/network-acls", {"name": name, "ingress": rules(ingress), "egress": rules(egress)})

    def forward(self, network, address, ports=(), target=None):
        """Creates a network forward from `address` to `target` for the given TCP ports, or for all ports if `ports` is empty."""
        return self.create(f"/1.0/networks/{network}/forwards", {
            "listen_address": address, "config": {"target_address": target} if target and not ports else {},
            "ports": [{"protocol": "tcp", "listen_port": str(port), "target_address": target} for port in ports]})

    def launch(self, name, host, network, nic=None, ports=(), project="default"):
        try:
            container = self.cluster.launch(name, host, network, nic, project)
        finally:
            if self.cluster.containers and self.cluster.containers[-1].name == name:
                self.addCleanup(self.cluster.containers[-1].delete)
        for port in ports:
            container.serve(port)
        return container

    def serve(self, namespace, *ports):
        for port in ports:
            namespace.serve(port)
        self.addCleanup(namespace.stop_services)

    def eventually(self, actual, expected, deadline_s=30):
        """Waits until the function `actual` returns `expected`."""
        with contextlib.suppress(AssertionError):
            wait_for(lambda: actual() == expected, deadline_s, 0.1)
            return
        self.assertEqual(actual(), expected, f"warnings: {[(one['location'], one['last_message']) for one in self.cluster.warnings()]}")
