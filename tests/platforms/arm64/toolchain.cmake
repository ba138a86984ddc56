# Cross-compiles for arm64 with Debian's g++. MUSTER_SYSROOT names a directory with the unpacked
# arm64 libraries; cross_build.py creates it.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_CXX_COMPILER aarch64-linux-gnu-g++)
set(CMAKE_LIBRARY_ARCHITECTURE aarch64-linux-gnu)

list(APPEND CMAKE_TRY_COMPILE_PLATFORM_VARIABLES MUSTER_SYSROOT)
if(NOT IS_DIRECTORY "${MUSTER_SYSROOT}")
  message(FATAL_ERROR "Set MUSTER_SYSROOT to a directory with Debian's arm64 libraries")
endif()
set(CMAKE_SYSROOT ${MUSTER_SYSROOT})
set(CMAKE_CROSSCOMPILING_EMULATOR qemu-aarch64 -L ${MUSTER_SYSROOT})
set(CMAKE_SKIP_RPATH ON)  # the programs also run in a guest, where the sysroot's path does not exist

# Code generators (capnp, esbuild, go) run on the build machine. Everything else is for arm64.
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
set(ENV{PKG_CONFIG_SYSROOT_DIR} ${MUSTER_SYSROOT})
set(ENV{PKG_CONFIG_LIBDIR} ${MUSTER_SYSROOT}/usr/lib/aarch64-linux-gnu/pkgconfig:${MUSTER_SYSROOT}/usr/share/pkgconfig)

set(MUSTER_GOARCH arm64)
