"""Operations that set groups of rarely used configuration keys. Later restarts, moves, failovers and vault restores then run with these keys.

The values have an effect, but leave the workload and its traffic alone. Keys that need special hardware or kernel features have their own trials.
"""
from ..user import operation
from .instances import INSTANCE, running_vm
from .maintenance import require_current_release
from .networks import NETWORK, connected_container, update_nic

INTERCEPTED = ("bpf", "bpf.devices", "mknod", "mount", "mount.shift", "sched_setscheduler", "setxattr", "sysinfo")
CONTAINER = {"limits.memory.oom_priority": "100", "security.guestapi.images": "true", "security.protection.shift": "true",
             "security.syscalls.deny": "acct errno 1", "security.syscalls.deny_compat": "true", "security.syscalls.intercept.mount.allowed": "ramfs",
             **{f"security.syscalls.intercept.{call}": "true" for call in INTERCEPTED}}
VM = {"security.agent.metrics": "false", "agent.nic_config": "true", "security.iommu": "true", "raw.qemu.scriptlet": "def qemu_hook(instance, stage): pass",
      **{f"raw.qemu.qmp.{stage}": '[{"execute": "query-status"}]' for stage in ("early", "pre-start", "post-start")}}
VM_DISK = {"limits.max": "1GB", "limits.max.burst": "2GB", "limits.max.burst.length": "2s", "size.state": "1GiB"}
NIC = {"attached": "true", "limits.priority": "3", "security.acls.default.egress.logged": "true", "security.acls.default.ingress.logged": "true"}
NETWORKS = {"bridge": {"bridge.multicast_snooping": "false", "ipv4.firewall": "true", "ipv6.nat.order": "after", "ipv4.dhcp.expiry": "1h30m"},
            "ovn": {"ipv6.dhcp": "true", "ipv6.ra": "true"}}


def restart_with(user, key, changes):
    require_current_release(user)
    user.do(user.update(user.in_state(key, "Stopped"), changes))
    return user.change_power(key, "start")


@operation("instance-set-rare-keys", "", f"PUT {INSTANCE}/state")
def set_container_keys(user):
    return restart_with(user, user.container(), {"config": CONTAINER})


@operation("vm-set-rare-keys", "vms", f"PUT {INSTANCE}/state")
def set_vm_keys(user):
    key = running_vm(user)
    return restart_with(user, key, {"config": VM, "devices": {"root": {**user.inventory[key]["expanded_devices"]["root"], **VM_DISK}}})


@operation("nic-set-rare-keys", "networks", f"PUT {INSTANCE}")
def set_nic_keys(user):
    require_current_release(user)
    return update_nic(user, connected_container(user), NIC)


@operation("network-set-rare-keys", "networks", f"PUT {NETWORK}")
def set_network_keys(user):
    require_current_release(user)
    key = user.need("network", lambda key, shown: shown["type"] in NETWORKS)
    return user.update(key, {"config": NETWORKS[user.inventory[key]["type"]]})


@operation("instance-add-tmpfs", "", f"PUT {INSTANCE}")
def add_tmpfs(user):
    require_current_release(user)
    disk = {"type": "disk", "source": "tmpfs:", "path": "/memory", "size": "4MiB", "initial.mode": "0700", "attached": user.choose("true", "false")}
    return user.update(user.container(), {"devices": {"memory": disk}})
