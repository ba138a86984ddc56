muster_library(muster_host SOURCES net_interfaces.cpp background.cpp tree.cpp machine.cpp personalities.cpp devices.cpp LINKS muster_storage)

muster_library(muster_host_net
  SOURCES net/netns.cpp net/programs.cpp net/netlink.cpp net/links.cpp net/routes.cpp net/qdiscs.cpp net/nftables.cpp net/connections.cpp
          net/daemon_program.cpp net/firewall_watch.cpp
  LINKS muster_process muster_files PkgConfig::MNL)
