pkg_check_modules(LIBUV REQUIRED IMPORTED_TARGET GLOBAL libuv)
pkg_check_modules(SYSTEMD REQUIRED IMPORTED_TARGET GLOBAL libsystemd)
find_package(Threads REQUIRED)

room(os
  SOURCES conns.c files.c os.c service.c sync.c warm.c workers.c
  USES env net base
  LINKS PkgConfig::LIBUV PkgConfig::SYSTEMD Threads::Threads)
