muster_core(muster_api_extensions SOURCES extensions/extensions.cpp)

muster_library(muster_http_server
  SOURCES message/message.cpp message/envelope.cpp message/filter.cpp message/head.cpp
          server/front.cpp server/front_actor.cpp server/front_loop.cpp server/front_worker.cpp server/listen.cpp server/compression.cpp server/connection_stream.cpp server/proxy_header.cpp server/quick_request.cpp server/request_server.cpp server/worker_pool.cpp
          routing/router.cpp
  LINKS muster_api_extensions muster_json muster_websocket muster_tls muster_host re2 PkgConfig::SYSTEMD PkgConfig::HTTPLIB OpenSSL::Crypto z CAF::core)

muster_library(muster_sql
  SOURCES resources/sql/sql_tables.cpp resources/sql/sql_query.cpp
  LINKS muster_http_server muster_state_core PkgConfig::SQLITE)

muster_core(muster_overview_core SOURCES resources/overview/verdict.cpp LINKS muster_problems_core)

include(page/page.cmake)

muster_sources(sources config identity legacy listeners reports resources routing)
list(APPEND sources message/send_file.cpp message/metric_page.cpp)
list(FILTER sources EXCLUDE REGEX "/(routing/router|sql/sql_tables|sql/sql_query)\\.cpp$")
muster_library(muster_http SOURCES ${sources}
  LINKS muster_http_server muster_page muster_overview_core muster_sql muster_scriptlet muster_events muster_membership muster_drills muster_maintenance muster_applications
        muster_oidc muster_acme muster_audit muster_notifications muster_usage PkgConfig::SIMDJSON)
# Their local names clash with names in resources/.
set_source_files_properties(config/member_keys.cpp config/server_keys.cpp routing/endpoints.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
