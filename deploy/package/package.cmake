# Installation. One build directory serves these install components:
#   prefix         `cmake --install BUILD --prefix DIR`: every file is below DIR
#   muster         the Debian package; deploy/package/build creates it
#   muster-incusd  the Debian package that gives musterd the name and the socket of Incus's daemon
#   muster-witness the Debian package for a witness, without the helper that needs liblxc
set(from ${CMAKE_CURRENT_LIST_DIR})
set(made ${CMAKE_BINARY_DIR}/packaging)
file(MAKE_DIRECTORY ${made})
add_custom_target(packaging DEPENDS musterd muster muster-agent muster-scriptlet)

set(in_prefix COMPONENT prefix)
set(in_package COMPONENT muster EXCLUDE_FROM_ALL)
set(in_witness_package COMPONENT muster-witness EXCLUDE_FROM_ALL)
set(in_incusd_package COMPONENT muster-incusd EXCLUDE_FROM_ALL)

# Generates a manual page from the program's help. This happens during installation, so creating
# a package never has to build in a directory that running tests use.
function(install_manual_page program section title)
  if(CMAKE_CROSSCOMPILING)  # the program cannot run here
    return()
  endif()
  install(CODE "
    set(directory \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/share/man/man${section}\")
    file(MAKE_DIRECTORY \"\${directory}\")
    execute_process(COMMAND \"${from}/manual\" \"$<TARGET_FILE:${program}>\" ${section} \"${title}\" COMMAND gzip -9n
      OUTPUT_FILE \"\${directory}/${program}.${section}.gz\" COMMAND_ERROR_IS_FATAL ANY)" ${ARGN})
endfunction()

# Installs the files that every member needs. ARGN selects the component.
function(install_member name units settings)
  install(TARGETS musterd RUNTIME DESTINATION libexec/muster ${ARGN})
  install(PROGRAMS ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/muster-scriptlet DESTINATION libexec/muster ${ARGN})
  install(TARGETS muster RUNTIME DESTINATION bin ${ARGN})
  if(MUSTER_RUNTIME_DIRECTORY)
    install(DIRECTORY ${MUSTER_RUNTIME_DIRECTORY} DESTINATION libexec/muster ${ARGN})
  endif()
  install(FILES ${made}/musterd DESTINATION sbin ${ARGN})
  install(FILES ${from}/muster.service ${from}/muster.socket ${from}/muster-containers.service DESTINATION ${units} ${ARGN})
  install(FILES ${from}/musterd.yaml DESTINATION ${settings}/muster ${ARGN})
  install(FILES ${from}/muster.completion DESTINATION share/bash-completion/completions RENAME muster ${ARGN})
  install(FILES ${made}/changelog.gz ${from}/copyright DESTINATION share/doc/${name} ${ARGN})
  foreach(library node-react libjs-chart.js node-xterm bootstrap-icons spice-html5)
    install(FILES /usr/share/doc/${library}/copyright DESTINATION share/doc/${name}/web-ui RENAME ${library}.copyright ${ARGN})
  endforeach()
  install_manual_page(muster 1 "set up, inspect and maintain a muster cluster" ${ARGN})
  install_manual_page(musterd 8 "run a member of a muster cluster" ${ARGN})
endfunction()

# Installs the files that the prefix and the package muster have in common.
function(install_muster units settings)
  install_member(muster ${units} ${settings} ${ARGN})
  install(TARGETS muster-box RUNTIME DESTINATION libexec/muster ${ARGN})
  install(FILES ${from}/muster-container DESTINATION ${settings}/apparmor.d ${ARGN})
endfunction()

file(CREATE_LINK ../libexec/muster/musterd ${made}/musterd SYMBOLIC)
file(CREATE_LINK ../libexec/muster/musterd ${made}/incusd SYMBOLIC)
file(CREATE_LINK muster ${made}/incus SYMBOLIC)
file(CREATE_LINK musterd.8.gz ${made}/incusd.8.gz SYMBOLIC)
configure_file(${from}/changelog.in ${made}/changelog @ONLY)
execute_process(COMMAND gzip -9nkf ${made}/changelog)

if(MUSTER_RUNTIME_DIRECTORY)
  set_property(TARGET muster APPEND PROPERTY INSTALL_RPATH $ORIGIN/../libexec/muster/lib)
endif()

install_muster(lib/systemd/system etc ${in_prefix})
install(TARGETS muster-agent RUNTIME DESTINATION libexec/muster ${in_prefix} OPTIONAL)
# The units must start the programs below the prefix.
install(CODE "
  foreach(unit muster muster-containers)
    set(file \$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/lib/systemd/system/\${unit}.service)
    file(READ \${file} text)
    string(REPLACE \"=/usr/\" \"=\${CMAKE_INSTALL_PREFIX}/\" text \"\${text}\")
    string(REPLACE \"--config /etc/\" \"--config \${CMAKE_INSTALL_PREFIX}/etc/\" text \"\${text}\")
    file(WRITE \${file} \"\${text}\")
  endforeach()" ${in_prefix})

# Packages of Debian 12 ship units in /lib, later ones must not ship anything there. /lib is a link
# on both, so the path under which dpkg knows the C library decides.
execute_process(COMMAND dpkg-query --search /lib/${CMAKE_LIBRARY_ARCHITECTURE}/libc.so.6
  RESULT_VARIABLE libc_search OUTPUT_QUIET ERROR_QUIET)
if(libc_search EQUAL 0)
  set(package_units /lib/systemd/system)
else()
  set(package_units /usr/lib/systemd/system)
endif()
install_member(muster-witness ${package_units} /etc ${in_witness_package})
install(FILES ${from}/lintian/muster-witness DESTINATION share/lintian/overrides ${in_witness_package})
install_muster(${package_units} /etc ${in_package})
install(TARGETS muster-agent RUNTIME DESTINATION libexec/muster ${in_package})
install(FILES ${from}/muster-userns DESTINATION share/muster/apparmor ${in_package})  # postinst enables it
install(FILES ${from}/lintian/muster DESTINATION share/lintian/overrides ${in_package})

install(FILES ${made}/incusd DESTINATION sbin ${in_incusd_package})
install(FILES ${made}/incus DESTINATION /var/lib ${in_incusd_package})
install(FILES ${made}/incusd.8.gz DESTINATION share/man/man8 ${in_incusd_package})
install(FILES ${made}/changelog.gz ${from}/copyright DESTINATION share/doc/muster-incusd ${in_incusd_package})
install(FILES ${from}/lintian/muster-incusd DESTINATION share/lintian/overrides ${in_incusd_package})

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_VERSION ${MUSTER_VERSION})
set(CPACK_SET_DESTDIR ON)
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_COMPONENTS_ALL muster muster-incusd muster-witness)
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
# netbase: nft looks up the names of protocols in /etc/protocols.
# fuse3: with it the unit of lxcfs can begin again after a crash.
set(CPACK_DEBIAN_MUSTER_PACKAGE_DEPENDS "adduser, ca-certificates, lxc, mount, uidmap, iproute2, netbase, nftables, dnsmasq-base, dnsmasq-utils, xz-utils, squashfs-tools-ng, rsync")
set(CPACK_DEBIAN_MUSTER_PACKAGE_RECOMMENDS "btrfs-progs, apparmor, lxcfs, fuse3, iputils-ping, keepalived, wireguard-tools, restic, skopeo, umoci, tini")
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")  # virtual machines run only there
  string(APPEND CPACK_DEBIAN_MUSTER_PACKAGE_RECOMMENDS ", qemu-system-x86, qemu-utils, ovmf, swtpm, virtiofsd | qemu-system-common (<< 1:8), lzop")
endif()
set(CPACK_DEBIAN_MUSTER_PACKAGE_SUGGESTS "incus-client, muster-incusd, lego, nsd, openssh-client, wireguard-go, lvm2, thin-provisioning-tools, ceph-common, pci.ids, usb.ids")
set(CPACK_COMPONENT_MUSTER_DESCRIPTION "control plane for containers on a cluster of servers
muster joins servers into one cluster and runs system containers on them. It
speaks the REST API of Incus, so that the incus client drives it unchanged.")
set(CPACK_DEBIAN_MUSTER_PACKAGE_CONTROL_EXTRA
  ${from}/postinst ${from}/prerm ${from}/postrm ${made}/conffiles)
file(WRITE ${made}/conffiles "/etc/apparmor.d/muster-container\n/etc/muster/musterd.yaml\n")

set(CPACK_DEBIAN_MUSTER-WITNESS_PACKAGE_NAME muster-witness)
set(CPACK_DEBIAN_MUSTER-WITNESS_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_MUSTER-WITNESS_PACKAGE_DEPENDS "adduser, ca-certificates")
set(CPACK_DEBIAN_MUSTER-WITNESS_PACKAGE_CONFLICTS "muster")
set(CPACK_DEBIAN_MUSTER-WITNESS_PACKAGE_CONTROL_EXTRA ${from}/postinst ${from}/prerm ${from}/postrm ${made}/witness/conffiles)
file(WRITE ${made}/witness/conffiles "/etc/muster/musterd.yaml\n")
set(CPACK_COMPONENT_MUSTER-WITNESS_DESCRIPTION "voting member of a muster cluster that runs no instances
A witness gives a cluster of two servers the third vote that failover needs.
It needs neither liblxc nor QEMU.")

set(CPACK_DEBIAN_MUSTER-INCUSD_PACKAGE_NAME muster-incusd)
set(CPACK_DEBIAN_MUSTER-INCUSD_PACKAGE_ARCHITECTURE all)
set(CPACK_DEBIAN_MUSTER-INCUSD_PACKAGE_DEPENDS "muster")
set(CPACK_DEBIAN_MUSTER-INCUSD_PACKAGE_CONFLICTS "incus, incus-base")
set(CPACK_DEBIAN_MUSTER-INCUSD_PACKAGE_CONTROL_EXTRA ${from}/incusd/postinst)
set(CPACK_COMPONENT_MUSTER-INCUSD_DESCRIPTION "muster under the name of Incus's daemon
Clients and scripts that look for incusd and its socket on this server find
muster.")
include(CPack)
