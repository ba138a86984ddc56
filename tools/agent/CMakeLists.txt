# Runs inside virtual machines, whatever system they have, and is emulated there at times: static,
# optimised, and without sanitizers in every build. musterd works without it.
set(from ${CMAKE_SOURCE_DIR}/actors/host)
add_executable(muster-agent main.cpp command.cpp facts.cpp guest_setup.cpp network.cpp shares.cpp ${from}/net/tcp_connect.cpp
  ${from}/qemu/agent_channels.cpp ${from}/qemu/agent_messages.cpp ${from}/sftp/packets.cpp ${from}/sftp/server.cpp ${from}/sftp/staged_file.cpp
  ${CMAKE_SOURCE_DIR}/storage/disk/log_pace.cpp)
target_include_directories(muster-agent PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(muster-agent PRIVATE muster_warnings)
target_compile_options(muster-agent PRIVATE -O1 -fno-sanitize=all)
target_link_options(muster-agent PRIVATE -static -s -fno-sanitize=all)
set_target_properties(muster-agent PROPERTIES UNITY_BUILD ${MUSTER_BATCHES} UNITY_BUILD_BATCH_SIZE 12)
