"""Checks UEFI variables, NBD exports and QEMU overrides with the client of Incus 7.0. The VMs are empty, and are not on the member that is asked."""
import base64
import contextlib
import json
import re
import ssl
import subprocess
import unittest
from pathlib import Path

from incus_test import INCUS
from loopback import wait_for
from vm_cluster import BIOS, BOOT_S, SMALL, VmCluster

GLOBAL = "8be4df61-93ca-11d2-aa0d-00e098032b8c"
OWN = "11111111-2222-3333-4444-555555555555"
ATTRIBUTES = ["NON_VOLATILE", "BOOTSERVICE_ACCESS", "RUNTIME_ACCESS"]
FIRMWARE_MENU = "Fv(7cb8bdc9-f8eb-4f34-aaea-3ee4af6516a1)/FvFile(462caa21-7614-4503-836e-8ab6f4662331)"
NVRAM = "/1.0/instances/v1/nvram"
MIB = 1 << 20
SCRIPTLET = """
def qemu_hook(instance, stage):
    if stage == "config":
        set_qemu_cmdline(get_qemu_cmdline() + ["-object", "iothread,id=" + instance.name])
        set_qemu_conf(get_qemu_conf() + [{"name": 'object "conf"', "entries": {"qom-type": "iothread"}}])
    else:
        object_add(id=stage, **{"qom-type": "iothread"})
        log_info(stage, " ", run_command("query-status")["running"], " ", len(run_qmp({"execute": "query-iothreads"})["return"]))
"""
NVRAM_SCRIPTLET = f"""
def qemu_hook(instance, stage):
    if stage == "config":
        set_nvram_var("efi-global-variable", "Timeout", {{"data": 7, "attributes": {ATTRIBUTES}}})
        set_raw_nvram_var("{OWN}", "Copy", get_raw_nvram_var("{GLOBAL}", "Timeout"), attributes=3)
        unset_nvram_var("{GLOBAL}", "PK")
    if stage == "early":
        log_warn([get_nvram_var("{GLOBAL}", "Timeout").data, has_nvram_var("{GLOBAL}", "PK"), list_nvram_vars("{OWN}")])
"""


def output(*command: str, given: bytes = b"") -> bytes:
    return subprocess.run(command, input=given, stdout=subprocess.PIPE, check=True, timeout=120).stdout


