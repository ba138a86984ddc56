configure_file(${CMAKE_SOURCE_DIR}/cmake/version.cpp.in version.cpp @ONLY)
# The version changes with each commit, and must not cause a whole batch to be compiled again.
set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/version.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
muster_library(muster_records SOURCES ${CMAKE_CURRENT_BINARY_DIR}/version.cpp basic/result.cpp basic/fault_point.cpp basic/blob.cpp basic/text_rules.cpp basic/ip_text.cpp basic/units.cpp basic/architectures.cpp net/address.cpp net/names.cpp net/uplink_config.cpp net/bgp_config.cpp passthrough.cpp net/network_config.cpp net/ports.cpp net/zone_name.cpp texts/saved_text.cpp
          records.cpp config_key.cpp keys/instance_key_table.cpp keys/instance_state_keys.cpp keys/shared_keys.cpp keys/shared_ids.cpp relations/mac_patterns.cpp spread.cpp chain.cpp projects.cpp expanded.cpp applications.cpp application_replicas.cpp attached_volumes.cpp volume_replicas.cpp file_positions.cpp only_copies.cpp vault_plan.cpp vault_secrets.cpp replica_policy.cpp move_state.cpp relations/references.cpp kinds.cpp cluster_facts.cpp box/container.cpp box/container_name.cpp box/device_text.cpp box/nic_text.cpp shared_pools.cpp problems/problem_kinds.cpp)

muster_library(muster_json SOURCES json/json_writer.cpp json/json_reader.cpp LINKS muster_records PkgConfig::SIMDJSON)

# Cap'n Proto's generated code: not ours, so no warnings of ours.
find_program(CAPNP_COMPILER capnp REQUIRED)
set(wire_sources)
foreach(schema records commands messages placement box calls/rpc calls/membership calls/images calls/replicas calls/workflows calls/vaults calls/drills calls/maintenance calls/reports)
  set(output ${CMAKE_BINARY_DIR}/wire/schemas/${schema}.capnp)
  add_custom_command(OUTPUT ${output}.c++ ${output}.h
    COMMAND ${CMAKE_COMMAND} -E make_directory ${CMAKE_BINARY_DIR}/wire
    COMMAND ${CAPNP_COMPILER} compile -oc++:${CMAKE_BINARY_DIR}/wire
            --src-prefix=${CMAKE_SOURCE_DIR} -I/usr/include ${CMAKE_CURRENT_SOURCE_DIR}/${schema}.capnp
    DEPENDS ${schema}.capnp records.capnp calls/rpc.capnp calls/replicas.capnp)
  list(APPEND wire_sources ${output}.c++)
endforeach()
add_library(muster_wire STATIC ${wire_sources})
set_target_properties(muster_wire PROPERTIES UNITY_BUILD ${MUSTER_BATCHES} UNITY_BUILD_BATCH_SIZE 0)
target_include_directories(muster_wire SYSTEM PUBLIC ${CMAKE_BINARY_DIR}/wire)
target_compile_options(muster_wire PRIVATE -include ${CMAKE_CURRENT_SOURCE_DIR}/codec/capnp_versions.hpp)
target_link_libraries(muster_wire PUBLIC PkgConfig::CAPNP)

muster_library(muster_codec
  SOURCES codec/fields.cpp codec/codec_records.cpp codec/codec_commands.cpp codec/codec_messages.cpp
  LINKS muster_records muster_wire)
muster_library(muster_box_requests SOURCES box/requests.cpp LINKS muster_codec)
