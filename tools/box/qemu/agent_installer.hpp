#pragma once

namespace muster::instances::vms {

/// The file install.sh beside the agent, for guests that were not built for Incus. The service
/// copies the agent at each start, because its files change with the member and the configuration.
/// The copy needs its own tmpfs, because /run is often mounted with noexec.
inline constexpr const char* agent_installer = R"script(#!/bin/sh
set -eu
if [ "$(id -u)" != 0 ] || [ ! -d /run/systemd/system ]; then
  echo "Cannot install the agent: run this script as root, in a guest with systemd" >&2
  exit 1
fi
cat >/etc/incus-agent-start <<'END'
set -eu
files=/run/incus_agent source=/run/incus_agent_source
mkdir -p $files $source
mountpoint -q $files || mount -t tmpfs -o mode=0700,size=50M tmpfs $files
mount -r -t iso9660 LABEL=incus-agent $source || mount -r -t 9p -o trans=virtio config $source
cp -f $source/* $files
umount $source
cd $files
exec $files/incus-agent
END
cat >/etc/systemd/system/incus-agent.service <<'END'
[Unit]
Description=Guest agent of muster

[Service]
ExecStart=/bin/sh /etc/incus-agent-start
Restart=on-failure
RestartSec=5

[Install]
WantedBy=multi-user.target
END
systemctl enable incus-agent.service
echo "The agent starts at the next boot. To start it now, run: systemctl start incus-agent"
)script";

}  // namespace muster::instances::vms
