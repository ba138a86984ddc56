# The page that each member shows: bundled, packed and laid into the program.
find_program(ESBUILD esbuild REQUIRED)
include(${CMAKE_CURRENT_LIST_DIR}/xterm.cmake)
set(page_libraries nodejs/react-dom/package.json javascript/chart.js/chart.mjs spice-html5/main.js bootstrap-icons/svg/box.svg)
list(TRANSFORM page_libraries PREPEND /usr/share/)
foreach(library IN LISTS page_libraries)
  if(NOT EXISTS ${library})
    message(FATAL_ERROR "The web UI needs ${library}. Install the packages of tools/packages.txt: tools/dev setup")
  endif()
endforeach()
set(page_made ${CMAKE_CURRENT_BINARY_DIR}/page)
set(page_files index.html icon.svg page.css page.js charts.js screen.js terminal.js)
file(GLOB_RECURSE page_sources CONFIGURE_DEPENDS page/src/*.ts page/src/*.tsx page/*.css)
# spice-html5 calls alert() for a key that it does not know, which would block the page.
add_custom_command(OUTPUT ${page_made}/files.cpp
  DEPENDS ${page_sources} ${page_libraries} page/index.html page/icon.svg page/lay_in.cmake
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/page
  COMMAND ${CMAKE_COMMAND} -E env NODE_PATH=${node_modules}:/usr/share/javascript:/usr/share
    ${ESBUILD} src/page.tsx src/charts.ts src/screen.ts src/terminal.ts page.css ${xterm_aliases} --define:alert=console.warn
    --bundle --minify --format=esm --target=es2022 --loader:.svg=dataurl --log-level=warning --entry-names=[name] --outdir=${page_made}
  COMMAND ${CMAKE_COMMAND} -E copy index.html icon.svg ${page_made}
  COMMAND ${CMAKE_COMMAND} "-DFILES=${page_files}" -DIN=${page_made} -P lay_in.cmake
  VERBATIM)
muster_library(muster_page SOURCES ${page_made}/files.cpp page/page_files.cpp LINKS muster_http_server)
set_target_properties(muster_page PROPERTIES UNITY_BUILD OFF)
