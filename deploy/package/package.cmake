# The Debian packages: `tools/dev package` builds them. muster-incusd gives musterd the name and the
# socket that Incus's own has.
set(from ${CMAKE_CURRENT_LIST_DIR})
set(made ${CMAKE_BINARY_DIR}/packaging)
file(MAKE_DIRECTORY ${made})
if(MUSTER_PACKAGE)
  set(units /lib/systemd/system)
  set(settings /etc)
else()
  set(units lib/systemd/system)
  set(settings etc)
  set(if_made OPTIONAL)  # manual pages: the target "packaging" makes them
endif()

set(pages)
function(manual_page program section title)
  set(page ${made}/${program}.${section})
  add_custom_command(OUTPUT ${page}.gz
    COMMAND ${from}/manual $<TARGET_FILE:${program}> ${section} ${title} > ${page}
    COMMAND gzip -9nf ${page}
    DEPENDS ${program} ${from}/manual VERBATIM)
  install(FILES ${page}.gz DESTINATION share/man/man${section} COMPONENT muster ${if_made})
  set(pages ${pages} ${page}.gz PARENT_SCOPE)
endfunction()
manual_page(muster 1 "what the incus client has no word for")
manual_page(musterd 8 "one server of a cluster that runs containers")
add_custom_target(packaging DEPENDS ${pages} musterd muster muster-agent muster-scriptlet)

install(TARGETS musterd muster-box RUNTIME DESTINATION libexec/muster COMPONENT muster)
install(TARGETS muster-agent RUNTIME DESTINATION libexec/muster COMPONENT muster ${if_made})
install(PROGRAMS ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/muster-scriptlet DESTINATION libexec/muster COMPONENT muster)
install(TARGETS muster RUNTIME DESTINATION bin COMPONENT muster)
install(FILES ${from}/muster.service ${from}/muster.socket ${from}/muster-containers.service DESTINATION ${units} COMPONENT muster)
if(NOT MUSTER_PACKAGE)  # what the units start lies below the prefix, too
  install(CODE "
    foreach(unit muster muster-containers)
      set(file \$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${units}/\${unit}.service)
      file(READ \${file} text)
      string(REPLACE \"=/usr/\" \"=\${CMAKE_INSTALL_PREFIX}/\" text \"\${text}\")
      string(REPLACE \"--config /etc/\" \"--config \${CMAKE_INSTALL_PREFIX}/etc/\" text \"\${text}\")
      file(WRITE \${file} \"\${text}\")
    endforeach()" COMPONENT muster)
endif()
install(FILES ${from}/musterd.yaml DESTINATION ${settings}/muster COMPONENT muster)
install(FILES ${from}/muster-container DESTINATION ${settings}/apparmor.d COMPONENT muster)
install(FILES ${from}/muster.completion DESTINATION share/bash-completion/completions RENAME muster COMPONENT muster)

file(CREATE_LINK ../libexec/muster/musterd ${made}/musterd SYMBOLIC)
file(CREATE_LINK ../libexec/muster/musterd ${made}/incusd SYMBOLIC)
file(CREATE_LINK muster ${made}/incus SYMBOLIC)
file(CREATE_LINK musterd.8.gz ${made}/incusd.8.gz SYMBOLIC)
install(FILES ${made}/musterd DESTINATION sbin COMPONENT muster)
if(MUSTER_PACKAGE)  # elsewhere they would be in the way of a real Incus
  install(FILES ${made}/incusd DESTINATION sbin COMPONENT muster-incusd)
  install(FILES ${made}/incus DESTINATION /var/lib COMPONENT muster-incusd)
  install(FILES ${made}/incusd.8.gz DESTINATION share/man/man8 COMPONENT muster-incusd)
endif()

configure_file(${from}/changelog.in ${made}/changelog @ONLY)
execute_process(COMMAND gzip -9nkf ${made}/changelog)
foreach(package muster muster-incusd)
  install(FILES ${made}/changelog.gz ${from}/copyright DESTINATION share/doc/${package} COMPONENT ${package})
  install(FILES ${from}/lintian/${package} DESTINATION share/lintian/overrides COMPONENT ${package})
endforeach()

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_VERSION ${MUSTER_VERSION})
set(CPACK_SET_DESTDIR ON)
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_COMPONENTS_ALL muster muster-incusd)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_GROUPING IGNORE)
set(CPACK_INSTALL_DEFAULT_DIRECTORY_PERMISSIONS
  OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_MAINTAINER "The muster developers <muster@localhost.localdomain>")
set(CPACK_DEBIAN_PACKAGE_SECTION admin)
set(CPACK_DEBIAN_PACKAGE_PRIORITY optional)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)

set(CPACK_DEBIAN_MUSTER_PACKAGE_NAME muster)
set(CPACK_DEBIAN_MUSTER_PACKAGE_SHLIBDEPS ON)
# lxc: liblxc's hooks and common configuration. The others are programs that musterd starts.
# fuse3: with it the unit of lxcfs can begin again after a crash.
set(CPACK_DEBIAN_MUSTER_PACKAGE_DEPENDS "adduser, lxc, mount, uidmap, iproute2, nftables, dnsmasq-base, dnsmasq-utils, xz-utils, squashfs-tools-ng, rsync")
set(CPACK_DEBIAN_MUSTER_PACKAGE_RECOMMENDS "btrfs-progs, apparmor, lxcfs, fuse3, iputils-ping, keepalived, wireguard-tools, qemu-system-x86, qemu-utils, ovmf, restic, skopeo, umoci, tini")
set(CPACK_DEBIAN_MUSTER_PACKAGE_SUGGESTS "incus-client, muster-incusd, nsd, openssh-client, wireguard-go")
set(CPACK_COMPONENT_MUSTER_DESCRIPTION "control plane for containers on a cluster of servers
muster joins servers into one cluster and runs system containers on them. It
speaks the REST API of Incus, so that the incus client drives it unchanged.")
set(CPACK_DEBIAN_MUSTER_PACKAGE_CONTROL_EXTRA
  ${from}/postinst ${from}/prerm ${from}/postrm ${made}/conffiles)
file(WRITE ${made}/conffiles "/etc/apparmor.d/muster-container\n/etc/muster/musterd.yaml\n")

set(CPACK_DEBIAN_MUSTER-INCUSD_PACKAGE_NAME muster-incusd)
set(CPACK_DEBIAN_MUSTER-INCUSD_PACKAGE_ARCHITECTURE all)
set(CPACK_DEBIAN_MUSTER-INCUSD_PACKAGE_DEPENDS "muster")
set(CPACK_DEBIAN_MUSTER-INCUSD_PACKAGE_CONFLICTS "incus, incus-base")
set(CPACK_DEBIAN_MUSTER-INCUSD_PACKAGE_CONTROL_EXTRA ${from}/incusd/postinst)
set(CPACK_COMPONENT_MUSTER-INCUSD_DESCRIPTION "muster under the name of Incus's daemon
Clients and scripts that look for incusd and its socket on this server find
muster.")
include(CPack)
