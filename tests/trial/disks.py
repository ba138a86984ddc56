"""The disks of the trial's servers."""
import fcntl
import os
import struct

from hosts import run

EXT4_IOC_SHUTDOWN, WITHOUT_LOG_FLUSH = 0x8004587D, 2


class Disk:
    """An ext4 file system in a sparse file."""

    def __init__(self, mount_point, file, size_gib):
        self.mount_point, self.file = mount_point, file
        run("mkfs.ext4", "-q", "-m0", "-E", "lazy_journal_init=1,lazy_itable_init=1", file, f"{size_gib}G")
        self.mount()
        os.rmdir(f"{mount_point}/lost+found")

    def mount(self):
        """Uses a new loop device, because other namespaces may still have the file system from before a power cut."""
        device = run("losetup", "--find", "--show", self.file).strip()
        run("mount", "--mkdir", "-o", "nobarrier,noinit_itable", device, self.mount_point)
        run("losetup", "--detach", device)  # takes effect at the last unmount

    def stop_writing(self):
        """Drops all data that is not synced. Every later access fails."""
        top = os.open(self.mount_point, os.O_RDONLY)
        fcntl.ioctl(top, EXT4_IOC_SHUTDOWN, struct.pack("I", WITHOUT_LOG_FLUSH))
        os.close(top)
