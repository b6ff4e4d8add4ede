pkg_check_modules(LIBUV REQUIRED IMPORTED_TARGET GLOBAL libuv)
pkg_check_modules(SYSTEMD REQUIRED IMPORTED_TARGET GLOBAL libsystemd)
find_package(Threads REQUIRED)

module(os USES env net_layers net base
  LINKS PkgConfig::LIBUV PkgConfig::SYSTEMD Threads::Threads)
