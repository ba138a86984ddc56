muster_library(muster_tls
  SOURCES tls/resolver.cpp tls/connecting.cpp tls/tls_identity.cpp tls/tls_stream.cpp tls/https_client.cpp tls/kept_streams.cpp tls/send_window.cpp tls/record_batch.cpp
  LINKS muster_records muster_json muster_storage OpenSSL::SSL OpenSSL::Crypto)
# It needs linux/tcp.h, which conflicts with the netinet/tcp.h of the other sources.
set_source_files_properties(tls/send_window.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

muster_library(muster_websocket SOURCES websocket/websocket.cpp websocket/blocking_websocket.cpp
               LINKS muster_tls PkgConfig::SIMDJSON)

muster_core(muster_link_core SOURCES session_core.cpp topology_core.cpp dials/dials.cpp)

muster_library(muster_link
  SOURCES pump.cpp basp/basp_inject.cpp basp/basp_stream.cpp inspector.cpp link_actor.cpp links.cpp message_clock.cpp probe.cpp caf_system.cpp
  LINKS muster_link_core muster_codec muster_tls CAF::core CAF::io)

muster_library(muster_web SOURCES web/smtp_dialogue.cpp web/web_client.cpp
  LINKS muster_records PkgConfig::CURL)
