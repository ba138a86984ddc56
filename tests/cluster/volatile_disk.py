"""Provides a disk that loses its unsynced data in a power cut."""
import fcntl
import os
import struct

from hosts import run

EXT4_IOC_SHUTDOWN, WITHOUT_LOG_FLUSH = 0x8004587D, 2
LOOP_SET_STATUS64, LOOP_GET_STATUS64 = 0x4C04, 0x4C05
LOOP_INFO_BYTES, SIZE_LIMIT_OFFSET = 232, 32  # of struct loop_info64


class Disk:
    """An ext4 file system in a sparse file."""

    def __init__(self, mount_point, file, size_gib):
        self.mount_point, self.file = mount_point, file
        run("mkfs.ext4", "-q", "-m0", "-E", "lazy_journal_init=1,lazy_itable_init=1", file, f"{size_gib}G")
        self.mount()
        os.rmdir(f"{mount_point}/lost+found")

    def mount(self):
        """Uses a new loop device, because other namespaces may still have the file system from before a power cut."""
        self.device = run("losetup", "--find", "--show", self.file).strip()
        run("mount", "--mkdir", "-o", "nobarrier,noinit_itable", self.device, self.mount_point)
        run("losetup", "--detach", self.device)  # takes effect at the last unmount

    def stop_writing(self):
        """Drops all data that is not synced. Every later access fails."""
        top = os.open(self.mount_point, os.O_RDONLY)
        fcntl.ioctl(top, EXT4_IOC_SHUTDOWN, struct.pack("I", WITHOUT_LOG_FLUSH))
        self.shrink_device()
        os.close(top)

    def shrink_device(self):
        """The old mount writes cached metadata until its last user is gone. That would corrupt the file system under the next mount."""
        with open(self.device, "rb") as device:
            status = bytearray(LOOP_INFO_BYTES)
            fcntl.ioctl(device, LOOP_GET_STATUS64, status)
            struct.pack_into("Q", status, SIZE_LIMIT_OFFSET, 512)  # ext4 never writes its first sector
            fcntl.ioctl(device, LOOP_SET_STATUS64, status)
