muster_core(muster_networks_core
  SOURCES rules/nft_text.cpp rules/acl_compiler.cpp rules/service_rules.cpp rules/bridge_rules.cpp rules/router_rules.cpp rules/host_rules.cpp
          rules/overlay_addresses.cpp rules/router_routes.cpp rules/keepalived_config.cpp rules/dnsmasq_arguments.cpp
          drivers/network_keys.cpp drivers/bridge_keys.cpp drivers/overlay_keys.cpp job_queue.cpp
          logs/packet_line.cpp health/backend_checks.cpp encryption/wireguard_text.cpp
          zones/zone_text.cpp rules/port_acls.cpp
          drivers/uplink_keys.cpp rules/uplink_rules.cpp uplinks/gateway_choice.cpp bgp/bird_config.cpp
  LINKS muster_state_core)

muster_library(muster_networks
  SOURCES networks_actor.cpp job.cpp network_job.cpp model_builder.cpp isolation_watch.cpp
          drivers/network_drivers.cpp drivers/parent.cpp drivers/bridge.cpp drivers/bridge_link.cpp drivers/overlay.cpp drivers/overlay_router.cpp
          drivers/overlay_uplink.cpp drivers/overlay_tunnel.cpp drivers/dhcp.cpp drivers/dns_relay.cpp drivers/host_settings.cpp drivers/stale_connections.cpp
          host/host_job.cpp host/host_survey.cpp host/overlay_host.cpp host/other_firewalls.cpp host/shared_addresses.cpp host/instance_reservations.cpp host/tunnel_watch.cpp
          host/server_warnings.cpp drivers/nested_ports.cpp
          encryption/key_pair.cpp encryption/wireguard.cpp health/health_watch.cpp logs/acl_log.cpp logs/log_files.cpp
          zones/zone_hosts.cpp zones/zone_server.cpp zones/nsd_process.cpp instance_rules.cpp
          drivers/overlay_edge.cpp drivers/overlay_peers.cpp uplinks/edge.cpp uplinks/uplink_port.cpp uplinks/gateway_lease.cpp uplinks/gateway_selector.cpp
          bgp/announcements.cpp bgp/bird_process.cpp bgp/bgp_job.cpp drivers/created_ports.cpp
  LINKS muster_networks_core muster_reconcile muster_host muster_tls OpenSSL::Crypto CAF::core)