class LowLevel(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = VmCluster(2)
        cls.addClassCleanup(cls.cluster.__exit__, None)
        cls.certificate, cls.key = Path(cls.cluster.folder, "ca.crt"), Path(cls.cluster.folder, "ca.key")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=Own CA", "-out", cls.certificate, "-keyout", cls.key],
                       check=True, capture_output=True)

    def setUp(self):
        self.api = self.cluster[0].unix(60)

    def incus(self, command, *more):
        return self.cluster.incus(*command.split(), *more, given="")

    def refusal(self, command, *more):
        return self.cluster.refusal(*command.split(), *more)

    def create(self, *options, name="v1"):
        self.incus(f"init {name} --empty --vm -d root,size=16MiB --target n2", *options)
        self.addCleanup(self.incus, f"delete -f {name}")

    def qemu_io(self, name, is_root, command):
        """Accesses a disk through the guest's device."""
        device, = (one["qdev"] for one in self.cluster.qemu(name, "query-block")
                   if not one["inserted"]["ro"] and (one["inserted"]["node-name"] == "root") == is_root)
        self.assertEqual(self.cluster.qemu(name, "human-monitor-command", **{"command-line": f'qemu-io -d {device} "{command}"'}), "")

    @contextlib.contextmanager
    def exported(self, command):
        words = [INCUS, *command.split(), "--address=127.0.0.1:0"]
        with subprocess.Popen(words, env=self.cluster.incus.env, stdout=subprocess.PIPE, text=True) as client:
            try:
                yield "nbd://" + client.stdout.readline().split()[-1]
            finally:
                client.kill()

    @contextlib.contextmanager
    def connected(self, url):
        with subprocess.Popen(["qemu-io", "-r", "-f", "raw", url], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as client:
            self.assertEqual(client.stdout.read(8), b"qemu-io>")
            yield

    def upgrade_error(self, path):
        return self.api.get(path, headers={"Upgrade": "nbd", "Connection": "Upgrade"}).json["error"]

    def dirty_ranges(self, url, bitmap):
        return [(one["offset"], one["length"]) for one in json.loads(output("nbdinfo", "--json", f"--map=qemu:dirty-bitmap:{bitmap}", url)) if one["type"]]

    def test_the_firmware_boots_the_entry_that_a_bulk_update_has_written(self):
        self.create(*SMALL, "-c", "security.secureboot=false")
        entry = {"active": True, "force_reconnect": False, "hidden": False, "category": "boot", "description": "mine", "paths": [[FIRMWARE_MENU]]}
        changes = {"Boot0042": {"data": entry, "attributes": ATTRIBUTES}, "BootNext": {"data": "Boot0042", "attributes": ATTRIBUTES}}
        self.assertEqual(self.api.ask("PATCH", NVRAM, {GLOBAL: {**changes, "Timeout": {"data": "x", "attributes": ATTRIBUTES}}}).status, 400)
        self.assertEqual(self.api.get(NVRAM).metadata, [])
        self.api.done("PATCH", NVRAM, {GLOBAL: changes})
        self.incus("start v1")
        wait_for(lambda: b'starting Boot0042 "mine"' in self.api.get("/1.0/instances/v1/console").body, BOOT_S, 0.5)
        variables = self.api.get(f"{NVRAM}?recursion=2").metadata[GLOBAL]
        self.assertEqual((variables["Boot0042"]["data"], "BootNext" in variables), (entry, False))
        self.assertRegex(variables["Boot0001"]["data"]["paths"][0][0], r"^PciRoot\(0x0\)/Pci\(0x1,0x1\)/Pci\(0x0,0x0\)/Scsi")
        self.assertEqual([name for name in variables["BootOrder"]["data"] + ["ConOut"] if "data" not in variables[name]], [])
        self.assertIn("stop it first", self.refusal("low-level nvram unset v1 Boot0042"))
        self.incus("stop -f v1")
        self.api.done("PATCH", NVRAM, {GLOBAL: {"Boot0042": None}})
        self.assertNotIn("Boot0042", self.incus("low-level nvram list v1"))

    def test_uefi_variables_are_edited_and_a_repair_restores_the_initial_ones(self):
        self.create(*SMALL, "-c", f"initial.nvram-binary.{OWN}.First=3:aGk", "-c", f"initial.secureboot.pk={self.certificate.read_text()}",
                    "-c", f"initial.nvram.{GLOBAL}.Timeout=" + json.dumps({"data": 9, "attributes": ATTRIBUTES}, indent=1))
        self.assertIn("Own CA", self.incus("low-level secureboot list v1 pk"))
        self.incus(f"low-level secureboot add v1 db {self.certificate}")
        for owner in ("Own CA", "Microsoft"):
            self.assertIn(owner, self.incus("low-level secureboot list v1 db"))
        self.incus(f"low-level nvram set v1 {OWN}:Second=00ff --format=hex --attributes=39 --timestamp=1700000000")
        raw = self.api.get(f"{NVRAM}/{OWN}/Second", headers={"Accept": "application/octet-stream"})
        self.assertEqual((raw.body, raw.headers["X-Incus-attributes"], raw.headers["X-Incus-timestamp"]), (b"\0\xff", "39", "1700000000"))
        self.incus(f"low-level nvram unset v1 {OWN}:First")
        self.assertEqual(self.api.get(f"{NVRAM}/{OWN}").metadata, [f"{NVRAM}/{OWN}/Second"])
        self.assertEqual(self.api.ask("PUT", f"{NVRAM}/{GLOBAL}/Timeout", {"data": 1, "attributes": ATTRIBUTES}, {"If-Match": "old"}).status, 412)
        self.assertIn("delete some", self.api.ask("PUT", f"{NVRAM}/{OWN}/Big", bytes(300_000), {"Content-Type": "application/octet-stream"}).json["error"])
        self.assertIn("not valid PEM", self.refusal("config set v1 initial.secureboot.db=x"))
        file, = Path(self.cluster[1].root + self.cluster[1].dir).glob("containers/i*[0-9]/*/OVMF_VARS_4M.ms.fd")
        file.write_bytes(bytes(file.stat().st_size))
        self.assertIn("rebuild-nvram", self.refusal("low-level nvram list v1"))
        self.incus("low-level repair v1 rebuild-nvram")
        self.assertEqual(self.api.get(f"{NVRAM}/{OWN}?recursion=1").metadata, {"First": {"attributes": ATTRIBUTES[:2], "binary": "aGk="}})
        self.assertEqual(self.api.get(f"{NVRAM}/{GLOBAL}/Timeout").metadata["data"], 9)

    def test_a_volume_is_written_over_nbd_and_its_bitmap_shows_later_writes(self):
        volume = "/1.0/storage-pools/default/volumes/virtual-machine/v1"
        export = "storage volume nbd default virtual-machine/v1"
        self.create(*BIOS)
        with self.exported(export + " --writable") as url:
            output("qemu-io", "-f", "raw", url, "-c", "write -P 65 0 512")
        with self.exported(export) as url, self.connected(url):
            self.assertIn("exported over NBD", self.refusal("start v1"))
        wait_for(lambda: self.cluster.incus.run("start", "v1").returncode == 0, 60)
        self.assertIn("be stopped", self.upgrade_error(f"{volume}/nbd?writable=1"))
        self.api.done("POST", f"{volume}/bitmaps", {"name": "monday", "granularity": 4096})
        self.qemu_io("v1", True, "write -P 66 1M 4k")
        self.assertEqual(self.api.get(f"{volume}/bitmaps/monday").metadata["count"], 4096)
        with self.exported(export) as url:
            self.assertEqual(self.dirty_ranges(url, "monday"), [(MIB, 4096)])
        with self.exported(export) as url:
            output("qemu-io", "-r", "-f", "raw", url, "-c", "read -P 65 0 512", "-c", "read -P 66 1M 4k")
        self.api.done("DELETE", f"{volume}/bitmaps/monday")
        self.assertEqual(self.api.get(f"{volume}/bitmaps").metadata, [])

    def test_a_disk_with_a_writable_nbd_session_is_not_moved(self):
        self.create(*BIOS)
        self.incus("storage volume create default written --type=block size=1MiB --target n2")
        for volume, move in (("virtual-machine/v1", "move v1 --target n1"),
                             ("written", "storage volume move default/written default/written --target n2 --destination-target n1")):
            with self.exported(f"storage volume nbd default {volume} --writable") as url, self.connected(url):
                self.assertIn("exported for writing", self.refusal(move))
            wait_for(lambda move=move: self.cluster.incus.run(*move.split()).returncode == 0, 60)

    def test_all_disks_of_a_vm_are_exported_as_they_were_at_one_instant(self):
        self.check_export_of_all_disks("default")

    def test_disks_in_a_pool_with_reflinks_are_exported_as_they_were_at_one_instant(self):
        for options in ("size=1GiB --target n1", "size=1GiB --target n2", ""):
            self.incus(f"storage create fast btrfs {options}")
        self.check_export_of_all_disks("fast")

    def check_export_of_all_disks(self, pool):
        self.create(*BIOS, "-s", pool)
        self.incus(f"storage volume create {pool} data --type=block size=4MiB --target n2")
        self.incus(f"config device add v1 data disk pool={pool} source=data dependent=true")
        self.incus("start v1")
        self.incus("low-level bitmap create v1 monday")
        self.qemu_io("v1", False, "write -P 65 1M 64k")
        with self.exported("low-level nbd v1") as url, self.connected(f"{url}/root"):
            self.qemu_io("v1", False, "write -P 66 0 2M")
            output("qemu-io", "-r", "-f", "raw", f"{url}/data", "-c", "read -P 65 1M 64k")
            self.assertEqual([self.dirty_ranges(f"{url}/{disk}", "monday") for disk in ("root", "data")], [[], [(MIB, 65536)]])
            self.assertIn("already has an NBD session", self.upgrade_error("/1.0/instances/v1/nbd"))
        with self.exported(f"storage volume nbd {pool} data") as url:
            self.assertEqual(self.dirty_ranges(url, "monday"), [(0, 2 * MIB)])

    def test_two_vms_write_to_a_block_volume_only_if_it_is_shared(self):
        self.incus("storage volume create default common --type=block size=1MiB --target n2")
        for name in ("v1", "v2"):
            self.create(*BIOS, name=name)
        self.incus("storage volume attach default common v1")
        self.incus("storage volume attach default common v2")
        self.incus("start v1")
        self.assertIn("lock", self.refusal("start v2"))
        self.incus("stop -f v1")
        self.incus("storage volume set default common security.shared=true")
        self.incus("start v1 v2")
        self.qemu_io("v1", False, "write -P 1 0 512")
        self.qemu_io("v2", False, "write -P 2 512 512")
        self.incus("storage volume copy default/common default/copied --target n2 --destination-target n2")
        with self.exported("storage volume nbd default copied") as url:
            output("qemu-io", "-r", "-f", "raw", url, "-c", "read -P 1 0 512", "-c", "read -P 2 512 512")

    def test_backups_and_replicas_of_a_shared_volume_have_the_writes_of_a_second_vm(self):
        self.incus("storage volume create default both --type=block size=16MiB security.shared=true --target n2")
        self.create(*BIOS, "-c", "cluster.replicas=1", "-c", "cluster.replicas.interval=1H")
        self.create(*BIOS, name="v2")
        self.incus("storage volume attach default both v1")
        self.incus("start v1")
        self.qemu_io("v1", False, "write -P 1 0 512")
        self.cluster.create_vault("v1")
        self.addCleanup(self.cluster.muster, "vault", "delete", "nas")
        self.cluster.muster("vault", "run", "nas")
        self.cluster.sync_replica("v1")

        self.incus("storage volume attach default both v2")
        self.incus("start v2")
        self.qemu_io("v2", False, "write -P 2 8M 512")
        with self.cluster.qemu_events("v2") as events:
            self.cluster.muster("vault", "run", "nas")
        self.assertEqual([one for one in events if one in ("STOP", "RESUME")], ["STOP", "RESUME"])
        self.qemu_io("v2", False, "write -P 3 12M 512")
        self.incus("stop -f v2")
        self.incus("storage volume detach default both v2")
        self.incus("storage volume unset default both security.shared")
        self.cluster.muster("vault", "run", "nas")
        self.cluster.muster("vault", "restore", "nas", "default/both", "--as", "restored")
        with self.exported("storage volume nbd default restored") as url:
            output("qemu-io", "-r", "-f", "raw", url, "-c", "read -P 1 0 512", "-c", "read -P 2 8M 512", "-c", "read -P 3 12M 512")
        self.cluster.sync_replica("v1")
        replica, = Path(self.cluster[0].dir).glob("**/replicas/**/files/disk")
        self.assertEqual(replica.read_bytes()[::4 * MIB], bytes([1, 0, 2, 3]))

    def test_raw_qemu_conf_changes_adds_and_removes_sections(self):
        self.create(*BIOS, "-c", 'raw.qemu.conf=[global][1]\nvalue = "0"\n\n[device "dev-qemu_rng"]\n[device "qemu_balloon"]\nfree-page-reporting = ""\n'
                                 '[device "keys"]\ndriver = "usb-kbd"\nbus = "qemu_usb.0"\n[device "qemu_gpu"]\ndriver = "bochs-display"')
        self.incus("start v1")
        tree = self.cluster.qemu("v1", "human-monitor-command", **{"command-line": "info qtree"})
        self.assertEqual([name in tree for name in ("virtio-rng", "usb-kbd", "bochs-display", "free-page-reporting = false")], [False, True, True, True])
        self.assertEqual([self.cluster.qemu("v1", "qom-get", path="/machine/acpi-device", property=f"disable_s{n}") for n in (3, 4)], [1, 0])
        self.assertIn("line 1", self.refusal("config set v1 raw.qemu.conf=nonsense"))

    def test_a_scriptlet_changes_qemu_at_each_stage(self):
        self.create(*BIOS, "-c", f"raw.qemu.scriptlet={SCRIPTLET}")
        self.incus("start v1")
        self.assertCountEqual([one["id"] for one in self.cluster.qemu("v1", "query-iothreads")], ["io-scsi", "v1", "conf", "early", "pre-start", "post-start"])
        self.assertIn("post-start True 6", self.incus("info v1 --show-log"))
        self.assertIn("qemu_hook", self.refusal("config set v1 raw.qemu.scriptlet=pass"))
        self.incus("config set v1", "raw.qemu.scriptlet=def qemu_hook(instance, stage): set_qemu_conf(get_qemu_conf())")
        self.assertIn("stage early: set_qemu_conf", self.refusal("restart -f v1"))

    def test_a_scriptlet_edits_the_nvram(self):
        self.create(*SMALL, "-c", f"raw.qemu.scriptlet={NVRAM_SCRIPTLET}")
        self.incus("start v1")
        self.assertIn('[7, False, ["Copy"]]', self.incus("info v1 --show-log"))
        self.assertEqual(base64.b64decode(self.api.get(f"{NVRAM}/{OWN}/Copy").metadata["binary"]), b"\7\0")

    def test_a_new_tpm_has_certificates_of_the_platform_ca(self):
        self.create(*BIOS)
        self.incus("config device add v1 tpm tpm")
        self.incus("config set", f"instances.tpm.platform_cert={self.certificate.read_text()}")
        self.assertIn("set both", self.refusal("start v1"))
        self.incus("config set", f"instances.tpm.platform_key={self.key.read_text()}")
        self.incus("start v1")
        state = next(Path(self.cluster.directory("v1")).glob("*/tpm/tpm2-00.permall")).read_bytes()
        found = [state[at.start():][:4 + int.from_bytes(at[1], "big")] for at in re.finditer(rb"(?s)\x30\x82(..)\x30\x82..\xa0\x03", state)]
        self.assertGreaterEqual(len(found), 2)
        for certificate in found:
            output("openssl", "verify", "-CAfile", str(self.certificate), given=ssl.DER_cert_to_PEM_cert(certificate).encode())

    def test_memory_is_saved_only_if_it_fits_into_size_state(self):
        self.create(*BIOS, "-c", "migration.stateful=true", "-d", "root,size.state=100MiB")
        self.incus("start v1")
        for command in ("stop v1 --stateful", "snapshot create v1 --stateful"):
            self.assertIn("size.state", self.refusal(command))
        self.incus("config device set v1 root size.state=200MiB")
        self.incus("stop v1 --stateful")


if __name__ == "__main__":
    unittest.main()
