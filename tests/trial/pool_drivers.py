"""The storage drivers that need a prepared machine. A run uses such a driver only if its name is among the features."""
PREPARED_DRIVERS = ("ceph", "cephfs", "lvm", "zfs")
STORAGE_NAME = "trial"  # the zpool, and the Ceph cluster


def prepared_drivers(user):
    return [name for name in PREPARED_DRIVERS if user.has(name)]


def member_config(driver, pool, server):
    """The servers share one kernel, so their datasets and volume groups need different names."""
    name = f"{STORAGE_NAME}-n{server.number}-{pool}"
    return {"btrfs": {"size": "2GiB"}, "lvm": {"size": "2GiB", "lvm.vg_name": name}, "zfs": {"source": f"{STORAGE_NAME}/{name}"}}.get(driver, {})


def cluster_config(driver):
    source = {"ceph": {"ceph.osd.pool_name": "disks"}, "cephfs": {"cephfs.path": "files"}}.get(driver)
    return {**source, f"{driver}.cluster_name": STORAGE_NAME, f"{driver}.user.name": "muster"} if source else {}
