muster_core(muster_networks_core SOURCES rules/matches.cpp rules/bridge_rules.cpp rules/forward_rules.cpp rules/mesh_rules.cpp rules/mesh_ways.cpp rules/doors.cpp rules/chassis.cpp logs/packet_line.cpp zones/zone_text.cpp health/backend_checks.cpp encryption/wireguard_text.cpp
  LINKS muster_state_core)

muster_library(muster_firewall SOURCES firewall.cpp encryption/key_pair.cpp LINKS muster_networks_core muster_container_files OpenSSL::Crypto)

muster_library(muster_networks SOURCES networks_actor.cpp bridge_follower.cpp instance_places.cpp zones/zone_hosts.cpp zones/zone_server.cpp zones/nsd_process.cpp instance_rules.cpp health/health_watch.cpp mesh_follower.cpp mesh_cards.cpp host_doors.cpp chassis_keeper.cpp tunnel_watch.cpp logs/acl_log.cpp other_firewalls.cpp encryption/wireguard.cpp
  LINKS muster_firewall muster_keeper_core muster_host muster_instances CAF::core)
