"""Measures the takeover of uplink gateways and the delay of BGP routes. It prints the times, and does not judge them."""
import statistics
import time

from bgp_test import BgpTest
from hosts import run
from loopback import wait_for
from uplinks_case import REMOTE, AnswerWatch, UplinkTest


def seconds_of(action, is_done):
    began = time.monotonic()
    action()
    wait_for(is_done, 30, 0.005)
    return time.monotonic() - began


def report(what, seconds):
    print(f"\n{what}: median {statistics.median(seconds):.3f} s, longest {max(seconds):.3f} s, {len(seconds)} runs", flush=True)


class GatewayFailover(UplinkTest):
    def test_power_cuts_and_partitions_of_the_gateway(self):
        self.uplink()
        self.overlay()
        containers = {host: self.launch(f"c{host.number}", host, "lan") for host in self.members}
        for fault, count in (("power cut", 20), ("partition", 10)):
            seconds, leaders = [], 0
            for _ in range(count):
                gateway = self.gateway()
                leaders += self.n1.status()["leader"] == gateway.name
                sender = containers[next(host for host in reversed(self.members) if host is not gateway)]
                is_connected = lambda: sender.reaches(REMOTE, 80, timeout_s=0.05)
                wait_for(is_connected, 30)
                with AnswerWatch(self.outside, self.members, "172.31.9.10") as watch:
                    wait_for(lambda: watch.holders, 30)
                    if fault == "power cut":
                        seconds.append(seconds_of(gateway.power_off, is_connected))
                        self.cluster.restart(gateway)
                        containers[gateway].find().lease()
                    else:
                        seconds.append(seconds_of(lambda: run("ip", "link", "set", gateway.link, "nomaster"), is_connected))
                        run("ip", "link", "set", gateway.link, "master", "hub")
                    self.eventually(lambda: gateway.unix().get("/1.0/networks/lan?consistency=strict").status, 200)
                self.assertEqual(watch.holders, [gateway.name, self.gateway().name])
            report(f"{fault} (the gateway was the leader {leaders} times)", seconds)


class Announcement(BgpTest):
    def test_new_forward_beside_a_route_that_the_router_adds_itself(self):
        self.uplink(self.peer.keys)
        self.overlay()
        self.await_sessions()
        for what, first, add in (("new forward", 1, lambda address: self.forward("lan", address)),
                                 ("the router's own route", 101, lambda address: self.peer.command(f"global rib add {address}/32"))):
            addresses = [f"198.51.100.{first + number}" for number in range(20)]
            report(what, [seconds_of(lambda: add(address), lambda: f"{address}/32" in self.peer.paths()) for address in addresses])
