# The page that each member shows: bundled, packed and laid into the program.
find_program(ESBUILD esbuild REQUIRED)
include(${CMAKE_CURRENT_LIST_DIR}/xterm.cmake)
set(page_made ${CMAKE_CURRENT_BINARY_DIR}/page)
set(page_files index.html icon.svg page.css page.js terminal.js)
file(GLOB_RECURSE page_sources CONFIGURE_DEPENDS page/src/*.ts)
add_custom_command(OUTPUT ${page_made}/files.cpp
  DEPENDS ${page_sources} page/index.html page/icon.svg page/page.css page/lay_in.cmake
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/page
  COMMAND ${CMAKE_COMMAND} -E env NODE_PATH=${node_modules} ${ESBUILD} src/page.ts src/terminal.ts page.css ${xterm_aliases}
    --bundle --minify --format=esm --target=es2022 --external:./terminal.js --log-level=warning --entry-names=[name] --outdir=${page_made}
  COMMAND ${CMAKE_COMMAND} -E copy index.html icon.svg ${page_made}
  COMMAND ${CMAKE_COMMAND} "-DFILES=${page_files}" -DIN=${page_made} -P lay_in.cmake
  VERBATIM)
muster_library(muster_page SOURCES ${page_made}/files.cpp page/page_files.cpp LINKS muster_http_server)
set_target_properties(muster_page PROPERTIES UNITY_BUILD OFF)
