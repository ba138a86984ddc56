find_package(CAF 0.17.6 REQUIRED COMPONENTS core io)
pkg_check_modules(SPDLOG REQUIRED IMPORTED_TARGET spdlog)

muster_library(muster_daemon
  SOURCES daemon.cpp daemon/actors.cpp daemon/shutdown.cpp daemon/sockets.cpp data_dir.cpp log.cpp service/options.cpp service/host_shutdown.cpp service/invitation.cpp service/notify.cpp
  daemon/free_memory.cpp service/sudden_end.cpp daemon/syslog_socket.cpp
  LINKS muster_http muster_node PkgConfig::SPDLOG PkgConfig::SYSTEMD PkgConfig::YAML)

muster_library(muster_offline
  SOURCES offline/recover.cpp offline/show.cpp offline/edit.cpp offline/activate.cpp offline/backup.cpp own_member.cpp client/incus_remote.cpp init.cpp service/own_address.cpp placement/placement.cpp events/events.cpp
  LINKS muster_http muster_node PkgConfig::YAML)

muster_library(muster_daemon_main SOURCES musterd.cpp LINKS muster_daemon muster_offline)
muster_executable(musterd SOURCES daemon/program_level.cpp LINKS muster_daemon_main)
add_subdirectory(box)
add_dependencies(musterd muster-box)
add_subdirectory(agent)
# The same, one level on: tests upgrade a cluster to it.
muster_executable(musterd-next SOURCES daemon/program_level.cpp LINKS muster_daemon_main)
target_compile_definitions(musterd-next PRIVATE MUSTER_LEVELS_AHEAD=1)
if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  # Small objects go from thread to thread all the time: a tenth of a write's CPU is saved.
  find_library(TCMALLOC tcmalloc_minimal REQUIRED)
  foreach(daemon musterd musterd-next)
    target_link_options(${daemon} PRIVATE -Wl,--no-as-needed ${TCMALLOC} -Wl,--as-needed)
  endforeach()
endif()
muster_library(muster_adopt
  SOURCES adopt/api_server.cpp adopt/import_plan.cpp adopt/disks.cpp adopt/archives.cpp adopt/vma.cpp adopt/proxmox.cpp adopt/servers.cpp
          adopt/attributes.cpp adopt/disk_checks.cpp adopt/file_types.cpp adopt/vm_import.cpp adopt/origins.cpp adopt/ovf.cpp adopt/vmware.cpp
          adopt/source_hardware.cpp adopt/export_profiles.cpp
  LINKS muster_http)
add_subdirectory(doctor)
file(GLOB commands CONFIGURE_DEPENDS commands/*.cpp)  # a file each, see commands.hpp
muster_executable(muster
  SOURCES muster.cpp ${commands}
          cli/local_proxy.cpp status/replicas.cpp status/drills.cpp status/maintenance.cpp status/what_if.cpp
          status/problem_lines.cpp status/screen.cpp status/vault_screens.cpp support/masked.cpp support/support.cpp
  LINKS muster_adopt muster_doctor muster_offline PkgConfig::ARCHIVE)
# CLI11 is compiled once for all subcommands.
set_target_properties(muster PROPERTIES UNITY_BUILD ${MUSTER_BATCHES} UNITY_BUILD_BATCH_SIZE 0)
set_source_files_properties(status/screen.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)  # its local names clash with support/
# Runs placement scriptlets for it; Go is where their language is at home.
# A toolchain file for another architecture sets MUSTER_GOARCH.
find_program(GO_COMPILER go REQUIRED)
set(scriptlet_helper ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/muster-scriptlet)
file(GLOB scriptlet_sources CONFIGURE_DEPENDS scriptlet/*.go)
add_custom_command(OUTPUT ${scriptlet_helper}
  COMMAND ${CMAKE_COMMAND} -E env GO111MODULE=off GOPROXY=off GOFLAGS= GOPATH=/usr/share/gocode
          GOCACHE=${CMAKE_BINARY_DIR}/go-cache CGO_ENABLED=0 GOARCH=${MUSTER_GOARCH}
          ${GO_COMPILER} build -trimpath -ldflags "-s -w" -o ${scriptlet_helper}
  DEPENDS ${scriptlet_sources}
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/scriptlet VERBATIM)
add_custom_target(muster-scriptlet ALL DEPENDS ${scriptlet_helper})
muster_library(muster_load
  SOURCES load/wire.cpp load/http_speaker.cpp load/grpc_speaker.cpp
  LINKS muster_records OpenSSL::SSL OpenSSL::Crypto)
muster_executable(muster-load SOURCES load/load_main.cpp LINKS muster_load)
muster_executable(muster-limit SOURCES load/limit_main.cpp)
muster_executable(muster-place-bench SOURCES bench/placement_speed.cpp LINKS muster_scheduler_core)
muster_executable(muster-virtual-box SOURCES bench/virtual_box.cpp LINKS muster_box_commands)
muster_executable(muster-bare-start SOURCES bench/bare_start.cpp LINKS muster_box_commands)
muster_executable(muster-scriptlet-bench SOURCES bench/scriptlet_speed.cpp LINKS muster_scriptlet)
add_dependencies(muster-scriptlet-bench muster-scriptlet)
add_custom_target(benchmarks)
add_dependencies(benchmarks muster-load muster-limit muster-place-bench muster-virtual-box muster-bare-start muster-scriptlet-bench)
