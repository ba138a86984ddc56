"""Runs the guests of stock_guests.py on three isolated servers."""
import json
import unittest

import stock_guests
from loopback import wait_for
from vm_cluster import BIOS, BOOT_S, VmCluster
from vm_features_test import Features  # noqa: F401  (runs with each QEMU of this trial)

UEFI = ["-c", "limits.memory=384MiB", "-c", "security.secureboot=false"]
MOVES = ["-c", "migration.stateful=true"]
VARIABLE = "/sys/firmware/efi/efivars/Note-12345678-1234-1234-1234-123456789abc"
# Without "noda", a TPM counts each power cut as a guessed password, and locks the secret after the third.
SEAL = f"""set -e; cd /run; tpm2_createprimary -Q -G ecc -c parent
printf sesame | tpm2_create -Q -a "fixedtpm|fixedparent|userwithauth|noda" -C parent -i - -c sealed
tpm2_evictcontrol -Q -c sealed 0x81000005; printf '\\007\\0\\0\\0kept' >{VARIABLE}"""


class StockGuests(unittest.TestCase):
    def start_cluster(self, image=None):
        file = image and stock_guests.image(image)  # needs the network, which the cluster's namespace lacks
        self.cluster = self.enterContext(VmCluster(3))
        self.incus = self.cluster.incus
        self.incus("network", "create", "lan", "--type=ovn", "ipv4.address=10.92.0.1/24", "ipv6.address=none")
        if image:
            self.incus("image", "import", file, "--alias", "stock")

    def create(self, *options):
        self.incus("init", "stock", "v1", "--vm", "-n", "lan", "--target", "n2", "-d", "root,size=512MiB", *options, given="")

    def start(self, name="v1"):
        self.incus("start", name)
        self.cluster.wait_agent(name)

    def inside(self, script):
        return self.cluster.inside("v1", script)

    def test_installed_agent_starts_at_boot(self):
        self.start_cluster("debian")
        self.create(*BIOS, "-c", "limits.memory=320MiB")
        self.start()
        self.inside("mount /dev/disk/by-label/incus-agent /mnt && cd /mnt && ./install.sh && echo installed >/note && sync")
        self.incus("restart", "--force", "v1")
        wait_for(lambda: self.incus.run("file", "pull", "v1/note", "-").stdout == "installed\n", 240, 1)  # only muster's agent transfers files

    def test_qemu_guest_agent_serves_exec_addresses_freeze_and_shutdown(self):
        self.start_cluster("debian")
        self.create(*BIOS, *MOVES, "-c", "limits.memory=320MiB")
        self.start()
        done = self.incus.run("exec", "v1", "--cwd", "/etc", "--env", "A=$b c", "--", "sh", "-c", 'cat; pwd; echo "$A" >&2; exit 3', given="typed\n")
        self.assertEqual((done.returncode, done.stdout, done.stderr), (3, "typed\n/etc\n", "$b c\n"))
        self.assertEqual([self.incus("exec", "v1", *where, "pwd", given="") for where in ([], ["--cwd=/"])], ["/root\n", "/\n"])
        self.assertIn("only as root", self.cluster.refusal("exec", "v1", "--user", "1", "id"))
        self.assertIn("need muster-agent", self.cluster.refusal("file", "pull", "v1/etc/passwd", "-"))
        wait_for(lambda: self.incus("list", "v1", "-c4", "-fcsv") == "10.92.0.2 (enp5s0)\n", 60, 0.5)
        self.assertEqual(self.cluster.shown("v1", "/state")["hardware"]["agent"], "qemu-guest-agent")
        self.incus("move", "v1", "--target", "n3")
        self.cluster.wait_agent("v1", 30)
        self.cluster.create_vault()
        for word in ("first", "second"):
            self.inside(f"echo 0 >/proc/sys/vm/dirty_writeback_centisecs; echo {word} >/unsynced")
            self.cluster.muster("vault", "run", "nas")
        self.assertEqual(self.inside("touch /thawed; journalctl --sync; journalctl | grep -c '[g]uest-fsfreeze called'"), "2")
        self.assertNotIn("without freezing", self.incus("info", "v1", "--show-log"))
        self.incus("stop", "v1", "--timeout", "50")
        self.cluster.muster("vault", "restore", "nas", "v1", "--as", "restored")
        self.start("restored")
        self.assertEqual(self.cluster.inside("restored", "cat /unsynced"), "second")

    def test_tpm_secret_and_uefi_variable_survive_a_move_restores_and_a_failover(self):
        def assert_kept(name="v1"):
            self.cluster.wait_agent(name)
            self.assertEqual(self.cluster.inside(name, f"tpm2_unseal -c 0x81000005 && cat {VARIABLE} | tail -c 4"), "sesamekept")
            return self.cluster.qemu(name, "query-vm-generation-id")["guid"]
        self.start_cluster("debian")
        self.create(*UEFI, *MOVES)
        self.incus("config", "device", "add", "v1", "tpm", "tpm")
        self.start()
        self.inside(SEAL)
        first = assert_kept()
        self.incus("move", "v1", "--target", "n3")
        self.assertEqual(assert_kept(), first)
        self.incus("snapshot", "create", "v1", "sealed")
        self.inside("tpm2_evictcontrol -Q -c 0x81000005; ! tpm2_unseal -c 0x81000005")
        self.incus("snapshot", "restore", "v1", "sealed")
        restored = assert_kept()
        self.incus("snapshot", "delete", "v1", "sealed")
        self.incus("config", "set", "cluster.healing_threshold=10", "cluster.offline_threshold=11")
        self.incus("config", "set", "v1", "cluster.replicas=1", "cluster.healing=replica")
        self.cluster.sync_replica("v1")
        wait_for(lambda: "volatile.healing.guarded" in self.cluster.shown("v1")["config"], 60, 0.2)
        self.cluster[2].power_off()
        wait_for(lambda: self.cluster.owner("v1") is not self.cluster[2], 90, 0.3)
        self.assertEqual(len({first, restored, assert_kept()}), 3)
        wait_for(lambda: [read["method"] for read in self.cluster.shown("v1", "/state")["disk_reads"].values()] == ["dirty bitmap"], 180, 1)
        self.cluster.create_vault()
        self.cluster.muster("vault", "run", "nas")
        self.incus("delete", "-f", "v1")
        self.cluster.muster("vault", "restore", "nas", "v1", "--as", "restored")
        self.incus("export", "restored", f"{self.cluster.folder}/export.tar", "--compression", "none")
        self.incus("import", f"{self.cluster.folder}/export.tar", "imported")
        self.incus("start", "imported")
        assert_kept("imported")

    def test_a_guest_without_udev_gets_its_agent_by_9p_and_its_watchdog_resets_it(self):
        self.start_cluster("no-udev")
        self.create(*BIOS, *MOVES, "-c", "hardware.watchdog=true", "-c", "limits.cpu=0-0")
        self.start()
        self.assertEqual(self.incus("exec", "v1", "only-here", given=""), "found\n")
        self.assertEqual(self.incus("exec", "v1", "--env", "PATH=/bin", "--", "sh", "-c", "echo $PATH", given=""), "/bin\n")
        self.assertIn(self.cluster.shown("v1")["config"]["volatile.cloud-init.instance-id"], self.inside("cat /var/lib/cloud/seed/*/meta-data"))
        self.assertEqual(list(self.cluster.shown("v1", "/state")["hardware"]["cpu_affinity"].values()), ["0"])
        self.incus("storage", "volume", "create", "default", "stick", "--type=block", "size=8MiB", "--target", "n2")
        self.incus("config", "device", "add", "v1", "stick", "disk", "pool=default", "source=stick", "io.bus=usb")
        wait_for(lambda: self.inside("ls /dev/sdb; true"), 30, 0.3)
        self.inside("echo on-usb >/dev/sdb; sync")
        self.incus("move", "v1", "--target", "n3")
        self.cluster.wait_agent("v1")
        self.assertEqual(self.inside("head -n 1 /dev/sdb"), "on-usb")
        self.incus("config", "device", "remove", "v1", "stick")
        boot = self.cluster.boot_id("v1")
        self.inside("watchdog -T 2 -t 1 /dev/watchdog; sleep 1; killall -9 watchdog")
        wait_for(lambda: "the watchdog has reset" in self.incus("info", "v1", "--show-log"), 60, 0.5)
        self.cluster.wait_agent("v1")
        self.assertNotEqual(self.cluster.boot_id("v1"), boot)

    def test_a_guest_without_virtio_boots_from_each_bus_and_gets_an_address_through_each_nic(self):
        def wait_for_address(driver):
            wait_for(lambda: any("inet 10.92.0.2/24" in line and line.strip().endswith(driver)
                                 for line in self.incus("console", "v1", "--show-log").splitlines()), BOOT_S, 0.5)
        self.start_cluster("no-virtio")
        self.create(*UEFI, *MOVES, "-c", "image.os=Windows")
        self.incus("start", "v1")
        wait_for_address("e1000")
        self.assertEqual(self.cluster.shown("v1", "/state")["hardware"]["devices"]["root"]["bus"], "sata")
        self.incus("move", "v1", "--target", "n3")
        wait_for_address("e1000")
        self.incus("config", "set", "v1", "security.csm=true")
        for bus, nic, driver in (("sata", "e1000e", "e1000e"), ("usb", "rtl8139", "8139cp"), ("lsi", "pcnet", "pcnet32"), ("pvscsi", "vmxnet3", "vmxnet3"),
                                 ("megasas", "e1000", "e1000"), ("mptsas", "e1000", "e1000")):
            with self.subTest(bus=bus, nic=nic):
                self.incus.run("stop", "-f", "v1")
                self.incus("config", "device", "set", "v1", "root", f"io.bus={bus}")
                self.incus("config", "device", "set", "v1", "eth0", f"io.bus={nic}")
                self.incus("start", "v1")
                wait_for_address(driver)

    def test_doctor_passes_and_then_names_a_member_without_ovmf(self):
        def doctor():
            done = self.cluster[0].muster("doctor", "--vm", "--format", "json", timeout=900)
            self.assertEqual(self.incus("list", "-fcsv"), "")
            return done.returncode, json.loads(done.stdout)["findings"]
        self.start_cluster()
        code, findings = doctor()
        self.assertEqual((code, [one["level"] for one in findings if one["check"] == "vm.move"]), (0, ["ok"] * 3), findings)
        self.cluster[1].run("mount", "-t", "tmpfs", "none", "/usr/share/OVMF")
        code, findings = doctor()
        error, = (one["message"] for one in findings if one["level"] == "error")
        self.assertRegex(error, "^n2: .*install the Debian package ovmf")
        self.assertEqual(code, 2)
